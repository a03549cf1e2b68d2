"""Defines the metrics of a CCFBackupSchedule.

They depend only on the schedule's own object. They therefore exist before its first reconcile, and the deadline still
passes if every reconcile fails.
"""

from contextlib import suppress
from datetime import datetime

from ccf_operator.api.backup_schedule import (
    CCFBackupScheduleSpec,
    CCFBackupScheduleStatus,
    ScheduleCondition,
    ScheduleReason,
)
from ccf_operator.domain.backups.schedule_health import overdue_at
from ccf_operator.domain.backups.timetable import InvalidTimetable, parse_timetable

SUSPENDED = "ccf_backup_schedule_suspended"
FAILING = "ccf_backup_schedule_failing"
LAST_SUCCESS = "ccf_backup_schedule_last_success_timestamp_seconds"
LAST_FAILURE = "ccf_backup_schedule_last_failure_timestamp_seconds"
DEADLINE = "ccf_backup_schedule_deadline_timestamp_seconds"

SCHEDULE_METRICS = {
    SUSPENDED: "Whether the schedule is suspended (1) or not (0)",
    FAILING: "Whether the schedule's Failing condition is True (1) or not (0)",
    LAST_SUCCESS: "Unix time at which the schedule's last successful backup was completed, or 0 if there is none",
    LAST_FAILURE: "Unix time of the schedule's last failure, or 0 if there is none",
    DEADLINE: "Unix time after which the schedule is overdue unless another backup succeeds. Absent if the schedule is "
    "suspended or invalid, or its network is a standby",
}
"""The help text of each metric."""


def measure_schedule(
    spec: CCFBackupScheduleSpec, status: CCFBackupScheduleStatus, created_at: datetime
) -> dict[str, float]:
    """Return the value of each metric."""
    failing, success, failure = status.condition(ScheduleCondition.FAILING), status.last_success, status.last_failure
    values = {
        SUSPENDED: float(spec.suspend),
        FAILING: float(failing is not None and failing.status == "True"),
        LAST_SUCCESS: success.completed_at.timestamp() if success is not None else 0.0,
        LAST_FAILURE: failure.at.timestamp() if failure is not None else 0.0,
    }
    scheduled = status.condition(ScheduleCondition.SCHEDULED)
    if scheduled is not None and scheduled.reason == ScheduleReason.STANDBY:
        return values
    with suppress(InvalidTimetable):
        deadline = overdue_at(parse_timetable(spec.schedule, spec.time_zone, created_at), success, created_at)
        if deadline is not None and not spec.suspend:
            values[DEADLINE] = deadline.timestamp()
    return values


def measure_unreadable_schedule(*, suspended: bool) -> dict[str, float]:
    """Return the values for a schedule whose spec or status the operator cannot parse. It creates no backups."""
    return {SUSPENDED: float(suspended), FAILING: 1.0}
