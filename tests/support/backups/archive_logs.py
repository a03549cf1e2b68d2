"""Writes the log of an archive whose transactions are placeholders."""

from typing import Any

from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.records import Head, Segment
from ccf_operator.backup.manifest import Manifest, ServiceIdentity, StoredFile
from ccf_operator.contract.archive import ArchiveOrder, Site
from ccf_operator.contract.backup_order import Location
from support.backups.copies import NOON


def order_of(name: str | None = "east", **fields: Any) -> ArchiveOrder:
    site = Site(uid=f"uid-of-{name}", name=name)
    usual = {"location": Location("bank"), "site": site, "service": "first", "attempt": 1}
    return ArchiveOrder(network="bank", namespace="default", **usual | fields)


def failover(epoch: int | None = 0) -> ArchiveOrder:
    return order_of("west", service=None, fenced_epoch=epoch)


def ship(log: LogWriter, count: int = 1, **fields: Any) -> None:
    """Append segments of one transaction each."""
    order = order_of(**fields)
    for _ in range(count):
        seqno = log.head.seqno + 1 if log.head is not None else 1
        log.append(order, Segment(service=order.service, first_seqno=seqno, tx_id=f"2.{seqno}"), b"entry\n%d" % seqno)


def close_chunk(log: LogWriter, seqno: int, services: dict[str, int] | None = None, **fields: Any) -> Head:
    """Append an index up to `seqno`. `services` has the first seqno of each service."""
    starts, digest = (services or {"first": 1}).items(), f"{seqno:064}"
    manifest = Manifest(
        **dict.fromkeys(("backup", "backup_uid", "network", "namespace", "network_uid", "node"), "bank"),
        created_at=NOON,
        tx_id=f"2.{seqno}",
        recovery_count=len(starts) - 1,
        services=[ServiceIdentity(certificate=key, recovery_count=n, since=at) for n, (key, at) in enumerate(starts)],
        chunks=[StoredFile(name=f"ledger_1-{seqno}.committed", size=1, digest=digest, end=digest)],
    )
    return log.append_index(order_of(**fields), manifest)
