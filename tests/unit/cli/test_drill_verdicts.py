"""Tests when a drill refuses to start, which steps it has, and when a step passes."""

from contextlib import nullcontext
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.api.archive import CCFArchiveStatus
from ccf_operator.api.backup import CCFBackupStatus
from ccf_operator.api.crd import INITIAL_STATUS
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed, cluster_failure
from ccf_operator.cli.drill import guards, verdicts
from ccf_operator.cli.drill.consortium import Consortium
from ccf_operator.cli.drill.copies import find_copies
from ccf_operator.cli.drill.exercises import Exercises
from ccf_operator.cli.drill.inventory import Inventory
from ccf_operator.cli.drill.original import Original
from ccf_operator.cli.drill.plan import Plan
from ccf_operator.cli.drill.twin_plan import plan_twin
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight.quota import Demand
from ccf_operator.member.records import Identity
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID
from support.ledgers.written_service import certificate
from unit.ccf.ledger.cose_receipt import SERVICE, receipt

NOW = datetime(2026, 1, 2, tzinfo=UTC)
PROVEN = TxID(2, 174)
OTHER_SERVICE = certificate(ec.generate_private_key(ec.SECP384R1()))


def ends_with(code):
    return nullcontext() if code is Exit.DONE else pytest.raises(Failure, check=lambda failure: failure.code is code)


def planned(original, nodes=3, sizes=("10Gi",)):
    plan = Plan(networks=[Exercises(Inventory(Kubectl(), "twin", 1), {"nodes": nodes}, None, None, None)])
    plan_twin(plan, original, None, sizes)
    return plan


def condition(kind, status):
    return {"type": kind, "status": status, "reason": "Test", "message": "", "lastTransitionTime": NOW}


@pytest.mark.parametrize(
    ("state", "http_status", "tx_id", "signer", "code"),
    [
        pytest.param("Committed", 200, PROVEN, SERVICE, Exit.DONE, id="intact"),
        pytest.param("Invalid", 200, PROVEN, SERVICE, Exit.CHECK_FAILED, id="lost"),
        pytest.param("Unknown", 200, PROVEN, SERVICE, Exit.NOT_NOW, id="behind"),
        pytest.param("Committed", 202, PROVEN, SERVICE, Exit.NOT_NOW, id="no receipt"),
        pytest.param("Committed", 200, TxID(2, 170), SERVICE, Exit.CHECK_FAILED, id="receipt of another transaction"),
        pytest.param("Committed", 200, PROVEN, OTHER_SERVICE, Exit.CHECK_FAILED, id="receipt of another service"),
    ],
)
async def test_a_node_needs_each_transaction_and_its_receipt(state, http_status, tx_id, signer, code, monkeypatch):
    class Node:
        async def transaction_status(self, _tx_id):
            return state

        async def read(self, _path, **_query):
            return SimpleNamespace(status=http_status, body=None, content=receipt())

    monkeypatch.setattr("ccf_operator.member.receipts.RETRY_DELAYS", ())
    consortium = Consortium(None, {}, {tx_id: Identity(signer, key_fingerprint(signer))})
    with ends_with(code):
        await consortium.verify(SimpleNamespace(client=Node(), node="twin-0", explaining_errors=nullcontext))


@pytest.mark.parametrize(
    ("spec", "code"),
    [
        ({"priority": 0}, Exit.DONE),
        ({"priority": 1}, Exit.UNSAFE),
        ({"priority": 1, "preemptionPolicy": "Never"}, Exit.DONE),
        ({}, Exit.UNSAFE),
    ],
)
def test_a_drill_that_could_preempt_a_node_is_refused(spec, code):
    with ends_with(code):
        guards.refuse_preemption({"spec": spec}, [{"metadata": {"name": "bank-0"}, "spec": {"priority": 0}}])


@pytest.mark.parametrize(("limit", "code"), [("10", Exit.DONE), ("9", Exit.UNSAFE)])
def test_a_drill_leaves_the_quota_for_a_recovery_onto_new_volumes(limit, code):
    claim = {"kind": "PersistentVolumeClaim", "spec": {"resources": {"requests": {"storage": "1Gi"}}}}
    key = "persistentvolumeclaims"
    quota = {"metadata": {"name": "disks"}, "spec": {"hard": {key: limit}}, "status": {"used": {key: "3"}}}
    twin = Demand(stages=[[claim] * 3], freed=[], new_volumes=[claim] * 2, initial=[claim] * 3)
    bank = Demand(stages=[[]], freed=[], new_volumes=[claim] * 2, initial=[])
    with ends_with(code):
        guards.refuse_shortage([quota], twin, {"bank": bank}, NOW)


def test_an_invalid_manifest_is_not_blamed_on_the_connection():
    error = KubectlFailed('The CCFNetwork "bank" is invalid: spec.image: Required value')
    assert cluster_failure(error).fix == "Correct the field that the error names."


@pytest.mark.parametrize(("nodes", "losses"), [(1, [1]), (2, [2]), (4, [3, 4]), (5, [3, 5])])
def test_a_twin_loses_a_majority_and_then_all_nodes(nodes, losses):
    plan = planned(Original("bank", "prod", {}), nodes)
    assert [step.perform.args[0] for step in plan.steps if step.id.startswith("lose-")] == losses


@pytest.mark.parametrize(
    ("status", "code"),
    [
        ({"conditions": [condition("Verified", "True")]}, Exit.DONE),
        ({"conditions": [condition("Complete", "True")]}, Exit.NOT_NOW),
        ({"conditions": [condition("Verified", "False"), condition("Stalled", "True")]}, Exit.REFUSED),
        ({"lastFailure": {"reason": "AccessDenied", "message": ""}}, Exit.REFUSED),
    ],
)
def test_only_a_verified_backup_passes(status, code):
    with ends_with(code):
        verdicts.require_backup(CCFBackupStatus.model_validate(status))


@pytest.mark.parametrize(("archived", "code"), [("2.174", Exit.DONE), ("2.173", Exit.NOT_NOW), (None, Exit.NOT_NOW)])
def test_an_archive_must_reach_the_last_transaction(archived, code):
    with ends_with(code):
        verdicts.require_archived(CCFArchiveStatus.model_validate({"txID": archived}), PROVEN)


@pytest.mark.parametrize(
    ("status", "code"),
    [
        ({}, Exit.NOT_NOW),
        pytest.param({"observedGeneration": 1}, Exit.CHECK_FAILED, id="older operator"),
        ({"restoreDrill": {"result": "Running"}}, Exit.NOT_NOW),
        ({"restoreDrill": {"result": "Failed", "txID": "2.9"}}, Exit.CHECK_FAILED),
        ({"restoreDrill": {"result": "Recovered", "txID": "2.9"}}, Exit.DONE),
    ],
)
def test_a_copy_passes_only_with_the_result_recovered(status, code):
    with ends_with(code):
        verdicts.recovered_copy(NetworkStatus.model_validate(status))


@pytest.mark.parametrize(("created", "age"), [(NOW - timedelta(hours=1), 3600), (None, None)])
def test_a_recovered_copy_has_its_end_its_age_and_the_warning_of_the_restore(created, age):
    backup = {"name": "archive/", "createdAt": created, "warning": "Records were deleted."}
    status = NetworkStatus.model_validate({"restoreDrill": {"result": "Recovered", "txID": "2.9", "backup": backup}})
    text, data = verdicts.describe_copy(status.restore_drill, NOW)
    assert text.endswith("Warning: Records were deleted.")
    assert (data["txID"], data.get("ageSeconds"), data["warning"]) == ("2.9", age, backup["warning"])


@pytest.mark.parametrize(
    ("modes", "writes", "reading"),
    [([], False, Exit.NOT_FOUND), (["ReadWriteOnce"], False, Exit.DONE), (["ReadWriteMany"], True, Exit.DONE)],
)
def test_a_drill_never_ties_the_backup_pvc_to_a_host(modes, writes, reading):
    location = {"persistentVolumeClaim": {"claimName": "kept"}, "prefix": "bank"}
    claim = {"metadata": {"name": "kept"}, "status": {"accessModes": modes}}
    original = Original("bank", "prod", {}, [{"kind": "CCFBackupSchedule", "spec": {"destination": location}}], [claim])
    plan = planned(original)
    assert (bool(plan.objects), "pvc://kept" in str(plan.untested)) == (writes, not writes)
    with ends_with(reading):
        find_copies(original, skip_archive=False)


def test_a_copy_waits_while_it_has_only_the_default_status_of_the_crd():
    with ends_with(Exit.NOT_NOW):
        verdicts.recovered_copy(NetworkStatus.model_validate(INITIAL_STATUS))


@pytest.mark.parametrize(
    ("nodes", "destination", "count"),
    [(3, {"s3": {"bucket": "b"}}, 10), (3, {"volumeSnapshot": {}}, 11), (1, {"s3": {"bucket": "b"}}, 4)],
)
def test_the_plan_counts_the_small_volumes_of_a_twin_with_a_backup_and_an_archive(nodes, destination, count):
    schedule = {"kind": "CCFBackupSchedule", "spec": {"destination": destination}}
    archive = {"kind": "CCFArchive", "spec": {"destination": {"s3": {"bucket": "b"}}}}
    plan = planned(Original("bank", "prod", {}, [schedule, archive]), nodes, ["1Gi", "500Gi"])
    assert f"{count} volumes of 1Gi" in plan.volumes[0]
    assert plan.networks[0].network()["spec"]["storage"] == {"size": "1Gi"}
    assert "500Gi" in plan.untested[-1]
