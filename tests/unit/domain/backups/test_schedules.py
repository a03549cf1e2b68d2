"""When the next backup of a schedule is due, and what becomes of the records of earlier ones."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from ccf_operator.api.backup import CCFBackupStatus, SnapshotSource
from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec, CCFBackupScheduleStatus, ScheduleCondition
from ccf_operator.api.status import Condition
from ccf_operator.domain.backups.schedules import (
    FAILED_KEPT,
    BackupRecord,
    SchedulePlan,
    ScheduleView,
    decide_schedule,
    last_due,
    next_due,
    record_refusal,
)
from ccf_operator.model.txid import TxID

NOON = datetime(2026, 3, 1, 12, tzinfo=UTC)  # a Sunday


@pytest.mark.parametrize(
    ("schedule", "since", "now", "due", "following"),
    [
        ("0 * * * *", "03-01 11:30", "03-01 11:59", None, "03-01 12:00"),
        ("0 * * * *", "03-01 11:30", "03-01 12:00", "03-01 12:00", "03-01 13:00"),
        ("0 * * * *", "03-01 12:00", "03-01 12:30", None, "03-01 13:00"),
        ("0 * * * *", "03-01 02:00", "03-01 12:30", "03-01 12:00", "03-01 13:00"),  # of those missed the last alone
        ("*/15 * * * *", "03-01 12:00", "03-01 12:16", "03-01 12:15", "03-01 12:30"),
        ("30 2 * * MON", "02-28 00:00", "03-01 12:00", None, "03-02 02:30"),
        ("0 0 L * *", "02-01 00:00", "03-01 12:00", "02-28 00:00", "03-31 00:00"),
        ("30 2 29 3 *", "03-28 00:00", "03-30 00:00", "03-29 02:30", None),  # clocks of Europe skip it, UTC does not
    ],
)
def test_when_a_backup_is_due(schedule: str, since: str, now: str, due: str | None, following: str | None) -> None:
    moment = at(now)
    assert last_due(schedule, at(since), moment) == (at(due) if due is not None else None)
    if following is not None:
        assert next_due(schedule, moment) == at(following)


def at(text: str) -> datetime:
    return datetime.fromisoformat(f"2026-{text}+00:00")


def backup(name: str, made: datetime = NOON, tx_id: str | None = "2.10", **fields: Any) -> BackupRecord:
    """One that is verified; without a TxID, one that has failed."""
    complete = tx_id is not None
    conditions = [condition("Complete", str(complete), "Copied" if complete else "Failed")]
    conditions += [condition("Verified", "True", "Whole")] if complete else []
    completed = made if complete else None
    return BackupRecord(
        name, name, made, CCFBackupStatus(conditions=conditions, tx_id=tx_id, completed_at=completed, **fields)
    )


def condition(kind: str, status: str, reason: str) -> Condition:
    return Condition(type=kind, status=status, reason=reason, last_transition_time=NOON)


def view(*backups: BackupRecord, now: datetime = NOON, last: datetime | None = None, **spec: Any) -> ScheduleView:
    wanted = {
        "network": "bank",
        "schedule": "0 * * * *",
        "destination": {"persistentVolumeClaim": {"claimName": "kept"}},
        "retention": {"keepLast": 2},
        **spec,
    }
    return ScheduleView(
        name="hourly",
        created_at=NOON - timedelta(minutes=30),
        spec=CCFBackupScheduleSpec.model_validate(wanted),
        status=CCFBackupScheduleStatus(last_scheduled_at=last),
        backups=backups,
        now=now,
    )


def state(plan: SchedulePlan) -> tuple[str, str]:
    found = plan.status.condition(ScheduleCondition.SCHEDULED)
    assert found is not None
    return found.status, found.reason


def test_a_backup_is_made_once_for_each_time() -> None:
    plan = decide_schedule(view())
    assert plan.make == "hourly-20260301-1200"
    assert plan.status.last_scheduled_at == NOON
    assert plan.status.next_at == NOON + timedelta(hours=1)
    assert decide_schedule(view(last=NOON)).make is None


def test_one_that_was_made_before_the_status_said_so_is_not_made_again() -> None:
    unfinished = BackupRecord("hourly-20260301-1200", "uid", NOON, CCFBackupStatus())
    plan = decide_schedule(view(unfinished))
    assert plan.make is None
    assert plan.status.last_scheduled_at == NOON


def test_no_backup_is_made_beside_one_that_still_waits() -> None:
    """While a network is away for a day, a single one waits for it."""
    waits = BackupRecord("hourly-20260301-1100", "uid", NOON - timedelta(hours=1), CCFBackupStatus())
    held = decide_schedule(view(waits, last=NOON - timedelta(hours=1)))
    assert held.make is None
    assert state(held) == ("False", "Waiting")
    finished = backup(waits.name)
    assert decide_schedule(view(finished, last=held.status.last_scheduled_at)).make == "hourly-20260301-1200"


def test_a_schedule_that_makes_none_says_why() -> None:
    assert state(decide_schedule(view(suspend=True))) == ("False", "Suspended")
    nonsense = decide_schedule(view(schedule="0 25 * * *"))
    assert state(nonsense) == ("False", "InvalidSchedule")
    assert nonsense.make is None


def test_a_backup_that_was_refused_stays_due() -> None:
    before = view()
    status = record_refusal(before, decide_schedule(before), "exceeded quota")
    assert status.last_scheduled_at is None
    assert "exceeded quota" in status.conditions[0].message


def test_the_newest_verified_backup_is_named() -> None:
    hour = timedelta(hours=1)
    plan = decide_schedule(
        view(backup("b", NOON - hour, "2.20"), backup("a", NOON - 2 * hour), backup("c", tx_id=None))
    )
    assert plan.status.verified is not None
    assert (plan.status.verified.name, plan.status.verified.tx_id) == ("b", TxID(2, 20))


def test_records_go_with_their_copies_and_failures_but_for_the_last() -> None:
    failures = [backup(f"failed-{n}", NOON + timedelta(hours=n), None) for n in range(FAILED_KEPT + 1)]
    plan = decide_schedule(view(backup("a"), backup("b", removed=["a", "made by hand"]), *failures))
    assert [one.name for one in plan.delete] == ["a", "failed-0"]


@pytest.mark.parametrize(
    ("verdicts", "networks", "verify", "deleted"),
    [
        ("Whole Whole Whole", "aaa", "Full", ["0"]),
        ("NotRead NotRead Whole", "aaa", "Full", ["0"]),
        ("Whole Whole NotRead", "aaa", "Full", []),
        ("Whole Whole Damaged", "aaa", "Full", []),
        ("Whole Damaged Whole", "aaa", "Full", ["1"]),
        ("Whole Whole Whole", "abb", "Full", []),
        ("NotRead NotRead NotRead", "aaa", "None", ["0"]),
    ],
)
def test_which_volume_snapshots_go_where_two_are_kept(
    verdicts: str, networks: str, verify: str, deleted: list[str]
) -> None:
    backups = []
    for number, (verdict, network) in enumerate(zip(verdicts.split(), networks, strict=True)):
        source = SnapshotSource(network_uid=network, volume="v", generation=0, requested_at=NOON)
        backups.append(one := backup(str(number), NOON + timedelta(hours=number), snapshot_source=source))
        one.status.conditions[-1] = condition("Verified", str(verdict == "Whole"), verdict)
    assert [one.name for one in decide_schedule(view(*backups, verify=verify)).delete] == deleted
