"""Tests which backups expire, and which files can be deleted."""

from datetime import timedelta

import pytest

from ccf_operator.backup.retention import expired, grace_reference, unreferenced
from ccf_operator.backup.stored_files import FileListing, StoredObject
from ccf_operator.contract.backup_order import Retention
from ccf_operator.model.backup_names import backup_name
from support.backups.copies import NOON
from unit.backup.manifests import backup

DAY, CENTURY = timedelta(days=1), timedelta(days=36500)


def kept(backups, keep_last=1, keep_daily=0, **known):
    """Return the names that remain after the last backup in the list was made."""
    gone = expired(backups, backups[-1], Retention(keep_last, keep_daily), NOON + 10 * DAY, **known)
    return {one.backup for one in backups if one not in gone}


def three_a_day(wrong=None):
    times = {f"{day}-{hour}": NOON + timedelta(days=day, hours=hour) for day in range(6) for hour in range(3)}
    return [backup(name, seqno, at=at) for seqno, (name, at) in enumerate((times | (wrong or {})).items(), 1)]


def test_the_last_backups_and_the_furthest_of_each_day_are_kept() -> None:
    assert kept(three_a_day(), keep_last=2, keep_daily=3) == {"5-2", "5-1", "4-2", "3-2"}


@pytest.mark.parametrize("error", [CENTURY, -CENTURY / 2, 3 * DAY, -3 * DAY])
@pytest.mark.parametrize("wrong", ["0-1", "3-2", "4-0", "4-1", "5-1", "5-2"])
def test_wrong_timestamp_does_not_expire_other_backups(wrong: str, error: timedelta) -> None:
    backups = three_a_day({wrong: NOON + int(wrong[0]) * DAY + error})
    assert kept(backups, keep_last=2) == {"5-2", "5-1"}
    if (wrong, error) != ("5-2", 3 * DAY):  # Nothing contradicts this time, so the schedule seems to have paused.
        assert {"5-2", "4-2", "3-2"} <= kept(backups, keep_daily=3)
    assert len(kept(backups, keep_daily=3)) <= 6


def test_backup_with_a_future_timestamp_expires_in_ledger_order() -> None:
    assert kept(three_a_day({"0-1": NOON + CENTURY}), keep_daily=3) == {"5-2", "4-2", "3-2"}


def test_daily_retention_groups_backups_by_their_scheduled_time() -> None:
    backups = [backup(backup_name("hourly", NOON + day * DAY), day + 1, at=NOON) for day in range(5)]
    assert kept(backups, keep_daily=3) == {one.backup for one in backups[2:]}


def test_backups_of_an_idle_ledger_expire_in_the_order_of_their_names() -> None:
    backups = [backup("hour-1", at=NOON + CENTURY), backup("hour-2"), backup("hour-3"), backup("hour-0")]
    assert kept(backups, keep_last=2) == {"hour-0", "hour-3"}


@pytest.mark.parametrize(
    ("other", "stays"),
    [
        pytest.param(backup("other", 20), False, id="contained"),
        pytest.param(backup("other", 20, schedule=None), True, id="manual"),
        pytest.param(backup("other", 20, schedule="weekly"), True, id="another schedule"),
        pytest.param(backup("other", 20, by="earlier"), True, id="another network"),
        pytest.param(backup("other", 20, "X"), True, id="another ledger"),
        pytest.param(backup("other", 26), True, id="lost in the recovery"),
        pytest.param(backup("other", 101, "A B@26"), True, id="further than the copied node"),
    ],
)
def test_only_contained_backups_of_the_same_schedule_and_network_expire(other, stays: bool) -> None:
    assert ("other" in kept([other, backup("new", 100, "A B@26")])) is stays


def test_the_furthest_verified_backup_outlasts_unverified_ones() -> None:
    backups = [backup("a", 1), backup("b", 2), *(backup(name, 3, verified=False) for name in "cde")]
    assert kept(backups) == {"b", "e"}
    assert kept(backups, damaged=["b"]) == {"a", "e"}
    assert kept(backups, intact=["c"]) == {"c", "e"}


def test_damaged_backup_does_not_count_toward_keep_last() -> None:
    backups = [backup(name, seqno) for seqno, name in enumerate("abcd", 1)]
    assert kept(backups, keep_last=2, damaged=["a", "c"]) == {"b", "c", "d"}


def test_shared_history_expires_but_the_other_branch_stays() -> None:
    backups = [backup("a", 9), backup("b", 25), backup("drill", 40, "A D@26", by="drill"), backup("c", 30, "A B@26")]
    assert kept(backups) == {"drill", "c"}


def test_a_file_is_deleted_when_no_backup_needs_it_and_it_is_old() -> None:
    old, young = NOON - 2 * DAY, NOON - timedelta(hours=1)
    written = {"1" * 64: old, "2" * 64: old, "3" * 64: old, "4" * 64: old, "5" * 64: young}
    stored = FileListing((digest, StoredObject(1, time)) for digest, time in written.items())
    assert list(unreferenced(stored, [backup("a", files="12"), backup("b", files="23")], NOON)) == ["4" * 64]


def test_no_single_clock_shortens_the_grace_period() -> None:
    assert grace_reference(backup("manual", at=NOON + CENTURY), NOON) == NOON
    assert grace_reference(backup(backup_name("hourly", NOON + CENTURY)), NOON) == NOON
    assert grace_reference(backup(backup_name("hourly", NOON)), NOON + CENTURY) == NOON
