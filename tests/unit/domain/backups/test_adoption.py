"""Tests CCFBackups that find a stored copy, or none, that they did not create."""

from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from ccf_operator.api.backup import BackupCondition, CCFBackupSpec, CCFBackupStatus, ScheduleRef
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec, CCFBackupScheduleStatus, SuccessfulBackup
from ccf_operator.api.status import Phase
from ccf_operator.contract.backup_report import BackupReport, ExistingBackup, Failure, dump_report
from ccf_operator.domain.backups.adoption import MISSES
from ccf_operator.domain.backups.conditions import is_finished
from ccf_operator.domain.backups.lifecycle import backup_events, due_at, is_busy, record_refusal
from ccf_operator.domain.backups.origin import Origin
from ccf_operator.domain.backups.plan import BackupPlan, StartCopier, StartFinder, StartVerifier
from ccf_operator.domain.backups.records import BackupRecord, trusted_manifest
from ccf_operator.domain.backups.schedules import SchedulePlan, ScheduleView, decide_schedule
from ccf_operator.domain.observation import PodView, VolumeSnapshotView
from ccf_operator.model import labels
from ccf_operator.model.backup_names import backup_name
from ccf_operator.model.txid import TxID
from support.domain.given import START, at
from unit.domain.backups.given import WANTED, backup_pod, condition, decide, network

LAST_WEEK = START - timedelta(days=7)
NAME = backup_name("nightly", LAST_WEEK)
NIGHTLY = ScheduleRef(name="nightly", keep_last=1)
SCHEDULED = WANTED.model_copy(update={"schedule": NIGHTLY})
TO_SNAPSHOT = CCFBackupSpec.model_validate({"network": "bank", "destination": {"volumeSnapshot": {}}})
CONTENT = BackupReport(TxID(2, 90), 0, "key", "key", "digest", 5000)
STORED = ExistingBackup(CONTENT, LAST_WEEK, "bank", "default", "uid of the lost network")
FOUND, INTACT = BackupReport(existing=STORED), replace(CONTENT, verified=True)
MISSING = BackupReport(verified=False, problem="The destination has no such backup.")
UNREACHABLE = BackupReport(problem="No route to host.", failure=Failure.STORE_UNREACHABLE)
SNAPSHOT = VolumeSnapshotView(NAME, "s", True, True, backup_uid="old uid", network="bank", taken_at=LAST_WEEK)
NETWORKS: dict[str, dict[str, Any]] = {
    "serving": {},
    "missing": {"network": None, "network_spec": None},
    "being restored": {"network": network(phase=Phase.BLOCKED)},
}


def step(plan: BackupPlan | None = None, *pods: PodView, **fields: Any) -> BackupPlan:
    known: dict[str, Any] = {
        "name": NAME,
        "namespace": "default",
        "network_uid": "network uid",
        "origin": Origin.RECREATED,
        **fields,
    }
    return decide(plan.status if plan is not None else None, *pods, **known)


def reported(plan: BackupPlan, report: BackupReport, **fields: Any) -> BackupPlan:
    """Return the next plan after the pod that `plan` creates has written this report."""
    assert plan.create is not None
    name = plan.create.pod if isinstance(plan.create, StartFinder | StartVerifier) else "copier"
    return step(plan, backup_pod(dump_report(report), name=name), **fields)


def verified(**fields: Any) -> BackupPlan:
    first = step(**fields)
    adopted = reported(first, FOUND, **fields) if first.create is not None else first
    return reported(step(adopted, **fields), INTACT, **fields)


@pytest.mark.parametrize("cluster", NETWORKS.values(), ids=NETWORKS.keys())
def test_a_recreated_backup_adopts_its_copy(cluster: dict[str, Any]) -> None:
    searching = step(**cluster)
    assert isinstance(searching.create, StartFinder)
    assert step(searching, **cluster) == searching, "a restarted operator creates the same pod"
    plan = reported(searching, FOUND, **cluster)
    assert (condition(plan), len(plan.delete), plan.create) == (("True", "Adopted"), 1, None)
    status = plan.status
    assert (status.tx_id, status.manifest_digest, status.bytes) == (TxID(2, 90), "digest", 5000)
    assert (status.completed_at, status.attempts, status.removed) == (LAST_WEEK, 0, [])
    assert [event.reason for event in backup_events(searching.status, status)] == ["Adopted"]


def test_an_adopted_copy_is_verified_when_the_network_exists_and_no_other_backup_is_being_verified() -> None:
    adopted = reported(step(), BackupReport(existing=replace(STORED, created_at=START)))
    assert step(adopted, **NETWORKS["missing"]) == BackupPlan(adopted.status)
    assert step(adopted, another_is_being_verified=True).create is None
    plan = reported(step(adopted, **NETWORKS["being restored"]), INTACT)
    assert condition(plan, BackupCondition.VERIFIED) == ("True", "Whole")
    assert due_at(WANTED, plan.status, None, START) == START + timedelta(days=7)


def test_a_manifest_from_the_future_does_not_make_a_scheduled_backup_look_new() -> None:
    future = BackupReport(existing=replace(STORED, created_at=at(86400)))
    assert reported(step(spec=SCHEDULED), future, spec=SCHEDULED).status.completed_at == LAST_WEEK


@pytest.mark.parametrize(
    "report", [MISSING, BackupReport(existing=replace(STORED, network="shop"))], ids=["missing", "of another network"]
)
def test_a_recreated_backup_without_a_copy_is_gone_and_never_copies(report: BackupReport, wording) -> None:
    plan, now = reported(step(), report), START
    assert (condition(plan), plan.status.tx_id, is_finished(plan.status)) == (("False", "Gone"), None, True)
    assert plan.status.conditions[0].message == wording
    for _ in range(MISSES - 1):
        assert not is_busy(WANTED, plan.status, None)
        now = due_at(WANTED, plan.status, None, now) or START
        plan = step(plan, now=(now - START).total_seconds())
        assert isinstance(plan.create, StartFinder)
        plan = reported(plan, report, now=(now - START).total_seconds())
    assert (due_at(WANTED, plan.status, None, now), step(plan, now=1e6).create) == (None, None)
    assert condition(reported(step(plan, verify_request="again"), FOUND)) == ("True", "Adopted")


def test_storage_that_cannot_be_read_does_not_make_a_backup_gone(wording) -> None:
    plan = step()
    for hour in range(1, 2 * MISSES):
        plan = step(reported(plan, UNREACHABLE, now=3600 * (hour - 1)), now=3600 * hour)
        assert isinstance(plan.create, StartFinder)
        assert condition(plan) == ("False", "Adopting")
    assert plan.status.conditions[0].message == wording


def test_a_rejected_finder_pod_is_retried_after_a_delay() -> None:
    refused = BackupPlan(record_refusal(step().status, "exceeded quota", START))
    assert (condition(refused), step(refused, now=29).create) == (("False", "Adopting"), None)
    assert isinstance(step(refused, now=30).create, StartFinder)


@pytest.mark.parametrize(
    ("snapshot", "result"),
    [
        (SNAPSHOT, ("True", "Adopted")),
        (None, ("False", "Gone")),
        (replace(SNAPSHOT, backup_uid=None), ("False", "Gone")),
        (replace(SNAPSHOT, network="shop"), ("False", "Gone")),
        (replace(SNAPSHOT, ready=False), ("False", "Adopting")),
    ],
)
def test_a_recreated_backup_takes_no_volume_snapshot(snapshot: VolumeSnapshotView | None, result: Any) -> None:
    plan = step(spec=TO_SNAPSHOT, volume_snapshot=snapshot)
    assert (condition(plan), plan.create) == (result, None)
    assert condition(step(plan, spec=TO_SNAPSHOT, volume_snapshot=SNAPSHOT, now=30)) == ("True", "Adopted")


def test_recreated_backup_is_not_gone_while_volume_snapshots_are_not_served() -> None:
    assert condition(step(spec=TO_SNAPSHOT, is_snapshot_unknown=True)) == ("False", "Adopting")


def test_backup_is_not_damaged_while_volume_snapshots_are_not_served() -> None:
    plan = verified(spec=TO_SNAPSHOT, volume_snapshot=SNAPSHOT)
    unknown = step(plan, spec=TO_SNAPSHOT, verify_request="again", is_snapshot_unknown=True)
    assert condition(unknown, BackupCondition.VERIFIED) != ("False", "Damaged")


def test_an_adopted_volume_snapshot_is_verified_until_it_is_deleted() -> None:
    plan = verified(spec=TO_SNAPSHOT, volume_snapshot=SNAPSHOT)
    assert (plan.status.tx_id, plan.status.completed_at) == (TxID(2, 90), LAST_WEEK)
    deleted = step(plan, spec=TO_SNAPSHOT, verify_request="again")
    assert condition(deleted, BackupCondition.VERIFIED) == ("False", "Damaged")


@pytest.mark.parametrize(
    ("spec", "stored", "result"),
    [
        pytest.param(WANTED, STORED, ("False", "NameTaken"), id="manual"),
        pytest.param(WANTED, replace(STORED, network="shop"), ("False", "Failed"), id="manual, other network"),
        pytest.param(WANTED, replace(STORED, namespace="test"), ("False", "Failed"), id="manual, other namespace"),
        pytest.param(SCHEDULED, STORED, ("False", "Failed"), id="scheduled, other cluster"),
        pytest.param(SCHEDULED, replace(STORED, network_uid="network uid"), ("True", "Adopted"), id="scheduled twice"),
    ],
)
def test_new_backup_with_a_used_name_is_adopted_only_if_scheduled_for_the_same_network(
    spec: CCFBackupSpec, stored: ExistingBackup, result: Any, wording
) -> None:
    fields: dict[str, Any] = {"spec": spec, "origin": Origin.UNKNOWN}
    copying = step(**fields)
    assert isinstance(copying.create, StartCopier)
    plan = reported(copying, BackupReport(problem="in use", existing=stored), **fields)
    assert (condition(plan), is_finished(plan.status)) == (result, True)
    assert plan.status.completed_at == (None if result[1] == "Failed" else LAST_WEEK)
    assert next(one.message for one in plan.status.conditions if one.type == "Complete") == wording


@pytest.mark.parametrize(
    ("schedule", "volume", "cluster", "result"),
    [
        (None, "v-n1", "serving", ("False", "NameTaken")),
        (None, None, "missing", ("True", "Adopted")),
        (NIGHTLY, "v-n1", "serving", ("True", "Adopted")),
        (NIGHTLY, "of another network", "serving", ("False", "Failed")),
    ],
)
def test_new_backup_adopts_or_rejects_an_existing_volume_snapshot_and_creates_none(
    schedule: Any, volume: str, cluster: str, result: Any
) -> None:
    spec, snapshot = TO_SNAPSHOT.model_copy(update={"schedule": schedule}), replace(SNAPSHOT, volume=volume)
    plan = step(spec=spec, volume_snapshot=snapshot, origin=Origin.UNKNOWN, **NETWORKS[cluster])
    assert (condition(plan), plan.create) == (result, None)


@pytest.mark.parametrize("cluster", ["missing", "being restored"])
def test_a_manifest_that_is_applied_to_a_new_cluster_adopts_or_waits(cluster: str) -> None:
    fields = {"origin": Origin.UNKNOWN, **NETWORKS[cluster]}
    assert condition(reported(step(**fields), FOUND, **fields)) == ("True", "Adopted")
    waiting = step(reported(step(**fields), MISSING, **fields), now=3600, **fields)
    assert (waiting.create, is_finished(waiting.status)) == (None, False)
    assert isinstance(step(step(waiting, origin=Origin.UNKNOWN), origin=Origin.UNKNOWN).create, StartCopier)


def test_a_leftover_finder_is_not_taken_for_the_copier() -> None:
    finder = backup_pod(dump_report(MISSING), name="finder", labels={labels.ROLE: labels.Role.VERIFIER.value})
    plan = step(None, finder, origin=Origin.UNKNOWN)
    assert (plan.delete, plan.status.failures) == ((finder,), 0)


def schedule_plan(spec: CCFBackupSpec, *backups: tuple[str, BackupPlan], **status: Any) -> SchedulePlan:
    wanted = CCFBackupScheduleSpec.model_validate(
        {"network": "bank", "destination": spec.destination, "schedule": "0 0 * * *", "retention": {"keepLast": 1}}
    )
    records = tuple(BackupRecord.of(name, name, spec, plan.status) for name, plan in backups)
    return decide_schedule(ScheduleView("nightly", at(-60), wanted, CCFBackupScheduleStatus(**status), records, START))


def test_backups_without_a_copy_neither_block_the_schedule_nor_count_as_its_failures() -> None:
    searching = step(spec=SCHEDULED)
    gone = [(backup_name("nightly", at(-86400 * days)), reported(searching, MISSING)) for days in range(1, 6)]
    success = SuccessfulBackup(name=gone[0][0], scheduled_at=at(-86400), completed_at=at(-86400))
    plan = schedule_plan(SCHEDULED, (NAME, searching), *gone, last_success=success)
    assert (plan.make, plan.delete, plan.problems) == (backup_name("nightly", START), (), ())
    assert plan.status.last_success is None


def test_an_adopted_backup_keeps_its_age_in_the_schedule() -> None:
    status = schedule_plan(SCHEDULED, (NAME, verified(spec=SCHEDULED))).status
    assert status.verified is not None
    assert status.last_success is not None
    assert (status.verified.completed_at, status.last_success.completed_at) == (LAST_WEEK, LAST_WEEK)


def test_adopted_volume_snapshots_keep_their_age_and_expire_nothing() -> None:
    spec, imported = TO_SNAPSHOT.model_copy(update={"schedule": NIGHTLY}), replace(SNAPSHOT, taken_at=START)
    names = [backup_name("nightly", at(-86400 * days)) for days in (1, 2, 3)]
    adopted = [(name, verified(spec=spec, name=name, volume_snapshot=imported)) for name in names]
    assert [plan.status.completed_at for _, plan in adopted] == [at(-86400 * days) for days in (1, 2, 3)]
    assert schedule_plan(spec, *adopted).delete == ()


def test_an_adopted_manifest_is_not_the_base_of_an_incremental_backup() -> None:
    status: CCFBackupStatus = verified().status
    own = status.model_copy(update={"adoption": None})
    assert trusted_manifest(WANTED, [BackupRecord.of(NAME, "uid", WANTED, own)], "key") == "digest"
    assert trusted_manifest(WANTED, [BackupRecord.of(NAME, "uid", WANTED, status)], "key") is None
