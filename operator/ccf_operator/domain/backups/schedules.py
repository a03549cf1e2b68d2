"""Decides when a CCFBackupSchedule creates its next backup, and which of its old CCFBackups to delete."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from cronsim import CronSim, CronSimError

from ccf_operator.api.backup import BackupCondition, BackupReason, CCFBackupStatus, Verification
from ccf_operator.api.backup_schedule import (
    CCFBackupScheduleSpec,
    CCFBackupScheduleStatus,
    ScheduleCondition,
    VerifiedBackup,
)
from ccf_operator.api.status import Condition, transition_time
from ccf_operator.contract.backup_order import Retention
from ccf_operator.domain.backups.conditions import is_finished, reason_of

FAILED_KEPT = 3
"""The number of failed CCFBackups that are kept for troubleshooting."""


@dataclass(frozen=True)
class BackupRecord:
    """A CCFBackup of the schedule."""

    name: str
    uid: str
    created_at: datetime
    status: CCFBackupStatus


@dataclass(frozen=True)
class ScheduleView:
    """The observed state of a schedule and all of its backups."""

    name: str
    created_at: datetime
    spec: CCFBackupScheduleSpec
    status: CCFBackupScheduleStatus
    backups: tuple[BackupRecord, ...]
    now: datetime


@dataclass(frozen=True)
class SchedulePlan:
    """The steps for a schedule: create the backup `make` if one is due, and only then write the status.

    Each CCFBackup in `delete` is deleted after its VolumeSnapshot, if it has one.
    """

    status: CCFBackupScheduleStatus
    make: str | None = None
    delete: tuple[BackupRecord, ...] = ()


def last_due(schedule: str, since: datetime, now: datetime) -> datetime | None:
    """Return the latest scheduled time after `since` and up to `now`. Raises ValueError if the schedule is invalid.

    Return None if no scheduled time lies in that range. If several times were missed, only the latest gets a catch-up
    backup.
    """
    found = next(_times(schedule, now + timedelta(seconds=1), reverse=True), None)
    return found if found is not None and found > since else None


def next_due(schedule: str, now: datetime) -> datetime | None:
    """Return the first scheduled time after `now`, if any. Raises ValueError if the schedule is invalid."""
    return next(_times(schedule, now), None)


def _times(schedule: str, moment: datetime, *, reverse: bool = False) -> CronSim:
    try:
        return CronSim(schedule, moment.astimezone(UTC), reverse=reverse)
    except CronSimError as error:
        raise ValueError(f"spec.schedule {schedule!r} is not a valid cron expression: {error}") from error


def backup_name(schedule: str, due: datetime) -> str:
    """Return the name of the backup for a scheduled time.

    The name is deterministic, so a retry creates no duplicate.
    """
    return f"{schedule}-{due:%Y%m%d-%H%M}"


def decide_schedule(view: ScheduleView) -> SchedulePlan:
    """Return the next step for a schedule. The same view always gives the same plan."""
    status = view.status.model_copy(deep=True)
    status.verified = _newest_verified(view.backups)
    delete = tuple(_outdated(view))
    status.next_at = None
    if view.spec.suspend:
        _set(status, view.now, "False", "Suspended", "The schedule creates no backups because spec.suspend is true.")
        return SchedulePlan(status, delete=delete)
    try:
        due = last_due(view.spec.schedule, status.last_scheduled_at or view.created_at, view.now)
        status.next_at = next_due(view.spec.schedule, view.now)
    except ValueError as error:
        _set(status, view.now, "False", "InvalidSchedule", str(error))
        return SchedulePlan(status, delete=delete)
    name = backup_name(view.name, due) if due is not None else None
    unfinished = next((one.name for one in view.backups if one.name != name and not is_finished(one.status)), None)
    if due is not None and unfinished is not None:
        message = f"Backup {unfinished} is not finished. The backup that was due at {due:%H:%M} UTC starts after it."
        _set(status, view.now, "False", "Waiting", message)
        return SchedulePlan(status, delete=delete)
    _set(status, view.now, "True", "Scheduled", "")
    if due is None:
        return SchedulePlan(status, delete=delete)
    status.last_scheduled_at = due
    exists = name in {one.name for one in view.backups}
    return SchedulePlan(status, make=None if exists else name, delete=delete)


def record_refusal(view: ScheduleView, plan: SchedulePlan, why: str) -> CCFBackupScheduleStatus:
    """Return the status after the API server rejects a scheduled backup. That backup remains due."""
    status = plan.status.model_copy(update={"last_scheduled_at": view.status.last_scheduled_at})
    _set(status, view.now, "False", "Refused", f"The operator could not create the scheduled CCFBackup: {why}")
    return status


def _newest_verified(backups: tuple[BackupRecord, ...]) -> VerifiedBackup | None:
    found = [verified for one in backups if (verified := verified_backup(one.name, one.status)) is not None]
    return max(found, key=lambda one: one.completed_at, default=None)


def verified_backup(name: str, status: CCFBackupStatus) -> VerifiedBackup | None:
    """Return a summary of the backup if its last verification succeeded, or None."""
    verified = status.condition(BackupCondition.VERIFIED)
    if verified is None or verified.status != "True" or status.tx_id is None or status.completed_at is None:
        return None
    return VerifiedBackup(
        name=name, tx_id=status.tx_id, completed_at=status.completed_at, first_service_key=status.first_service_key
    )


def _expired_volume_snapshots(view: ScheduleView) -> set[str]:
    """Return the names of the expired VolumeSnapshot backups. For other destinations, the copier applies retention.

    A backup expires only if a newer usable backup of the same network exists. The backups of a new network never expire
    those of an earlier network with the same name.
    """
    good = {BackupReason.WHOLE, *([BackupReason.NOT_READ] if view.spec.verify is Verification.NONE else [])}
    retention = Retention(view.spec.retention.keep_last, view.spec.retention.keep_daily)
    by_network: dict[str, list[BackupRecord]] = {}
    for one in view.backups:
        if one.status.snapshot_source is not None and one.status.completed_at is not None:
            by_network.setdefault(one.status.snapshot_source.network_uid, []).append(one)
    expired: set[str] = set()
    for backups in by_network.values():
        results = [(it.name, it.created_at, reason_of(it.status, BackupCondition.VERIFIED)) for it in backups]
        if counted := {name: at for name, at, verdict in results if verdict in good}:
            not_damaged = {name: at for name, at, verdict in results if verdict != BackupReason.DAMAGED}
            newest, kept = max(counted.values()), retention.kept(counted) | retention.kept(not_damaged)
            expired |= {name for name, at, _ in results if at < newest} - kept
    return expired


def _outdated(view: ScheduleView) -> list[BackupRecord]:
    """Return the CCFBackups to delete: those that expired, and all failed ones except the most recent few."""
    backups = view.backups
    expired = {name for one in backups for name in one.status.removed} | _expired_volume_snapshots(view)
    failed = [one for one in backups if is_finished(one.status) and one.status.completed_at is None]
    old = sorted(failed, key=lambda one: one.created_at, reverse=True)[FAILED_KEPT:]
    return [one for one in backups if one.name in expired or one in old]


def _set(status: CCFBackupScheduleStatus, now: datetime, value: str, reason: str, message: str) -> None:
    since = transition_time(status.condition(ScheduleCondition.SCHEDULED), value, now)
    status.conditions = [
        Condition(
            type=ScheduleCondition.SCHEDULED, status=value, reason=reason, message=message, last_transition_time=since
        )
    ]
