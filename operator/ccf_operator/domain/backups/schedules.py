"""Decides when a CCFBackupSchedule creates its next backup, and what its status reports."""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.backup import BackupCondition, BackupReason
from ccf_operator.api.backup_schedule import (
    CCFBackupScheduleSpec,
    CCFBackupScheduleStatus,
    ScheduleCondition,
    ScheduleFailure,
    ScheduleReason,
    SuccessfulBackup,
    VerifiedBackup,
)
from ccf_operator.api.status import Condition, transition_time
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain.backups.conditions import awaits_adoption, is_finished, reason_of
from ccf_operator.domain.backups.expiry import outdated
from ccf_operator.domain.backups.records import BackupRecord, newest
from ccf_operator.domain.backups.schedule_health import Problem, backup_problems, last_success, overdue_at
from ccf_operator.domain.backups.timetable import InvalidTimetable, Timetable, cron_job_difference, parse_timetable
from ccf_operator.domain.clock.future_times import without_future_times
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.backup_names import backup_name
from ccf_operator.model.clock_skew import is_in_future

_TIME = "%Y-%m-%d %H:%M UTC"
_CLOCK_TOLERANCE = timedelta(hours=1)
"""How far a scheduled time can lie in the future before it shows that a clock is or was wrong."""


@dataclass(frozen=True)
class ScheduleView:
    """The observed state of a schedule and all of its backups."""

    name: str
    created_at: datetime
    spec: CCFBackupScheduleSpec
    status: CCFBackupScheduleStatus
    backups: tuple[BackupRecord, ...]
    now: datetime
    network_exists: bool = True
    is_standby: bool = False


@dataclass(frozen=True)
class SchedulePlan:
    """The steps for a schedule: create the backup `make` if one is due, delete backups, and then write the status.

    Each CCFBackup in `delete` is deleted after its VolumeSnapshot, if it has one. `problems` are those that the status
    reports.
    """

    status: CCFBackupScheduleStatus
    make: str | None = None
    delete: tuple[BackupRecord, ...] = ()
    problems: tuple[Problem, ...] = ()


def decide_schedule(view: ScheduleView) -> SchedulePlan:
    """Return the next step for a schedule. The same view always gives the same plan."""
    status = without_future_times(view.status, view.now).model_copy(deep=True)
    # A recreated CCFBackup without a copy is neither an unfinished backup nor a failure of this schedule.
    gone = [one for one in view.backups if reason_of(one.status, BackupCondition.COMPLETE) == BackupReason.GONE]
    view = replace(view, backups=tuple(one for one in view.backups if not awaits_adoption(one.status)))
    # A backup from the future would pass for the latest, and make newer VolumeSnapshots expire.
    delete = outdated(view.spec, [one for one in view.backups if not _is_misdated(one.scheduled_at, view.now)])
    deleted = {one.name for one in delete}
    remaining = [one for one in view.backups if one.name not in deleted]
    status.verified = _newest_verified(remaining)
    status.last_success = _last_past_success(view, [*remaining, *gone])
    status.next_at = None
    problems = [*_clock_problems(view), *backup_problems(remaining, view.now)]
    if not view.network_exists and all(one.reason != BackupReason.NO_NETWORK for one in problems):
        missing = f"CCFNetwork {view.spec.network} does not exist in this namespace."
        problems.insert(0, Problem(BackupReason.NO_NETWORK, missing))
    make = deadline = None
    if view.spec.suspend:
        message = "The schedule creates no backups because spec.suspend is true."
        _set(status, view, ScheduleCondition.SCHEDULED, "False", ScheduleReason.SUSPENDED, message)
    elif view.is_standby:
        message = "The schedule creates no backups until this site serves the network."
        _set(status, view, ScheduleCondition.SCHEDULED, "False", ScheduleReason.STANDBY, message)
        problems = []
    else:
        try:
            timetable = parse_timetable(view.spec.schedule, view.spec.time_zone, view.now)
        except InvalidTimetable as error:
            _set(status, view, ScheduleCondition.SCHEDULED, "False", error.reason, str(error))
            problems.insert(0, Problem(error.reason, str(error)))
        else:
            make = _advance(status, view, timetable)
            deadline = overdue_at(timetable, status.last_success, view.created_at)
    _report_deadline(status, view, deadline)
    return _with_problems(view, SchedulePlan(status, make, delete), *problems)


def record_refusal(view: ScheduleView, plan: SchedulePlan, why: str) -> SchedulePlan:
    """Return the plan after the API server rejects its backup. That backup remains due."""
    status = plan.status.model_copy(update={"last_scheduled_at": view.status.last_scheduled_at})
    message = f"The operator could not create the scheduled CCFBackup: {why}"
    _set(status, view, ScheduleCondition.SCHEDULED, "False", ScheduleReason.REFUSED, message)
    refused = Problem(ScheduleReason.REFUSED, message, plan.make)
    return _with_problems(view, replace(plan, status=status), refused, *plan.problems)


def record_failed_deletion(view: ScheduleView, plan: SchedulePlan, problem: Problem) -> SchedulePlan:
    """Return the plan after the operator could not delete an expired backup."""
    return _with_problems(view, plan, *plan.problems, problem)


def _advance(status: CCFBackupScheduleStatus, view: ScheduleView, timetable: Timetable) -> str | None:
    """Record the scheduled times in `status`, and return the name of the backup to create now, if any.

    If several times were missed, only the latest gets a catch-up backup.
    """
    if status.last_scheduled_at is None and is_in_future(view.created_at, view.now):
        status.last_scheduled_at = view.now
    since = status.last_scheduled_at or view.created_at
    due = timetable.last_due(since, view.now)
    status.next_at = timetable.next_due(due or since)
    name = backup_name(view.name, due) if due is not None else None
    unfinished = next((one.name for one in view.backups if one.name != name and not is_finished(one.status)), None)
    if due is not None and unfinished is not None:
        message = f"Backup {unfinished} is not finished. The backup that was due at {due:%H:%M} UTC starts after it."
        _set(status, view, ScheduleCondition.SCHEDULED, "False", ScheduleReason.WAITING, message)
        return None
    note = cron_job_difference(timetable, view.now)
    _set(status, view, ScheduleCondition.SCHEDULED, "True", ScheduleReason.SCHEDULED, note)
    status.last_scheduled_at = due or status.last_scheduled_at
    return None if any(one.name == name for one in view.backups) else name


def _is_misdated(time: datetime | None, now: datetime) -> bool:
    return is_in_future(time, now, _CLOCK_TOLERANCE)


def _last_past_success(view: ScheduleView, backups: list[BackupRecord]) -> SuccessfulBackup | None:
    """Return the last success. One from the future would keep the schedule from becoming overdue."""
    recorded = view.status.last_success
    if recorded is not None and _is_misdated(recorded.scheduled_at, view.now):
        recorded = None
    return last_success(recorded, [one for one in backups if not _is_misdated(one.time, view.now)])


def _clock_problems(view: ScheduleView) -> list[Problem]:
    """Report a scheduled time in the future. Its backup would take the place of the one that is due then."""
    success = view.status.last_success
    recorded = (view.status.last_scheduled_at, success.scheduled_at if success is not None else None)
    latest = max(filter(None, (*recorded, *(one.scheduled_at for one in view.backups))), default=view.now)
    if not _is_misdated(latest, view.now):
        return []
    message = (
        f"Backups may be missing, because one was already created for {latest:{_TIME}}, which is in the future. Check "
        "the clock of the operator's Kubernetes node. If it is correct now, delete the CCFBackups with a future time "
        "in their names."
    )
    return [Problem(Failure.CLOCK_SKEW, message)]


def _newest_verified(backups: list[BackupRecord]) -> VerifiedBackup | None:
    found = newest(one for one in backups if one.is_verified)
    if found is None or (status := found.status).tx_id is None or status.completed_at is None:
        return None
    return VerifiedBackup(
        name=found.name,
        tx_id=status.tx_id,
        completed_at=status.completed_at,
        first_service_key=status.first_service_key,
    )


def _report_deadline(status: CCFBackupScheduleStatus, view: ScheduleView, deadline: datetime | None) -> None:
    if deadline is None:
        _set(status, view, ScheduleCondition.OVERDUE, "False", ScheduleReason.NOT_SCHEDULED)
    elif view.now <= deadline:
        _set(status, view, ScheduleCondition.OVERDUE, "False", ScheduleReason.ON_TIME)
    else:
        success = status.last_success
        last = f"The last successful backup is {success.name}." if success else "No backup has succeeded yet."
        message = f"A backup should have succeeded by {deadline:{_TIME}}. {last}"
        _set(status, view, ScheduleCondition.OVERDUE, "True", ScheduleReason.BACKUP_MISSING, message)


def _with_problems(view: ScheduleView, plan: SchedulePlan, *problems: Problem) -> SchedulePlan:
    """Return the plan with a status that reports these problems. The first one becomes the last failure."""
    status = plan.status.model_copy(deep=True)
    if problems:
        message = join_sentences(*(one.message for one in problems))
        _set(status, view, ScheduleCondition.FAILING, "True", problems[0].reason, message)
        status.last_failure = _as_failure(view, problems[0])
    else:
        _set(status, view, ScheduleCondition.FAILING, "False", ScheduleReason.NO_FAILURE)
    return replace(plan, status=status, problems=problems)


def _as_failure(view: ScheduleView, problem: Problem) -> ScheduleFailure:
    """Return the failure to record. A problem without a time of its own gets the time when it was first reported."""
    before, failing = view.status.last_failure, view.status.condition(ScheduleCondition.FAILING)
    first_reported = view.now
    if before is not None and (before.reason, before.backup) == (problem.reason, problem.backup):
        first_reported = before.at if failing is not None and failing.status == "True" else view.now
    return ScheduleFailure(
        reason=problem.reason, backup=problem.backup, message=problem.message, at=problem.at or first_reported
    )


def _set(
    status: CCFBackupScheduleStatus,
    view: ScheduleView,
    kind: ScheduleCondition,
    value: str,
    reason: str,
    message: str = "",
) -> None:
    since = transition_time(view.status.condition(kind), value, view.now)
    condition = Condition(type=kind, status=value, reason=reason, message=message, last_transition_time=since)
    conditions = (condition if one is kind else status.condition(one) for one in ScheduleCondition)
    status.conditions = [one for one in conditions if one is not None]
