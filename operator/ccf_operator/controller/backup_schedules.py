"""Reconciles CCFBackupSchedules: creates the backups that are due, and deletes those that have expired.

Each schedule has a worker that sleeps until the next backup is due, or until the schedule or one of its backups
changes.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from ccf_operator.api.backup import CCFBackupStatus
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec, CCFBackupScheduleStatus
from ccf_operator.controller.network_object import is_deleting, to_wire
from ccf_operator.controller.object_tasks import ObjectKey, ObjectTasks, PollingWorker
from ccf_operator.controller.observe.observer import Clock
from ccf_operator.domain.backups.schedules import BackupRecord, ScheduleView, decide_schedule, record_refusal
from ccf_operator.kube.errors import Forbidden, KubeError, Unavailable
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.parsing import moment, volume_snapshot_view
from ccf_operator.model import logs
from ccf_operator.render.scheduled_backup import scheduled_backup

LONGEST_WAIT = 60.0
"""The longest interval between two reconciles of a schedule, in seconds."""
WITHHELD_WAIT = 2.0
"""Seconds between two checks of the CRD while a problem with it prevents schedules from being reconciled."""

_log = logs.get(__name__)


@dataclass
class BackupSchedules:
    """Runs the backup schedules."""

    gateway: Gateway
    clock: Clock
    withheld: Callable[[], str | None] = lambda: None
    """Returns the problem with the CCFBackupSchedule CRD, or None if there is none.

    Schedules are not reconciled while there is a problem, because the API server would drop fields of their status.
    """
    _tasks: ObjectTasks[PollingWorker] = field(default_factory=lambda: ObjectTasks("schedule"))

    def on_schedule(self, raw: Raw) -> None:
        """Handle a CCFBackupSchedule that exists or has changed. A change of the status alone is ignored."""
        key = ObjectKey.of(raw)
        self._tasks.start_or_wake(key, lambda: self._worker(key), fingerprint=raw["metadata"].get("generation", 0))

    def on_backup(self, raw: Raw) -> None:
        """Wake the schedule of a CCFBackup that has changed."""
        if schedule := ((raw.get("spec") or {}).get("schedule") or {}).get("name"):
            self._tasks.wake(raw["metadata"]["namespace"], schedule)

    async def close(self) -> None:
        """Stop all workers."""
        await self._tasks.close()

    def _worker(self, key: ObjectKey) -> PollingWorker:
        log = _log.bind(namespace=key.namespace, schedule=key.name)
        message = "failed to reconcile backup schedule"
        return PollingWorker(partial(self.reconcile, *key), LONGEST_WAIT, log, message, interruptible=True)

    async def reconcile(self, namespace: str, name: str, uid: str) -> float | None:
        """Create the backup that is due. Return the seconds until the next reconcile, or None if the schedule is gone.

        The backup is created before the status records it. That is safe, because a retry uses the same name.
        """
        if self.withheld() is not None:
            return WITHHELD_WAIT
        raw = await self.gateway.get_backup_schedule(namespace, name)
        if raw is None or raw["metadata"]["uid"] != uid or is_deleting(raw):
            return None
        spec = CCFBackupScheduleSpec.model_validate(raw["spec"])
        now = self.clock()
        view = ScheduleView(
            name=name,
            created_at=moment(raw["metadata"].get("creationTimestamp")) or now,
            spec=spec,
            status=CCFBackupScheduleStatus.model_validate(raw.get("status") or {}),
            backups=tuple(
                _record(one)
                for one in await self.gateway.list_backups(namespace)
                if (one["spec"].get("schedule") or {}).get("name") == name
            ),
            now=now,
        )
        plan = decide_schedule(view)
        status = plan.status
        if plan.make is not None:
            try:
                await self.gateway.create(scheduled_backup(namespace, name, spec, plan.make))
            except Unavailable:
                raise
            except KubeError as error:
                status = record_refusal(view, plan, str(error))
        if status != view.status:
            await self.gateway.write_backup_schedule_status(namespace, name, uid, to_wire(status))
        try:
            # Delete backups with a VolumeSnapshot last. The operator may lack permission to delete VolumeSnapshots, and
            # that error must not prevent the deletion of the other backups.
            for one in sorted(plan.delete, key=lambda one: one.status.snapshot_source is not None):
                await self._delete(namespace, one)
        except Forbidden:
            note = (
                "Expired backups were not deleted, because the operator does not have permission to delete "
                "VolumeSnapshots. To allow it, set the chart value pruneVolumeSnapshots."
            )
            await self.gateway.publish_event(raw, reason="RetentionRefused", note=note, warning=True, key="")
        until = (status.next_at - now).total_seconds() if status.next_at is not None else LONGEST_WAIT
        return min(LONGEST_WAIT, max(1.0, until))

    async def _delete(self, namespace: str, backup: BackupRecord) -> None:
        """Delete an expired CCFBackup and its VolumeSnapshot, if it has one.

        The VolumeSnapshot is deleted first, because the operator can find it only through the CCFBackup.
        """
        found = None
        if backup.status.snapshot_source is not None:
            found = await self.gateway.get_volume_snapshot(namespace, backup.name)
        if found is not None and (snapshot := volume_snapshot_view(found)).backup_uid == backup.uid:
            await self.gateway.delete_volume_snapshot(namespace, snapshot.name, snapshot.uid)
        await self.gateway.delete_backup(namespace, backup.name, backup.uid)


def _record(raw: Raw) -> BackupRecord:
    metadata = raw["metadata"]
    created = moment(metadata.get("creationTimestamp"))
    assert created is not None, "the API server always sets creationTimestamp"
    status = CCFBackupStatus.model_validate(raw.get("status") or {})
    return BackupRecord(metadata["name"], str(metadata["uid"]), created, status)
