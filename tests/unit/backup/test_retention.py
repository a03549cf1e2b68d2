"""Which backups stay, and which files serve nobody."""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.backup.manifest import Manifest, ServiceIdentity, StoredFile
from ccf_operator.backup.retention import expired, unreferenced
from ccf_operator.contract.backup_order import Retention
from ccf_operator.model.txid import TxID
from unit.backup.copies import NOON


def backup(name: str, at: datetime, *digits: str, schedule: str | None = "hourly", service: str = "") -> Manifest:
    files = [StoredFile(name=f"ledger_{d}-{d}.committed", size=1, digest=d * 64, end=d * 64) for d in digits or "1"]
    return Manifest(
        backup=name,
        backup_uid=name,
        schedule=schedule,
        network="bank",
        namespace="default",
        network_uid="uid",
        node="bank-0",
        created_at=at,
        tx_id="2.1",
        recovery_count=0,
        services=(ServiceIdentity(certificate=service, recovery_count=0, since=1),),
        chunks=tuple(files),
    )


def test_the_last_ones_stay_and_the_newest_of_each_day() -> None:
    made = [backup(f"{day}-{hour}", NOON + timedelta(days=day, hours=hour)) for day in range(4) for hour in range(3)]
    gone = {one.backup for one in expired(made, made[-1], Retention(keep_last=2, keep_daily=3))}
    assert {one.backup for one in made} - gone == {"3-2", "3-1", "2-2", "1-2"}


def test_a_schedule_ends_none_but_its_own() -> None:
    made = [backup("by-hand", NOON, schedule=None), backup("weekly", NOON, schedule="weekly"), backup("a", NOON)]
    assert [one.backup for one in expired(made, made[-1], Retention(keep_last=0))] == ["a"]


def test_a_service_started_anew_ends_no_backup_of_the_one_before() -> None:
    """After a loss, somebody has created the network once more, and the schedule went on."""
    made = [
        backup(f"hour-{hour}", NOON + timedelta(hours=hour), service="old" if hour < 2 else "new") for hour in range(4)
    ]
    assert [one.backup for one in expired(made, made[-1], Retention(keep_last=1))] == ["hour-2"]


def test_a_file_goes_once_no_backup_needs_it_and_it_is_not_new() -> None:
    kept = [backup("a", NOON, "1", "2"), backup("b", NOON, "2", "3")]
    old, young = NOON - timedelta(days=2), NOON - timedelta(hours=1)
    written = {"1" * 64: old, "2" * 64: old, "3" * 64: old, "4" * 64: old, "5" * 64: young}
    assert unreferenced(written, kept, NOON) == ["4" * 64]


def test_what_a_restore_has_left_behind_stays() -> None:
    restored, later, newest = (backup(name, NOON + timedelta(hours=hour)) for hour, name in enumerate("abc"))
    later = later.model_copy(update={"tx_id": TxID(2, 90)})
    recovered = ServiceIdentity(certificate="recovered", recovery_count=1, since=2)
    newest = newest.model_copy(update={"tx_id": TxID(4, 100), "services": (*newest.services, recovered)})
    assert expired([restored, later, newest], newest, Retention(keep_last=1)) == [restored]


def test_the_backup_of_a_node_that_lags_ends_none_that_reaches_further() -> None:
    further, newest = (
        backup("a", NOON).model_copy(update={"tx_id": TxID(2, 90)}),
        backup("b", NOON + timedelta(hours=1)),
    )
    assert expired([further, newest], newest, Retention(keep_last=1)) == []
