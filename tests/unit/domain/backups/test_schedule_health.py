"""The failures that a schedule reports, and when it is overdue."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ccf_operator.api.backup import BackupReason, VerificationStatus
from ccf_operator.contract.backup_report import Failure
from ccf_operator.domain.backups.conditions import set_incomplete
from ccf_operator.domain.backups.schedule_metrics import DEADLINE, FAILING, LAST_SUCCESS, SUSPENDED, measure_schedule
from ccf_operator.domain.backups.schedules import decide_schedule
from support.domain.backups.given_schedule import NOON, backup, failed, hour, name_at, pending, state, view

MINUTE = timedelta(minutes=1)
UNREADABLE = VerificationStatus(failures=1, problem="NoBucket: The bucket does not exist.", ended_at=hour(11.5))


def having(reason, one, since=None):
    set_incomplete(one.status, reason, "This is the condition's message.", since or one.scheduled_at)
    return one


def measured(seen):
    return measure_schedule(seen.spec, decide_schedule(seen).status, seen.created_at)


@pytest.mark.parametrize(
    ("backups", "reason", "which", "at"),
    [
        ([backup(10), failed(11, Failure.ACCESS_DENIED)], "AccessDenied", 11, hour(11) + 6 * MINUTE),
        ([failed(10), having(BackupReason.COPYING, pending(11))], "Failed", 10, hour(10) + 6 * MINUTE),
        ([failed(11, Failure.STORE_FULL, attempts=2)], "StoreFull", 11, hour(11) + 2 * MINUTE),
        ([having(BackupReason.COPYING, failed(11, Failure.STORE_FULL, 1))], "StoreFull", 11, hour(11) + MINUTE),
        ([having(BackupReason.WAITING, pending(11))], "Waiting", 11, hour(11) + 10 * MINUTE),
        ([having(BackupReason.NO_NODE, pending(11))], "NoNode", 11, hour(11) + 10 * MINUTE),
        ([having(BackupReason.VOLUMES_NOT_SHARED, pending(11))], "VolumesNotShared", 11, NOON),
        ([having(BackupReason.FAILED, failed(11, Failure.STORE_FULL, 1))], "Failed", 11, NOON),
        ([backup(10), having(BackupReason.ENDS_EARLY, backup(11))], "EndsEarly", 11, hour(11)),
        ([backup(10, verdict="Damaged"), backup(11)], "Damaged", 10, hour(10)),
        ([backup(10, verification=UNREADABLE), backup(11)], "VerificationFailed", 10, hour(11.5)),
        ([backup(11, retention_problem="The storage denied access.")], "RetentionFailed", 11, hour(11)),
    ],
)
def test_a_failure_has_a_cause_a_backup_and_a_time(backups, reason, which, at):
    plan = decide_schedule(view(*backups))
    failure = plan.status.last_failure
    assert state(plan, "Failing") == ("True", reason)
    assert (failure.reason, failure.backup, failure.at) == (reason, name_at(which), at)
    assert measured(view(*backups))[FAILING] == 1
    assert decide_schedule(view(*backups, status=plan.status, now=NOON + MINUTE)).status == plan.status


@pytest.mark.parametrize(
    "backups",
    [
        pytest.param([], id="no backup yet"),
        pytest.param([failed(10), backup(11)], id="success after a failure"),
        pytest.param([failed(10), backup(11, verdict="NotRead", verify="None")], id="success without verification"),
        pytest.param([having(BackupReason.COPYING, pending(9))], id="long copy"),
        pytest.param([having(BackupReason.WAITING, pending(9), NOON - 9 * MINUTE)], id="short wait of a late backup"),
        pytest.param([having(BackupReason.ENDS_EARLY, backup(10)), backup(11)], id="success after an early end"),
        pytest.param([backup(10, retention_problem="Denied."), backup(11)], id="retention works again"),
        pytest.param([backup(10, verdict="Damaged"), backup(11, removed=[name_at(10)])], id="damaged one has expired"),
    ],
)
def test_schedule_without_a_current_problem_is_not_failing(backups):
    assert state(decide_schedule(view(*backups)), "Failing") == ("False", "NoFailure")
    assert measured(view(*backups))[FAILING] == 0


def test_backup_that_ends_early_is_not_the_last_success():
    plan = decide_schedule(view(backup(10), having(BackupReason.ENDS_EARLY, backup(11))))
    assert plan.status.last_success.name == name_at(10)


def test_the_last_failure_remains_after_a_success():
    before = decide_schedule(view(failed(11))).status
    plan = decide_schedule(view(failed(11), backup(12), status=before))
    assert state(plan, "Failing") == ("False", "NoFailure")
    assert plan.status.last_failure == before.last_failure is not None


def test_recurring_problem_gets_a_new_timestamp():
    status = None
    for now, exists in ((12, False), (12.2, True), (12.4, False), (12.6, False)):
        status = decide_schedule(view(now=hour(now), status=status, network_exists=exists)).status
    assert (status.last_failure.reason, status.last_failure.at) == ("NoNetwork", hour(12.4))


def test_the_conditions_describe_every_problem(wording):
    backups = (
        backup(7, verification=UNREADABLE),
        backup(8, verdict="Damaged"),
        backup(9, retention_problem="The retention policy could not delete old backups: access denied"),
        failed(10),
        failed(11, attempts=1),
    )
    conditions = decide_schedule(view(*backups, network_exists=False)).status.conditions
    assert "\n".join(f"{one.type}={one.status} {one.reason}: {one.message}" for one in conditions) == wording


@pytest.mark.parametrize(
    ("schedule", "backups", "deadline"),
    [
        pytest.param("@hourly", [], 12.5, id="from the creation"),
        pytest.param("@hourly", [failed(12), failed(13)], 12.5, id="never succeeded"),
        pytest.param("@hourly", [backup(12, completed=hour(90))], 13.5, id="from the scheduled time"),
        pytest.param("@hourly", [backup(8)], 9.5, id="backup older than the schedule's object"),
        pytest.param("@hourly", [backup(12, verdict="NotRead", verify="None")], 13.5, id="verify None"),
        pytest.param("@hourly", [backup(11), backup(12, verdict="NotRead")], 12.5, id="verification is pending"),
        pytest.param("@hourly", [backup(11), backup(12, verdict="Damaged")], 12.5, id="damaged"),
        pytest.param("* * * * *", [backup(12)], 12 + 11 / 60, id="shortest grace"),
        pytest.param("@weekly", [backup(0)], 7 * 24 + 12, id="longest grace"),
        pytest.param("0 2 * * MON-FRI", [backup(2 - 48)], 24 + 2 + 12, id="weekend"),
        pytest.param("@every 4h", [backup(12)], 18, id="interval"),
    ],
)
def test_the_deadline_follows_the_schedule(schedule, backups, deadline):
    limit = hour(deadline)
    assert measured(view(*backups, schedule=schedule))[DEADLINE] == limit.timestamp()
    for now, expected in ((limit, ("False", "OnTime")), (limit + MINUTE, ("True", "BackupMissing"))):
        assert state(decide_schedule(view(*backups, schedule=schedule, now=now)), "Overdue") == expected


def test_a_success_counts_after_its_object_is_deleted_but_not_after_it_is_found_damaged():
    status = decide_schedule(view(backup(11), backup(12))).status
    assert decide_schedule(view(status=status)).status.last_success.name == name_at(12)
    damaged = view(backup(11), backup(12, verdict="Damaged"), status=status)
    assert decide_schedule(damaged).status.last_success.name == name_at(11)


@pytest.mark.parametrize(
    ("spec", "suspended", "failing"),
    [({"suspend": True}, 1, 0), ({"schedule": "0 25 * * *"}, 0, 1), ({"timeZone": "Mars/Olympus"}, 0, 1)],
)
def test_a_schedule_that_creates_no_backups_has_metrics_but_no_deadline(spec, suspended, failing):
    seen = view(now=hour(99), **spec)
    values = measured(seen)
    assert (values[SUSPENDED], values[FAILING], values[LAST_SUCCESS]) == (suspended, failing, 0)
    assert DEADLINE not in values
    assert state(decide_schedule(seen), "Overdue") == ("False", "NotScheduled")


def test_schedule_of_a_standby_creates_no_backup_and_is_neither_failing_nor_overdue():
    seen = replace(view(failed(11), now=hour(99)), is_standby=True)
    plan, values = decide_schedule(seen), measured(seen)
    assert (plan.make, values[FAILING], values.get(DEADLINE)) == (None, 0, None)
    assert state(plan, "Scheduled") == ("False", "Standby")


@pytest.mark.parametrize("seen", [view(last=hour(9000)), view(backup(9000), failed(11))], ids=["status", "backup"])
def test_a_scheduled_time_in_the_future_is_a_failure(seen):
    assert state(decide_schedule(seen), "Failing") == ("True", "ClockSkew")
    assert measured(seen)[FAILING] == 1


def test_a_small_difference_between_clocks_is_no_failure():
    assert measured(view(backup(12), last=NOON, now=NOON - 5 * MINUTE))[FAILING] == 0
