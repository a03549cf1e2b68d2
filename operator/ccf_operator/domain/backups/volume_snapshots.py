"""Decides the steps of a backup to a VolumeSnapshot, which the CSI driver takes of a node's volume."""

from datetime import timedelta

from ccf_operator.api.backup import BackupReason, SnapshotSource
from ccf_operator.domain.backups.adoption import adopt_earlier_snapshot
from ccf_operator.domain.backups.conditions import set_complete, set_incomplete
from ccf_operator.domain.backups.plan import BackupPlan, BackupView, TakeSnapshot
from ccf_operator.domain.backups.sources import begin_backup_attempt, find_obstacle

CREATED_WITHIN = timedelta(minutes=1)
"""How long the operator retries creating a VolumeSnapshot of the same volume before it chooses a volume again."""
READY_WITHIN = timedelta(days=1)
"""The extra time for a VolumeSnapshot that is taken but not ready. Cloud providers can take hours to upload one."""


def decide_volume_snapshot(view: BackupView) -> BackupPlan:
    """Return the next step for an unfinished backup.

    A VolumeSnapshot with an error is not recreated, because the snapshot controller retries automatically.
    """
    status, snapshot = view.status.model_copy(deep=True), view.volume_snapshot
    source = status.snapshot_source
    if snapshot is None:
        if source is not None and view.now - source.requested_at < CREATED_WITHIN and find_obstacle(view) is None:
            return BackupPlan(status, create=TakeSnapshot(source.volume))
        status.snapshot_source = None
        if (node := begin_backup_attempt(status, view)) is None:
            return BackupPlan(status)
        status.snapshot_source = SnapshotSource(
            network_uid=view.network_uid, volume=node.volume, generation=node.generation, requested_at=view.now
        )
        return BackupPlan(status, create=TakeSnapshot(node.volume))
    about = f"VolumeSnapshot {snapshot.name}"
    if source is None or snapshot.backup_uid != view.uid:
        if adopt_earlier_snapshot(status, view, snapshot):
            return BackupPlan(status)
        set_incomplete(
            status,
            BackupReason.FAILED,
            f"{about} already exists and does not belong to this backup. Create a CCFBackup with another name.",
            view.now,
        )
    elif snapshot.ready:
        set_complete(status, f"{about} of PVC {source.volume} is ready to use.", view.now)
    elif view.now - source.requested_at > view.spec.progress_deadline + (
        READY_WITHIN if snapshot.taken else timedelta()
    ):
        why = snapshot.error or "Neither the snapshot controller nor the CSI driver reports a reason."
        set_incomplete(status, BackupReason.FAILED, f"{about} did not become ready in time: {why}", view.now)
    else:
        detail = f": {snapshot.error}" if snapshot.error else "."
        set_incomplete(status, BackupReason.COPYING, f"{about} is not ready to use yet{detail}", view.now)
    return BackupPlan(status)
