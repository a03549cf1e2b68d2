"""Schedules of backups, each with a task of its own that has the backups made which are due."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field

from pydantic import ValidationError

from ccf_operator.api.backup import CCFBackupStatus
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec, CCFBackupScheduleStatus
from ccf_operator.controller.network_object import is_deleting, to_wire
from ccf_operator.controller.observer import Clock
from ccf_operator.domain.backups.schedules import BackupRecord, ScheduleView, decide_schedule, record_refusal
from ccf_operator.kube import request_queue
from ccf_operator.kube.errors import Forbidden, KubeError, Unavailable
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.parsing import moment, volume_snapshot_view
from ccf_operator.model import logs
from ccf_operator.model.cancellation import cancel_and_wait
from ccf_operator.model.interruptible_sleep import interruptible_sleep
from ccf_operator.render.scheduled_backup import scheduled_backup

LONGEST_WAIT = 60.0
"""Seconds after which a schedule is looked at, whatever is due."""
WITHHELD_WAIT = 2.0
"""Seconds between two questions whether schedules may be seen to again."""

_log = logs.get(__name__)


@dataclass
class _Watched:
    namespace: str
    name: str
    generation: object
    task: asyncio.Task[None]
    wake: asyncio.Event


@dataclass
class BackupSchedules:
    """Has scheduled backups made."""

    gateway: Gateway
    clock: Clock
    withheld: Callable[[], str | None] = lambda: None
    """Why no schedule may be seen to now, if none may: what has been done would not be kept."""
    _watched: dict[str, _Watched] = field(default_factory=dict)

    def on_schedule(self, raw: Raw) -> None:
        """A CCFBackupSchedule exists, or has changed."""
        metadata = raw["metadata"]
        namespace, name, uid = metadata["namespace"], metadata["name"], str(metadata["uid"])
        known = self._watched.get(uid)
        if known is not None:
            if known.generation != metadata.get("generation"):  # else the status alone has changed, by our own doing
                known.generation = metadata.get("generation")
                known.wake.set()
            return
        wake = asyncio.Event()
        task = asyncio.create_task(self._see_to(namespace, name, uid, wake), name=f"backup schedule {uid}")
        self._watched[uid] = _Watched(namespace, name, metadata.get("generation"), task, wake)
        task.add_done_callback(lambda _: self._watched.pop(uid, None))

    def on_backup(self, raw: Raw) -> None:
        """A CCFBackup has changed: the schedule that it is of may go on."""
        schedule = ((raw.get("spec") or {}).get("schedule") or {}).get("name")
        for one in self._watched.values():
            if (one.namespace, one.name) == (raw["metadata"]["namespace"], schedule):
                one.wake.set()

    async def close(self) -> None:
        """End all; the next start takes them up again."""
        tasks = [one.task for one in self._watched.values()]
        await cancel_and_wait(*tasks)

    async def _see_to(self, namespace: str, name: str, uid: str, wake: asyncio.Event) -> None:
        request_queue.priority.set(request_queue.Priority.BACKGROUND)
        log = _log.bind(namespace=namespace, schedule=name)
        while True:
            wake.clear()
            pause: float | None = LONGEST_WAIT
            try:
                pause = await self.reconcile(namespace, name, uid)
            except (KubeError, ValidationError) as error:
                log.warning("a schedule of backups could not be reconciled", error=str(error))
            except Exception:
                log.exception("a schedule of backups could not be reconciled")
            if pause is None:
                return
            await interruptible_sleep(wake, pause)

    async def reconcile(self, namespace: str, name: str, uid: str) -> float | None:
        """Have made what is due; seconds until the next pass, None if the schedule is gone.

        The backup is made before the status says so: it has a name by which it is found again.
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
            # Those with a VolumeSnapshot last: where one of them is refused, all are.
            for one in sorted(plan.delete, key=lambda one: one.status.snapshot_source is not None):
                await self._delete(namespace, one)
        except Forbidden:
            note = (
                "old backups stay: the operator deletes VolumeSnapshots only with the chart value pruneVolumeSnapshots"
            )
            await self.gateway.publish_event(raw, reason="RetentionRefused", note=note, warning=True, key="")
        until = (status.next_at - now).total_seconds() if status.next_at is not None else LONGEST_WAIT
        return min(LONGEST_WAIT, max(1.0, until))

    async def _delete(self, namespace: str, backup: BackupRecord) -> None:
        """The record goes last: nothing else would lead to its VolumeSnapshot again."""
        found = None
        if backup.status.snapshot_source is not None:
            found = await self.gateway.get_volume_snapshot(namespace, backup.name)
        if found is not None and (snapshot := volume_snapshot_view(found)).backup_uid == backup.uid:
            await self.gateway.delete_volume_snapshot(namespace, snapshot.name, snapshot.uid)
        await self.gateway.delete_backup(namespace, backup.name, backup.uid)


def _record(raw: Raw) -> BackupRecord:
    metadata = raw["metadata"]
    created = moment(metadata.get("creationTimestamp"))
    assert created is not None, "the API server says when an object was created"
    status = CCFBackupStatus.model_validate(raw.get("status") or {})
    return BackupRecord(metadata["name"], str(metadata["uid"]), created, status)
