"""Builds volumes whose ledgers have small chunks, and backs them up to a local directory."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from obstore.store import LocalStore

from ccf_operator.backup.copying import copy_ledger
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.contract.backup_order import CopyOrder, Location, RestoreOrder
from ccf_operator.contract.backup_report import BackupReport
from support.ledgers.volumes import silent
from support.ledgers.written_service import WrittenService

NOON = datetime(2026, 3, 1, 12, tzinfo=UTC)


def order(backup: str, **other: Any) -> CopyOrder:
    return CopyOrder(
        **{
            "location": Location(prefix="bank"),
            "backup": backup,
            "backup_uid": f"uid-of-{backup}",
            "network": "bank",
            "namespace": "default",
            "network_uid": "uid-of-bank",
            "node": "bank-abcde-0",
            "generation": 0,
            **other,
        }
    )


def wanted(backup: str | None = None, location: Location | None = None) -> RestoreOrder:
    return RestoreOrder(
        location=location or Location(prefix="bank"),
        backup=backup,
        network="again",
        namespace="default",
        network_uid="uid-of-again",
        volume="again-restored",
    )


def store_in(directory: Path) -> BackupStore:
    return BackupStore(LocalStore(directory, mkdir=True))


def copy(volume: Path, into: BackupStore, wanted: CopyOrder, now: datetime = NOON) -> BackupReport:
    scratch = volume.parent / "scratch"
    scratch.mkdir(exist_ok=True)
    report = copy_ledger(volume, wanted, into, scratch, silent, lambda: now)
    assert list(scratch.iterdir()) == []
    return report


@contextmanager
def written_on(volume: Path, generation: int = 0) -> Iterator[WrittenService]:
    """Yield an open service that writes to one generation of a volume."""
    (volume / f"gen-{generation}" / "snapshots").mkdir(parents=True)
    service = WrittenService(volume / f"gen-{generation}" / "ledger")
    service.create()
    service.sign()
    service.service_status("Open")
    service.sign(end_chunk=True)
    yield service
    service.close()


def chunk(service: WrittenService, transactions: int = 20) -> None:
    """Write `transactions` more transactions, then close and commit the chunk."""
    service.write_transactions(transactions)
    service.sign(end_chunk=True)
