"""Runs whole drills against a cluster in memory, whose operator reports what a test dictates."""

import asyncio
import json
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ccf_operator.cli.app import run
from ccf_operator.cli.drill.exercises import Exercises
from ccf_operator.cli.drill.original_checks import describe_skipped, judge_findings
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.preflight.findings import Finding, Result
from ccf_operator.model import labels
from unit.cli.drill_cluster import cluster as cluster
from unit.cli.drill_cluster import related
from unit.cli.drill_runs import READY, RECOVERED, RUNNING, SPEC, TIME, condition, failed
from unit.cli.drill_runs import bank as bank
from unit.cli.drill_runs import check_cluster as check_cluster
from unit.cli.drill_runs import drill as drill

RECOVERING = RUNNING | {"phase": "Recovering", "start": {"token": "t", "attempt": 1, "decision": "d", "at": TIME}}
STUCK = RECOVERING | {"requiredAction": {"kind": "RemoveObstacle", "actor": "Person"}}
SNAPSHOT = related("CCFBackup", {"volumeSnapshot": {}}, "disk", txID="2.90", completedAt=TIME)
OFF_SITE = related("CCFBackup", txID="2.80", completedAt=TIME)


def obstacle(source, reason, message=""):
    return {"obstacles": [{"source": source, "object": "Pod p", "reason": reason, "message": message, "since": TIME}]}


COMMITS_NOTHING = condition("Ready", "CommitsStalled", "False")
REFUSES_CONNECTIONS = condition("Ready", "ConnectionLimitReached", "False")
NO_CPU = obstacle("Scheduler", "Unschedulable", "0/3 nodes are available: 3 Insufficient cpu.")
NO_ZONE = obstacle(
    "Scheduler", "Unschedulable", "0/3 nodes are available: 3 node(s) had volume node affinity conflict."
)


@pytest.mark.parametrize(
    ("status", "twin", "copy"),
    [
        pytest.param(RUNNING, Exit.DONE, Exit.DONE, id="running"),
        pytest.param(RECOVERING, Exit.NOT_NOW, Exit.NOT_NOW, id="recovering"),
        pytest.param({"reason": "Restoring"}, Exit.NOT_NOW, Exit.NOT_NOW, id="restoring"),
        pytest.param(RUNNING | COMMITS_NOTHING, Exit.CHECK_FAILED, Exit.DONE, id="commits nothing"),
        pytest.param(RUNNING | REFUSES_CONNECTIONS, Exit.CHECK_FAILED, Exit.DONE, id="refuses connections"),
        pytest.param(condition("Recoverable", "VolumesMissing", "False"), Exit.CHECK_FAILED, Exit.DONE, id="no PVC"),
        pytest.param(STUCK | NO_ZONE, Exit.CHECK_FAILED, Exit.DONE, id="stuck"),
        pytest.param(STUCK | NO_CPU, Exit.NOT_NOW, Exit.NOT_NOW, id="lacks CPU"),
        pytest.param(STUCK | NO_CPU | {"phase": "Blocked"}, Exit.CHECK_FAILED, Exit.DONE, id="blocked"),
        pytest.param(RUNNING | {"quorum": {"verdict": "Suspected"}}, Exit.CHECK_FAILED, Exit.DONE, id="no quorum"),
        pytest.param(condition("Recoverable", "ArchiveUnreachable"), Exit.CHECK_FAILED, Exit.DONE, id="would wait"),
    ],
)
def test_the_state_of_the_original_decides_which_drill_can_pass(status, twin, copy, cluster, bank, drill):
    cluster.put(OFF_SITE)
    bank["status"] = status
    assert drill(twin)["passed"] == (twin is Exit.DONE)
    assert drill(copy, "--from-backup")["passed"] == (copy is Exit.DONE)


@pytest.mark.parametrize(("status", "passes"), [(RUNNING, True), (STUCK, False)])
def test_the_text_states_the_volumes_and_the_verdict(status, passes, bank, capsys):
    bank["status"] = status
    run(["drill", "bank", "--namespace=prod", "--yes"])
    printed = capsys.readouterr().out
    assert "4 volumes of 1Gi" in printed
    assert ("The drill passed." in printed) == passes


def test_a_network_whose_recovery_is_disabled_fails(bank, drill):
    bank["spec"] = SPEC | {"recovery": {"mode": "Disabled"}}
    assert failed(drill(Exit.CHECK_FAILED)) == ["check-original"]


def test_a_drill_does_not_start_while_another_network_recovers(cluster, drill):
    cluster.add("ccfnetwork", "shop", status=RECOVERING)
    assert failed(drill(Exit.NOT_NOW)) == ["check"]


@pytest.mark.parametrize(
    ("problem", "words", "code", "step"),
    [
        (NO_CPU, [], Exit.NOT_NOW, "open"),
        (obstacle("APIServer", "QuotaExceeded"), ["--from-backup"], Exit.NOT_NOW, "recover-copy"),
        ({"requiredAction": None}, ["--from-backup"], Exit.NOT_NOW, "recover-copy"),
        (NO_ZONE, [], Exit.CHECK_FAILED, "recheck-original"),
    ],
)
def test_a_recovery_that_begins_later_stops_or_fails_the_drill(problem, words, code, step, cluster, bank, drill):
    def operator(_network):
        bank["status"] = STUCK | problem
        return READY | RECOVERED

    cluster.operator = operator
    cluster.put(OFF_SITE)
    cluster.put(SNAPSHOT)
    assert failed(drill(code, *words)) == [step]


@pytest.mark.parametrize(("broken", "passed"), [("s3", [True, False]), ("volumeSnapshot", [False, True])])
@pytest.mark.parametrize("fault", [{"result": "Failed"}, {"serviceKey": "b"}], ids=["damaged", "other service"])
def test_one_location_does_not_hide_another(broken, passed, fault, cluster, drill):
    names = set()

    def operator(network):
        assert cluster.names("ccfnetwork") == {"bank"}, "the quota was checked for one copy at a time"
        names.add(network["metadata"]["name"])
        is_broken = broken in network["spec"]["restoreDrill"]["source"]
        return {"restoreDrill": RECOVERED["restoreDrill"] | fault} if is_broken else RECOVERED

    cluster.operator = operator
    cluster.put(OFF_SITE)
    cluster.put(SNAPSHOT)

    result = drill(Exit.CHECK_FAILED, "--from-backup")

    assert [copy["passed"] for copy in result["copies"]] == passed
    assert result["recovered"] == result["copies"][0]["recovered"]
    assert len(names) == 2


def test_a_location_without_a_backup_fails_next_to_an_intact_one(cluster, drill):
    cluster.put(OFF_SITE)
    cluster.put(related("CCFBackupSchedule", {"volumeSnapshot": {}}, spec={"schedule": "@daily"}))
    assert [copy["passed"] for copy in drill(Exit.CHECK_FAILED, "--from-backup")["copies"]] == [True, False]


def test_an_archive_gets_time_to_store_the_latest_transaction(cluster, drill, monkeypatch):
    archive = related("CCFArchive", txID="2.80")
    cluster.put(archive)
    cluster.operator = lambda _network: {"restoreDrill": RECOVERED["restoreDrill"] | archive["status"]}
    upload = AsyncMock(side_effect=lambda _seconds: archive["status"].update(txID="2.90"))
    monkeypatch.setattr("ccf_operator.cli.drill.copy_plan.asyncio", SimpleNamespace(sleep=upload))
    assert drill(Exit.DONE, "--from-backup")["recovered"]["txID"] == "2.90"


def checked_sizes(check_cluster):
    objects = [raw for call in check_cluster.await_args_list for raw in call.args[1]]
    return [raw["spec"]["storage"]["size"] for raw in objects if raw["kind"] == labels.KIND]


@pytest.mark.parametrize("sizes", [["1Gi"], ["1Gi", "20Gi"], ["1Gi", "20Gi", "500Gi"]])
def test_a_twin_grows_until_the_driver_accepts_it_and_its_quota_is_checked_again(sizes, cluster, drill, check_cluster):
    refused = obstacle("Storage", "ProvisioningFailed")
    cluster.operator = lambda network: READY if network["spec"]["storage"]["size"] == sizes[-1] else refused
    drill(Exit.DONE)
    assert checked_sizes(check_cluster) == sizes


def test_a_snapshot_of_a_volume_that_the_driver_rounded_up_is_restored_at_its_size(cluster, drill, check_cluster):
    def operator(network):
        marks = {labels.NETWORK: network["metadata"]["name"]}
        cluster.add("volumesnapshot", "twin", marks, status={"restoreSize": "50Gi"})
        return READY

    cluster.operator = operator
    cluster.put(SNAPSHOT)
    drill(Exit.DONE)
    assert checked_sizes(check_cluster) == ["1Gi", "50Gi"]


def network(is_site):
    return SimpleNamespace(name="bank", status=SimpleNamespace(is_site=is_site))


@pytest.mark.parametrize("check", ["pod.candidate", "members.shares", "network.recoverable", "archive.ready", "new"])
def test_a_check_that_a_recovery_depends_on_fails_the_drill_or_is_listed(check):
    with pytest.raises(Failure, match="It is broken"):
        judge_findings(network(is_site=True), [Finding(check, Result.FAILURE, "It is broken.")])
    assert check in describe_skipped(network(is_site=True), [Finding(check, Result.SKIPPED, "")])[0]
    assert check in judge_findings(network(is_site=True), [Finding(check, Result.WARNING, "")])


@pytest.mark.parametrize("check", ["pod.copier", "backup.schedule", "archive.ready"])
def test_another_failed_check_is_only_a_remark(check):
    assert "It is broken." in judge_findings(network(is_site=False), [Finding(check, Result.FAILURE, "It is broken.")])


@pytest.mark.usefixtures("bank")
def test_an_interrupted_cleanup_is_reported_and_can_be_continued(cluster, monkeypatch, capsys):
    monkeypatch.setattr(Exercises, "open", AsyncMock(side_effect=asyncio.CancelledError))
    cluster.errors["get", "ccfrecoverydecision"] = asyncio.CancelledError()

    with pytest.raises(asyncio.CancelledError):
        run(["drill", "bank", "--namespace=prod", "--yes", "--output=json"])

    result = json.loads(capsys.readouterr().out)
    assert not result["passed"]
    assert "drill --clean-up" in result["remaining"][0]
    assert cluster.names("configmap") == {result["drill"]}
