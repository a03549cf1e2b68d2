from dataclasses import replace

import pytest

from ccf_operator.api.backup import BackupCondition, CCFBackupSpec
from ccf_operator.api.status import Phase
from ccf_operator.contract.backup_report import BackupReport, dump_report
from ccf_operator.domain.backups.lifecycle import record_refusal
from ccf_operator.domain.backups.plan import BackupPlan, StartVerifier, TakeSnapshot
from ccf_operator.domain.observation import VolumeSnapshotView
from ccf_operator.model.txid import TxID
from support.domain.given import at, spec
from unit.domain.backups.given import backup_pod, condition, decide, network

TO_SNAPSHOT = CCFBackupSpec.model_validate({"network": "bank", "destination": {"volumeSnapshot": {}}})
REQUESTED = VolumeSnapshotView("first", "of the snapshot", backup_uid="uid")
READY = replace(REQUESTED, taken=True, ready=True)


def plan_with(snapshot: VolumeSnapshotView, now: float = 0) -> BackupPlan:
    return decide(decide(spec=TO_SNAPSHOT).status, spec=TO_SNAPSHOT, volume_snapshot=snapshot, now=now)


def test_snapshot_uses_a_non_primary_volume_even_with_read_write_once_pod() -> None:
    plan = decide(spec=TO_SNAPSHOT, network_spec=spec(storage={"accessMode": "ReadWriteOncePod"}))
    assert plan.create == TakeSnapshot("v-n1")
    assert decide(plan.status, spec=TO_SNAPSHOT, network=network("n1")) == plan, "of the volume that is on record"


def test_snapshot_waits_during_a_recovery() -> None:
    plan = decide(decide(spec=TO_SNAPSHOT).status, spec=TO_SNAPSHOT, network=network(phase=Phase.RECOVERING))
    assert (plan.create, condition(plan)) == (None, ("False", "Waiting"))


@pytest.mark.parametrize(
    ("snapshot", "after", "reason"),
    [
        (REQUESTED, 600, "Copying"),
        (REQUESTED, 601, "Failed"),
        (replace(REQUESTED, error="busy"), 1, "Copying"),
        (replace(REQUESTED, taken=True), 86400, "Copying"),
        (replace(REQUESTED, taken=True, error="upload failed"), 601, "Copying"),
        (replace(REQUESTED, taken=True), 2 * 86400, "Failed"),
        (READY, 86400, "Copied"),
        (replace(READY, backup_uid="of an earlier backup"), 0, "Failed"),
    ],
)
def test_backup_reason_follows_the_state_and_age_of_the_snapshot(
    snapshot: VolumeSnapshotView, after: int, reason: str
) -> None:
    assert condition(plan_with(snapshot, after))[1] == reason


def test_deadline_starts_only_when_the_snapshot_is_created() -> None:
    late = decide(decide(spec=TO_SNAPSHOT).status, spec=TO_SNAPSHOT, now=3600)
    assert condition(decide(late.status, spec=TO_SNAPSHOT, volume_snapshot=REQUESTED, now=3602))[1] == "Copying"


def test_rejected_snapshot_is_retried_on_another_volume_after_a_delay() -> None:
    status = record_refusal(decide(spec=TO_SNAPSHOT).status, "no such kind", at(0))
    assert decide(status, spec=TO_SNAPSHOT, now=29).create is None
    assert decide(status, spec=TO_SNAPSHOT, now=30).create == TakeSnapshot("v-n2")


def test_verification_records_the_txid_and_detects_a_deleted_snapshot() -> None:
    begun = decide(plan_with(READY).status, spec=TO_SNAPSHOT, volume_snapshot=READY)
    assert condition(begun, BackupCondition.VERIFIED) == ("Unknown", "NotRead")
    assert isinstance(begun.create, StartVerifier)
    reader = backup_pod(dump_report(BackupReport(TxID(2, 90), 0, "key", verified=True)), name=begun.create.pod)
    read = decide(begun.status, reader, spec=TO_SNAPSHOT, volume_snapshot=READY)
    assert (read.status.tx_id, condition(read, BackupCondition.VERIFIED)) == (TxID(2, 90), ("True", "Whole"))
    deleted = decide(read.status, spec=TO_SNAPSHOT, verify_request="again")
    assert (deleted.create, condition(deleted, BackupCondition.VERIFIED)) == (None, ("False", "Damaged"))
