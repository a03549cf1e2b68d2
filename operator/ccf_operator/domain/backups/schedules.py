"""When a schedule has its next backup made, and which records of earlier ones go."""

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
"""How many of the backups that have failed stay to be looked at."""


@dataclass(frozen=True)
class BackupRecord:
    """A CCFBackup of the schedule."""

    name: str
    uid: str
    created_at: datetime
    status: CCFBackupStatus


@dataclass(frozen=True)
class ScheduleView:
    """A schedule, and all backups that are of it."""

    name: str
    created_at: datetime
    spec: CCFBackupScheduleSpec
    status: CCFBackupScheduleStatus
    backups: tuple[BackupRecord, ...]
    now: datetime


@dataclass(frozen=True)
class SchedulePlan:
    """The backup to make, if one is due, and only then the status to write; and records that go, each after its
    VolumeSnapshot if it has one."""

    status: CCFBackupScheduleStatus
    make: str | None = None
    delete: tuple[BackupRecord, ...] = ()


def last_due(schedule: str, since: datetime, now: datetime) -> datetime | None:
    """The last time after `since`, and not after `now`, that a schedule names. Raises ValueError if it is none.

    Of several that were missed only this one is made up for.
    """
    found = next(_times(schedule, now + timedelta(seconds=1), reverse=True), None)
    return found if found is not None and found > since else None


def next_due(schedule: str, now: datetime) -> datetime | None:
    """The first time after `now` that a schedule names, if any. Raises ValueError if it is none."""
    return next(_times(schedule, now), None)


def _times(schedule: str, moment: datetime, *, reverse: bool = False) -> CronSim:
    try:
        return CronSim(schedule, moment.astimezone(UTC), reverse=reverse)
    except CronSimError as error:
        raise ValueError(f"{schedule!r} is no schedule: {error}") from error


def backup_name(schedule: str, due: datetime) -> str:
    """The name of the backup that is made for a time: whoever makes it twice finds it there."""
    return f"{schedule}-{due:%Y%m%d-%H%M}"


def decide_schedule(view: ScheduleView) -> SchedulePlan:
    """What is due now. Idempotent: the same view gives the same plan."""
    status = view.status.model_copy(deep=True)
    status.verified = _newest_verified(view.backups)
    delete = tuple(_outdated(view))
    status.next_at = None
    if view.spec.suspend:
        _set(status, view.now, "False", "Suspended", "spec.suspend is set")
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
        _set(status, view.now, "False", "Waiting", f"{unfinished} is not finished: a backup of {due:%H:%M} follows it")
        return SchedulePlan(status, delete=delete)
    _set(status, view.now, "True", "Scheduled", "")
    if due is None:
        return SchedulePlan(status, delete=delete)
    status.last_scheduled_at = due
    there = name in {one.name for one in view.backups}
    return SchedulePlan(status, make=None if there else name, delete=delete)


def record_refusal(view: ScheduleView, plan: SchedulePlan, why: str) -> CCFBackupScheduleStatus:
    """The status where the API server has refused the backup that is due: it stays so."""
    status = plan.status.model_copy(update={"last_scheduled_at": view.status.last_scheduled_at})
    _set(status, view.now, "False", "Refused", f"the backup that is due could not be created: {why}")
    return status


def _newest_verified(backups: tuple[BackupRecord, ...]) -> VerifiedBackup | None:
    found = [verified for one in backups if (verified := verified_backup(one.name, one.status)) is not None]
    return max(found, key=lambda one: one.completed_at, default=None)


def verified_backup(name: str, status: CCFBackupStatus) -> VerifiedBackup | None:
    """What a backup holds, if it was read back and is whole."""
    verified = status.condition(BackupCondition.VERIFIED)
    if verified is None or verified.status != "True" or status.tx_id is None or status.completed_at is None:
        return None
    return VerifiedBackup(
        name=name, tx_id=status.tx_id, completed_at=status.completed_at, first_service_key=status.first_service_key
    )


def _expired_volume_snapshots(view: ScheduleView) -> set[str]:
    """Names of the backups whose VolumeSnapshots the retention ends; in a store, the pod that copies sees to that.

    Only a good one takes the place of older ones, and never of those of another network that had the name before.
    """
    good = {BackupReason.WHOLE, *([BackupReason.NOT_READ] if view.spec.verify is Verification.NONE else [])}
    retention = Retention(view.spec.retention.keep_last, view.spec.retention.keep_daily)
    by_network: dict[str, list[BackupRecord]] = {}
    for one in view.backups:
        if one.status.snapshot_source is not None and one.status.completed_at is not None:
            by_network.setdefault(one.status.snapshot_source.network_uid, []).append(one)
    expired: set[str] = set()
    for backups in by_network.values():
        made = [(it.name, it.created_at, reason_of(it.status, BackupCondition.VERIFIED)) for it in backups]
        if counted := {name: at for name, at, verdict in made if verdict in good}:
            may_be_good = {name: at for name, at, verdict in made if verdict != BackupReason.DAMAGED}
            newest, kept = max(counted.values()), retention.kept(counted) | retention.kept(may_be_good)
            expired |= {name for name, at, _ in made if at < newest} - kept
    return expired


def _outdated(view: ScheduleView) -> list[BackupRecord]:
    """Records of copies that are gone or are to go, and of failures but for the last."""
    backups = view.backups
    gone = {name for one in backups for name in one.status.removed} | _expired_volume_snapshots(view)
    failed = [one for one in backups if is_finished(one.status) and one.status.completed_at is None]
    old = sorted(failed, key=lambda one: one.created_at, reverse=True)[FAILED_KEPT:]
    return [one for one in backups if one.name in gone or one in old]


def _set(status: CCFBackupScheduleStatus, now: datetime, value: str, reason: str, message: str) -> None:
    since = transition_time(status.condition(ScheduleCondition.SCHEDULED), value, now)
    status.conditions = [
        Condition(
            type=ScheduleCondition.SCHEDULED, status=value, reason=reason, message=message, last_transition_time=since
        )
    ]
