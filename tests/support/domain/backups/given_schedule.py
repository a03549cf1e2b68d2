"""Builds schedules and their backups for tests."""

from datetime import UTC, datetime, timedelta

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec, CCFBackupScheduleStatus
from ccf_operator.domain.backups.conditions import FAILURES, record_failure, set_complete, set_verified
from ccf_operator.domain.backups.records import BackupRecord
from ccf_operator.domain.backups.schedules import ScheduleView

NOON = datetime(2026, 3, 1, 12, tzinfo=UTC)  # a Sunday
COPY = {"network": "bank", "destination": {"persistentVolumeClaim": {"claimName": "kept"}}}


def hour(number):
    return NOON + timedelta(hours=number - 12)


def name_at(number):
    return f"hourly-{hour(number):%Y%m%d-%H%M}"


def pending(at, verify="Full", **status):
    """Return the backup that is scheduled for the hour `at`, or a manual backup if `at` is a name."""
    manual = isinstance(at, str)
    schedule = None if manual else {"name": "hourly", "keepLast": 2}
    spec = CCFBackupSpec.model_validate({**COPY, "verify": verify, "schedule": schedule})
    name = at if manual else name_at(at)
    return BackupRecord.of(name, name, spec, CCFBackupStatus(**status))


def backup(at, tx_id="2.10", verdict="Whole", completed=None, **fields):
    """Return a complete backup. `verdict` is the reason of its Verified condition."""
    one = pending(at, tx_id=tx_id, **fields)
    completed = completed or one.scheduled_at or NOON
    set_complete(one.status, "", completed)
    if verdict != "NotRead":
        set_verified(one.status, None if verdict == "Whole" else "A chunk is corrupted.", completed)
    return one


def failed(at, failure=None, attempts=FAILURES):
    one = pending(at)
    for attempt in range(1, attempts + 1):
        record_failure(one.status, "The storage reported an error.", hour(at) + timedelta(minutes=attempt), failure)
    return one


def view(*backups, now=NOON, last=None, status=None, network_exists=True, **spec):
    """Return the view of the schedule `hourly`, which was created at 11:30."""
    wanted = {**COPY, "schedule": "0 * * * *", "retention": {"keepLast": 2}, **spec}
    return ScheduleView(
        name="hourly",
        created_at=hour(11.5),
        spec=CCFBackupScheduleSpec.model_validate(wanted),
        status=status or CCFBackupScheduleStatus(last_scheduled_at=last),
        backups=backups,
        now=now,
        network_exists=network_exists,
    )


def state(plan, kind):
    found = plan.status.condition(kind)
    return found.status, found.reason
