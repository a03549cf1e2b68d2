"""The times at which a schedule is due."""

import re
import zoneinfo
from datetime import datetime, timedelta

import pytest

from ccf_operator.api.backup_schedule import CRON_PATTERN
from ccf_operator.domain.backups.timetable import InvalidTimetable, parse_timetable
from ccf_operator.model.backup_names import backup_name, scheduled_time
from support.docs.pages import ROOT


def at(text):
    return datetime.fromisoformat(f"2026-{text}+00:00") if text else None


@pytest.mark.parametrize(
    ("schedule", "since", "now", "due", "following"),
    [
        ("0 * * * *", "03-01 11:30", "03-01 11:59", None, "03-01 12:00"),
        ("0 * * * *", "03-01 11:30", "03-01 12:00", "03-01 12:00", "03-01 13:00"),
        ("0 * * * *", "03-01 12:00", "03-01 12:30", None, "03-01 13:00"),
        ("0 * * * *", "01-01 02:00", "03-01 12:30", "03-01 12:00", "03-01 13:00"),  # only the last missed time
        ("0 * * * *", "03-01 15:00", "03-01 12:30", None, "03-01 16:00"),  # the operator's clock went back
        ("*/15 * * * *", "03-01 12:00", "03-01 12:16", "03-01 12:15", "03-01 12:30"),
        ("30 2 * * MON", "02-28 00:00", "03-01 12:00", None, "03-02 02:30"),
        ("30 2 ? * mon", "02-28 00:00", "03-01 12:00", None, "03-02 02:30"),
        (" 30  2 5 * ? ", "02-28 00:00", "03-01 12:00", None, "03-05 02:30"),
        ("0 0 L * *", "02-01 00:00", "03-01 12:00", "02-28 00:00", "03-31 00:00"),
        ("30 2 * * *", "03-28 03:00", "03-30 00:00", "03-29 02:30", "03-30 02:30"),
        ("@hourly", "03-04 10:10", "03-04 12:10", "03-04 12:00", "03-04 13:00"),
        ("@daily", "03-01 10:10", "03-04 12:10", "03-04 00:00", "03-05 00:00"),
        ("@midnight", "03-01 10:10", "03-04 12:10", "03-04 00:00", "03-05 00:00"),
        ("@weekly", "02-01 10:10", "03-04 12:10", "03-01 00:00", "03-08 00:00"),
        ("@monthly", "02-01 10:10", "03-04 12:10", "03-01 00:00", "04-01 00:00"),
        ("@every 1h30m", "03-01 10:10:05.5", "03-01 11:40", None, "03-01 11:40:05"),
        ("@every 1.5h", "03-01 10:10", "03-01 13:20", "03-01 13:10", "03-01 14:40"),
        ("@every 90s", "03-01 10:10", "03-01 10:11:30", "03-01 10:11:30", "03-01 10:13"),
    ],
)
def test_last_and_next_due_times_follow_the_schedule(schedule, since, now, due, following):
    assert re.fullmatch(CRON_PATTERN, schedule)
    timetable = parse_timetable(schedule, None, at(now))
    assert timetable.last_due(at(since), at(now)) == at(due)
    assert timetable.next_due(at(due or since)) == at(following)


@pytest.mark.parametrize("schedule", ["@yearly", "@annually"])
def test_a_yearly_schedule_is_due_on_the_first_of_january(schedule):
    assert re.fullmatch(CRON_PATTERN, schedule)
    since = at("03-01 12:00")
    assert parse_timetable(schedule, None, since).next_due(since) == at("01-01 00:00").replace(year=2027)


@pytest.mark.parametrize(
    ("schedule", "zone", "start", "expected"),
    [
        ("@daily", "Asia/Kathmandu", "06-01 00:00", ["06-01 18:15", "06-02 18:15"]),
        # Berlin skips 02:00 to 03:00 on 29 March, and repeats that hour on 25 October. Both happen at 01:00 UTC.
        ("30 2 * * *", "Europe/Berlin", "03-28 01:00", ["03-28 01:30", "03-29 01:00", "03-30 00:30"]),
        ("0,30 2,3 * * *", "Europe/Berlin", "03-29 00:00", ["03-29 01:00", "03-29 01:30", "03-30 00:00"]),
        ("30 2 * * *", "Europe/Berlin", "10-25 00:00", ["10-25 00:30", "10-26 01:30"]),
        ("@hourly", "Europe/Berlin", "03-28 23:30", ["03-29 00:00", "03-29 01:00", "03-29 02:00"]),
        ("@hourly", "Europe/Berlin", "10-24 23:30", ["10-25 00:00", "10-25 01:00", "10-25 02:00"]),
        ("@every 24h", "Europe/Berlin", "03-28 12:00", ["03-29 12:00"]),
        # Santiago skips midnight, and Lord Howe Island moves its clocks by half an hour.
        ("@daily", "America/Santiago", "09-05 03:00", ["09-05 04:00", "09-06 04:00", "09-07 03:00"]),
        ("15 2 * * *", "Australia/Lord_Howe", "10-03 12:00", ["10-03 15:30", "10-04 15:15"]),
    ],
)
def test_each_time_is_due_once_when_the_clocks_change(schedule, zone, start, expected):
    now = last = at(start)
    timetable, times = parse_timetable(schedule, zone, now), []
    while now < at(expected[-1]):
        now += timedelta(minutes=15)
        if (due := timetable.last_due(last, now)) is not None:
            assert due == timetable.next_due(last)
            times.append(last := due)
        assert timetable.last_due(at(start), now) == max(times, default=None)
        assert timetable.next_due(now) > now
    assert times == [at(one) for one in expected]
    assert [scheduled_time("a.b", backup_name("a.b", one)) for one in times] == times


def test_a_missed_time_is_found_behind_an_hour_that_the_clocks_skipped():
    timetable = parse_timetable("*/30 2 * * *", "Europe/Berlin", at("03-01 12:00"))
    assert timetable.last_due(at("03-01 12:00"), at("03-29 12:00")) == at("03-28 01:30")


@pytest.mark.parametrize(
    ("schedule", "zone", "reason"),
    [
        *((one, None, "InvalidSchedule") for one in ("0 25 * * *", "0 0 30 2 *", "0 0 */30 2 MON#3")),
        *((f"@every {one}", None, "InvalidSchedule") for one in ("59s", "0s", "999999h", "9" * 40 + "h")),
        *(("@daily", one, "UnknownTimeZone") for one in ("Mars/Olympus", "Europe", "../etc/passwd", "/UTC", "Local")),
        ("@every 1h", "zone.tab", "UnknownTimeZone"),
    ],
)
def test_an_unusable_timetable_has_a_reason(schedule, zone, reason):
    with pytest.raises(InvalidTimetable) as raised:
        parse_timetable(schedule, zone, at("03-01 12:00"))
    assert raised.value.reason == reason


@pytest.mark.parametrize("name", ["manual", "other-20260301-1200", "hourly-x-20260301-1200", "hourly-20261301-1200"])
def test_other_names_have_no_scheduled_time(name):
    assert scheduled_time("hourly", name) is None


def test_time_zones_need_no_files_from_the_base_image():
    assert re.search(r"^tzdata==", (ROOT / "requirements.lock").read_text(), re.MULTILINE)
    zoneinfo.reset_tzpath([])
    zoneinfo.ZoneInfo.clear_cache(only_keys=["Asia/Tokyo"])
    try:
        assert parse_timetable("@daily", "Asia/Tokyo", at("03-01 12:00")).next_due(at("03-01 12:00")) == at(
            "03-01 15:00"
        )
    finally:
        zoneinfo.reset_tzpath()
