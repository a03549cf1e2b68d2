"""When a schedule creates a backup, which backup is the newest, and which CCFBackups are deleted."""

from itertools import permutations

import pytest

from ccf_operator.api.backup import SnapshotSource
from ccf_operator.domain.backups.expiry import FAILED_KEPT
from ccf_operator.domain.backups.records import newest
from ccf_operator.domain.backups.schedules import decide_schedule, record_refusal
from support.domain.backups.given_schedule import NOON, backup, failed, hour, name_at, pending, state, view


def test_one_backup_is_created_for_each_time():
    plan = decide_schedule(view())
    assert plan.make == "hourly-20260301-1200"
    assert (plan.status.last_scheduled_at, plan.status.next_at) == (NOON, hour(13))
    assert decide_schedule(view(last=NOON)).make is None


def test_the_name_uses_utc_in_any_time_zone():
    assert decide_schedule(view(schedule="0 21 * * *", timeZone="Asia/Tokyo")).make == "hourly-20260301-1200"


def test_an_interval_counts_from_the_creation_and_then_from_the_last_backup():
    first = decide_schedule(view(schedule="@every 25m"))
    assert (first.make, first.status.next_at) == ("hourly-20260301-1155", hour(12 + 20 / 60))
    assert decide_schedule(view(schedule="@every 25m", status=first.status)).status == first.status


def test_a_backup_that_was_created_before_a_crash_is_not_created_again():
    plan = decide_schedule(view(pending(12)))
    assert (plan.make, plan.status.last_scheduled_at) == (None, NOON)


def test_no_backup_is_created_while_another_is_unfinished():
    held = decide_schedule(view(pending(11), last=hour(11)))
    assert (held.make, state(held, "Scheduled")) == (None, ("False", "Waiting"))
    assert decide_schedule(view(backup(11), status=held.status)).make == name_at(12)


@pytest.mark.parametrize(
    ("spec", "reason"),
    [
        ({"suspend": True}, "Suspended"),
        ({"schedule": "0 25 * * *"}, "InvalidSchedule"),
        ({"timeZone": "Mars/Olympus"}, "UnknownTimeZone"),
    ],
)
def test_a_schedule_reports_why_it_creates_no_backups(spec, reason):
    plan = decide_schedule(view(**spec))
    assert (plan.make, state(plan, "Scheduled")) == (None, ("False", reason))


def test_a_refused_backup_stays_due():
    before = view()
    refused = record_refusal(before, decide_schedule(before), "exceeded quota")
    assert refused.status.last_scheduled_at is None
    assert "exceeded quota" in refused.status.conditions[0].message
    assert (refused.status.last_failure.reason, refused.status.last_failure.backup) == ("Refused", name_at(12))
    later = view(status=refused.status, now=hour(12.1))
    assert record_refusal(later, decide_schedule(later), "exceeded quota").status == refused.status


def of_service(service, recoveries=0, first="a"):
    return {"service_key": service, "recovery_count": recoveries, "first_service_key": first}


@pytest.mark.parametrize(
    ("winner", "others"),
    [
        pytest.param(backup(10, "2.20"), [backup(9, completed=hour(30)), failed(11)], id="wrong clock"),
        pytest.param(backup(9, "2.20"), [backup(10, "2.15")], id="later backup of a lagging node"),
        pytest.param(backup(10), [backup(9, completed=hour(30))], id="idle network"),
        pytest.param(backup(9), [backup(10, "2.20", "Damaged"), backup(11, "2.30", "NotRead")], id="not verified"),
        pytest.param(
            backup(10, "4.8", **of_service("b", 1)), [backup(9, "2.90", **of_service("a"))], id="recovery with a loss"
        ),
        pytest.param(
            backup(10, "4.8", **of_service("d", 1)),
            [backup(9, "9.90", **of_service("c", 2))],
            id="restored older backup",
        ),
        pytest.param(
            backup(10, "2.5", **of_service("x", 0, "x")), [backup(9, "2.90", **of_service("a"))], id="recreated network"
        ),
    ],
)
def test_the_ledger_decides_which_backup_is_newest(winner, others):
    for backups in permutations([winner, *others]):
        verified = decide_schedule(view(*backups)).status.verified
        assert (verified.name, verified.tx_id) == (winner.name, winner.status.tx_id)


def test_manual_backups_are_ordered_by_position_within_the_current_service():
    scheduled, recovered = (
        backup(10, "2.20", **of_service("a")),
        backup("manual", "4.30", completed=hour(1), **of_service("b", 1)),
    )
    abandoned = backup("abandoned", "9.90", **of_service("c", 2))
    assert newest([scheduled, recovered]) is recovered
    assert newest([scheduled, recovered, abandoned], "b") is recovered


def test_removed_backups_and_the_earliest_failed_ones_are_deleted():
    failures = [failed(at) for at in range(1, FAILED_KEPT + 2)]
    failures[0].status.failed_at = hour(30)
    plan = decide_schedule(view(backup(10), backup(11, removed=[name_at(10), "manual"]), *failures))
    assert [one.name for one in plan.delete] == [name_at(10), name_at(1)]


def snapshot(at, tx_id="2.10", verdict="Whole", network="a", **fields):
    """Return a VolumeSnapshot backup. A later one has earlier timestamps, as after a wrong clock is corrected."""
    source = SnapshotSource(network_uid=network, volume="v", generation=0, requested_at=hour(-at))
    known = None if verdict == "NotRead" else tx_id
    return backup(at, known, verdict, completed=hour(-at), snapshot_source=source, **fields)


def deleted(backups, **spec):
    names = {one.name for one in decide_schedule(view(*backups, **spec)).delete}
    return [number for number, one in enumerate(backups) if one.name in names]


@pytest.mark.parametrize(
    ("verdicts", "networks", "verify", "expected"),
    [
        ("Whole Whole Whole", "aaa", "Full", [0]),
        ("NotRead NotRead Whole", "aaa", "Full", [0]),
        ("Whole Whole NotRead", "aaa", "Full", []),
        ("Whole Whole Damaged", "aaa", "Full", []),
        ("Whole Damaged Whole", "aaa", "Full", [1]),
        ("Whole Whole Whole", "abb", "Full", []),
        ("NotRead NotRead NotRead", "aaa", "None", [0]),
        ("Whole Whole NotRead NotRead NotRead", "aaaaa", "None", [0, 2]),
    ],
)
def test_retention_keeps_two_volume_snapshots_and_protects_verified_ones(verdicts, networks, verify, expected):
    rows = enumerate(zip(verdicts.split(), networks, strict=True))
    backups = [snapshot(at, verdict=verdict, network=network, verify=verify) for at, (verdict, network) in rows]
    assert deleted(backups, verify=verify) == expected


@pytest.mark.parametrize(
    ("backups", "expected"),
    [
        pytest.param([snapshot(0, "2.10"), snapshot(1, "2.30"), snapshot(2, "2.20")], [0], id="lagging node"),
        pytest.param([snapshot(0, "2.90"), snapshot(1, "4.20", recovery_count=1)], [], id="recovery with a loss"),
        pytest.param([snapshot(0, "2.90"), snapshot(1, "4.95", recovery_count=1)], [0], id="recovery"),
        pytest.param(
            [snapshot(0, "2.40", "Damaged"), snapshot(1, "2.30"), snapshot(2, "2.20")], [], id="furthest is damaged"
        ),
    ],
)
def test_the_snapshot_that_reaches_furthest_never_expires(backups, expected):
    assert deleted(backups, retention={"keepLast": 1}) == expected


def test_the_latest_verified_snapshot_never_expires():
    backups = [snapshot(0, "2.30"), snapshot(1, "2.20"), snapshot(2, verdict="NotRead", verify="None")]
    assert deleted(backups, retention={"keepLast": 1}) == []


def test_the_furthest_verified_snapshot_never_expires_although_a_damaged_one_reaches_further():
    backups = [
        snapshot(0, "2.90"),
        snapshot(1, "4.20", recovery_count=1),
        snapshot(2, "4.10", recovery_count=1),
        snapshot(3, "4.30", "Damaged", recovery_count=1),
    ]
    assert deleted(backups, retention={"keepLast": 1}) == []


def test_a_damaged_snapshot_is_kept_until_a_later_one_succeeds():
    assert deleted([snapshot(0, "2.30"), snapshot(1, "2.20", "Damaged")], retention={"keepLast": 1}) == []


def test_an_unfinished_snapshot_never_expires():
    complete = snapshot(1)
    unfinished = pending(0, snapshot_source=complete.status.snapshot_source)
    assert deleted([unfinished, complete], retention={"keepLast": 1}) == []


def test_daily_snapshots_are_counted_by_their_scheduled_day():
    backups = [snapshot(at) for at in (1, 2, 25, 26, 49, 50)]
    assert deleted(backups, now=hour(51), retention={"keepLast": 1, "keepDaily": 2}) == [0, 1, 2, 4]


def test_a_snapshot_that_was_scheduled_in_the_future_expires_no_newer_one():
    backups = [snapshot(9000, "2.10"), snapshot(11, verdict="NotRead")]
    assert deleted(backups, retention={"keepLast": 1}) == []


@pytest.mark.parametrize(
    ("schedule", "next_day", "difference"),
    [
        ("0 3 */2 * 1", 9, "both"),
        ("0 3 10 * */2", 10, "both"),
        ("0 3 1,* * 3", 2, "either"),
        ("0 13 * * MON/2", 1, "Sundays"),
        *((one, 3, "") for one in ("0 3 */2 * ?", "0 3 */1 * 2", "0 3 3 * 5", "0 3 * * 2,7", "@every 48h")),
    ],
)
def test_status_reports_if_a_cron_job_would_run_on_other_days(schedule, next_day, difference):
    status = decide_schedule(view(schedule=schedule)).status
    message = status.condition("Scheduled").message
    assert (status.next_at.day, bool(message)) == (next_day, bool(difference))
    assert difference in message


def test_backups_continue_after_the_clock_was_set_back():
    before = decide_schedule(view(backup(9000), now=hour(9000.1))).status
    corrected = decide_schedule(view(backup(9000), status=before, now=hour(12.5))).status
    assert corrected.last_success is None
    assert decide_schedule(view(backup(9000), status=corrected, now=hour(13))).make == name_at(13)
