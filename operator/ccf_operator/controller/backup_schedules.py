"""Reconciles CCFBackupSchedules: creates the backups that are due, and deletes those that have expired.

Each schedule has a worker that sleeps until the next backup is due, or until the schedule or one of its backups
changes.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial

from pydantic import ValidationError

from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec, CCFBackupScheduleStatus, ScheduleReason
from ccf_operator.api.health import HealthCondition
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.controller.backups import backup_record
from ccf_operator.controller.metrics import Metrics
from ccf_operator.controller.network_object import Unreadable, is_deleting, spec_of, status_of, to_wire
from ccf_operator.controller.object_tasks import ObjectKey, ObjectTasks, PollingWorker
from ccf_operator.controller.observe.observer import Clock
from ccf_operator.domain.backups.adoption import is_network_new
from ccf_operator.domain.backups.records import BackupRecord
from ccf_operator.domain.backups.schedule_health import Problem, schedule_health
from ccf_operator.domain.backups.schedule_metrics import measure_schedule, measure_unreadable_schedule
from ccf_operator.domain.backups.schedules import ScheduleView, decide_schedule, record_failed_deletion, record_refusal
from ccf_operator.domain.presentation.obstacles import explain_refusal
from ccf_operator.kube.errors import Conflict, Forbidden, KubeError, NotFound, Unavailable
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.kube.parsing.fields import moment
from ccf_operator.kube.parsing.storage import volume_snapshot_view
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model import labels
from ccf_operator.render.backup_pods import scheduled_backup
from ccf_operator.render.object_metadata import with_object_metadata
from ccf_operator.runtime import logs

SHORTEST_WAIT = 1.0
"""The shortest interval between two reconciles of an unchanged schedule, in seconds."""
LONGEST_WAIT = 60.0
"""The longest interval between two reconciles of a schedule, in seconds."""
NETWORK_WAIT = 5.0
"""Seconds between two checks for a missing network, which the same commit may be about to create."""
WITHHELD_WAIT = 2.0
"""Seconds between two checks of the CRD while a problem with it prevents schedules from being reconciled."""

_MAY_NOT_PRUNE = (
    "Expired backups were not deleted, because the operator does not have permission to delete VolumeSnapshots. To "
    "allow it, set the chart value pruneVolumeSnapshots."
)

_log = logs.get(__name__)


@dataclass
class BackupSchedules:
    """Runs the backup schedules."""

    gateway: Gateway
    clock: Clock
    metrics: Metrics = field(default_factory=Metrics)
    withheld: Callable[[], str | None] = lambda: None
    """Returns the problem with the CCFBackupSchedule CRD, or None if there is none.

    Schedules are not reconciled while there is a problem, because the API server would drop fields of their status.
    """
    _tasks: ObjectTasks[PollingWorker] = field(default_factory=lambda: ObjectTasks("schedule"))

    def on_schedule(self, raw: Raw) -> None:
        """Handle a CCFBackupSchedule that exists or has changed. A change of the status updates only its metrics."""
        if is_deleting(raw):
            self.schedule_gone(raw)
            return
        key = ObjectKey.of(raw)
        try:
            values = measure_schedule(*_parse(raw), self._created_at(raw))
        except ValidationError:  # The worker logs the error.
            values = measure_unreadable_schedule(suspended=bool(raw["spec"].get("suspend")))
        self.metrics.schedules.store(*key, raw["spec"]["network"], values)
        self._tasks.start_or_wake(key, lambda: self._worker(key), fingerprint=raw["metadata"].get("generation", 0))

    def schedule_gone(self, raw: Raw) -> None:
        """Handle the deletion of a CCFBackupSchedule."""
        key = ObjectKey.of(raw)
        self.metrics.schedules.forget(*key)
        self._tasks.wake(key.namespace, key.name)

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
        raw = await self.gateway.find(labels.SCHEDULE_KIND, namespace, name)
        if raw is None or raw["metadata"]["uid"] != uid or is_deleting(raw):
            self.metrics.schedules.forget(namespace, name, uid)  # A restarted watch may have missed the deletion.
            return None
        network = await self.gateway.get_network(namespace, raw["spec"]["network"])
        view = await self._observe(raw, network)
        plan = decide_schedule(view)
        if plan.make is not None:
            backup = scheduled_backup(namespace, name, view.spec, plan.make)
            try:
                await self.gateway.create(with_object_metadata(backup, _readable_spec(network)))
            except KubeError as error:
                reason = reason_of(error)
                if isinstance(error, Unavailable) and reason is not ObstacleReason.WEBHOOK_FAILED:
                    raise
                why = explain_refusal(f"{labels.BACKUP_KIND} {plan.make}", namespace, reason, error.message, view.now)
                plan = record_refusal(view, plan, why)
        if (problem := await self._delete_all(namespace, plan.delete)) is not None:
            plan = record_failed_deletion(view, plan, problem)
        health = schedule_health(
            view.status, plan.status, plan.problems, view.now, awaits_opening=_awaits_opening(network)
        )
        status = plan.status.with_health(health, view.status, raw["metadata"].get("generation"))
        if status != view.status:
            try:
                await self.gateway.write_status(labels.SCHEDULE_KIND, raw, to_wire(status))
            except Conflict, NotFound:  # The schedule changed or was deleted during the reconcile.
                return SHORTEST_WAIT
        if problem is not None and problem.reason == ScheduleReason.RETENTION_REFUSED:
            await self.gateway.publish_event(raw, reason=problem.reason, note=problem.message, warning=True, key="")
        next_at = plan.status.next_at
        until = (next_at - self.clock()).total_seconds() if next_at is not None else LONGEST_WAIT
        expects_network = network is None and status.condition(HealthCondition.RECONCILING) is not None
        return min(NETWORK_WAIT if expects_network else LONGEST_WAIT, max(SHORTEST_WAIT, until))

    async def _observe(self, raw: Raw, network: Raw | None) -> ScheduleView:
        namespace, name, _ = ObjectKey.of(raw)
        spec, status = _parse(raw)
        return ScheduleView(
            name=name,
            created_at=self._created_at(raw),
            spec=spec,
            status=status,
            backups=tuple(
                backup_record(one)
                for one in await self.gateway.list_all(labels.BACKUP_KIND, namespace)
                if (one["spec"].get("schedule") or {}).get("name") == name
            ),
            now=self.clock(),
            network_exists=network is not None,
            is_standby=_is_standby(network),
        )

    def _created_at(self, raw: Raw) -> datetime:
        return moment(raw["metadata"].get("creationTimestamp")) or self.clock()

    async def _delete_all(self, namespace: str, backups: Iterable[BackupRecord]) -> Problem | None:
        """Delete the backups until one cannot be deleted, and return that problem.

        Backups with a VolumeSnapshot come last. The operator may lack permission to delete VolumeSnapshots, and that
        must not prevent the deletion of the other backups.
        """
        for one in sorted(backups, key=lambda one: (one.status.snapshot_source is not None, one.time)):
            try:
                await self._delete(namespace, one)
            except KubeError as error:
                if isinstance(error, Forbidden) and one.status.snapshot_source is not None:
                    return Problem(ScheduleReason.RETENTION_REFUSED, _MAY_NOT_PRUNE, one.name)
                why = f"The operator could not delete the expired CCFBackup {one.name}: {error}"
                return Problem(ScheduleReason.RETENTION_FAILED, why, one.name)
        return None

    async def _delete(self, namespace: str, backup: BackupRecord) -> None:
        """Delete an expired CCFBackup and its VolumeSnapshot, if it has one.

        The VolumeSnapshot is deleted first, because the operator can find it only through the CCFBackup.
        """
        if backup.status.snapshot_source is not None:
            found = await self.gateway.get_volume_snapshot(namespace, backup.name)
            snapshot = volume_snapshot_view(found) if found is not None else None
            # A VolumeSnapshot with the same name may belong to another backup, or to an administrator.
            if snapshot is not None and snapshot.backup_uid == backup.uid:
                await self.gateway.delete(labels.VOLUME_SNAPSHOT_KIND, namespace, snapshot.name, snapshot.uid)
        await self.gateway.delete(labels.BACKUP_KIND, namespace, backup.name, backup.uid)


def _readable_spec(network: Raw | None) -> CCFNetworkSpec | None:
    try:
        return spec_of(network) if network is not None else None
    except Unreadable:  # The schedule must still run, and report that its backups are overdue.
        return None


def _is_standby(network: Raw | None) -> bool:
    try:
        if network is None or (status := status_of(network)).is_unclaimed:
            return False
        return status.is_standby or status.promotion is not None
    except Unreadable:
        return False


def _awaits_opening(network: Raw | None) -> bool:
    try:
        return network is not None and is_network_new(status_of(network))
    except Unreadable:  # The schedule must still report that its backups are overdue.
        return False


def _parse(raw: Raw) -> tuple[CCFBackupScheduleSpec, CCFBackupScheduleStatus]:
    status = CCFBackupScheduleStatus.model_validate(raw.get("status") or {})
    return CCFBackupScheduleSpec.model_validate(raw["spec"]), status
