"""Restores an archive to a volume, up to its end or to an earlier signature."""

from contextlib import suppress
from math import inf
from pathlib import Path

from ccf_operator.api.restore_status import ARCHIVE_NAME
from ccf_operator.backup.archive.log import LogReader, Moved
from ccf_operator.backup.archive.preserved_log import PreservedLog
from ccf_operator.backup.archive.records import ArchiveDamaged, Head
from ccf_operator.backup.archive.replica import Replica
from ccf_operator.backup.catalog import Position
from ccf_operator.backup.catalog_reading import read_catalog
from ccf_operator.backup.earlier_versions import EarlierVersions
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.restoring import UNFINISHED, NotRestored, discard_restored, publish_generation, report_restored
from ccf_operator.ccf.ledger.entries import Entry, read_entries
from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.service_signatures import SERVICE_SIGNATURES_TABLE
from ccf_operator.ccf.ledger.signatures import SIGNATURES_TABLE
from ccf_operator.ccf.ledger.unfinished import clean_copy
from ccf_operator.contract.backup_order import RestoreOrder
from ccf_operator.contract.layout import LEDGER
from ccf_operator.contract.scan_report import ScanReport
from ccf_operator.contract.site_signals import Heartbeat
from ccf_operator.model.txid import TxID
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.durable_files import write_pieces
from ccf_operator.stage.generations import read_manifest
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import survey_and_checkpoint
from ccf_operator.stage.volume_check import check_layout


def restore_archive(volume: Path, order: RestoreOrder, store: BackupStore, say: Say) -> ScanReport:
    """Like `restore`, for an archive. It also raises ArchiveDamaged. An interrupted download is continued."""
    check_layout(volume)
    origin = read_manifest(volume, 0)
    if origin.get("restoredFrom") == ARCHIVE_NAME and origin.get("restoreDigest") == order.digest:
        # An earlier pod has completed this order. The archive may have grown since, so do not read it again.
        return report_restored(volume, origin, say)
    log = PreservedLog(store, EarlierVersions(store, say))
    loss = _find_end(order, log)
    if log.head is None or log.head.tx_id is None:
        # Check this first, so that a wrong location does not cost the volume its earlier restore.
        empty = "The location has no archive. To restore a backup, remove spec.restore.archive."
        raise NotRestored(f"{empty} {loss}" if loss else log.versions.with_advice(empty))
    discard_restored(volume, say)
    publish_generation(volume, _download(volume, order, log, store, say, loss))
    return report_restored(volume, read_manifest(volume, 0), say)


def _find_end(order: RestoreOrder, log: PreservedLog) -> str | None:
    """Move the log to the furthest end that can be read. Return a warning if its newest records were deleted."""
    heartbeat = log.signals.read(Heartbeat)  # Read it first, because a live archive grows.
    head = log.refresh_head()
    if head is not None and head.tx_id is not None and order.tx_id and TxID.parse(order.tx_id) <= head.tx_id:
        return None
    warning = log.include_deleted_end()
    end = log.head.tx_id if log.head is not None else None
    if heartbeat is not None and heartbeat.tx_id is not None and (end is None or end < heartbeat.tx_id):
        return log.versions.with_advice(
            f"The archive reached TxID {heartbeat.tx_id}, but its newest records were deleted."
        )
    return warning


def _download(
    volume: Path, order: RestoreOrder, log: PreservedLog, store: BackupStore, say: Say, loss: str | None
) -> dict[str, object]:
    """Fill the unfinished generation, and return the fields of its manifest."""
    replica, ledger = Replica(volume, volume / UNFINISHED, log, store, say), volume / UNFINISHED / LEDGER
    wanted = TxID.parse(order.tx_id) if order.tx_id is not None else None
    while (head := log.refresh_head()) is not None:
        try:
            replica.catch_up(head, wanted.seqno if wanted is not None else inf)
            break
        except Moved:
            continue
        except ArchiveDamaged as damage:
            if (intact := replica.survey.last_signed) is None:
                raise
            problem = log.versions.with_advice(str(damage))
            raise NotRestored(f"{problem} To stop earlier, set spec.restore.archive.txID to {intact}.") from damage
    assert head is not None
    warning = _later_backup(store, head) if wanted is None else _stop_at(wanted, head, log, replica, ledger)
    replica.finish()
    versions = replica.manifest.versions if replica.manifest is not None else None
    warning = " ".join(filter(None, (loss, warning, replica.warning)))
    del replica  # The survey needs the memory.
    survey = survey_and_checkpoint(volume, read_lineage([ledger]), say, Reading())
    if survey.sound and not survey.opened:
        raise NotRestored(f"The service was not open at TxID {survey.last_signed}. Choose a later signature.")
    return {
        "network": {"uid": head.ownership.owner.uid},
        "volume": order.volume,
        "recoveryCount": survey.recovery_count,
        "restoredFrom": ARCHIVE_NAME,
        "backup": ARCHIVE_NAME,
        "backupCreatedAt": head.archived_at.isoformat() if head.archived_at and wanted is None else None,
        "backupWarning": warning or None,
        "restoreDigest": order.digest,
        "ccfVersions": versions.model_dump(by_alias=True) if versions is not None else None,
    }


def _later_backup(store: BackupStore, head: Head) -> str | None:
    """Return a warning if a backup reaches further, for example because the network no longer has a CCFArchive."""
    for one in read_catalog(store).branches:
        keys = [service.key for service in Position.of(one).services]
        if head.service in keys and (keys[-1] != head.service or one.tx_id.seqno > head.seqno):
            return f"Backup {one.backup} reaches further than the archive, to TxID {one.tx_id}."
    return None


def _stop_at(wanted: TxID, head: Head, log: LogReader, replica: Replica, ledger: Path) -> str | None:
    """End the ledger at a signature of the current branch, or else of an abandoned one. Return a warning."""
    try:
        _cut(ledger, wanted)
    except NotRestored:
        for _, last in reversed(head.abandoned):
            if (branch := log.read_linked(last).head).seqno >= wanted.seqno:
                replica.catch_up(branch, wanted.seqno)
                with suppress(NotRestored):
                    _cut(ledger, wanted)
                    return f"A recovery abandoned this TxID. The service continued without it, to TxID {head.tx_id}."
        raise
    return f"The archive continues to TxID {head.tx_id}." if head.tx_id != wanted else None


def _cut(ledger: Path, wanted: TxID) -> None:
    """Remove the entries after a signature. Raises NotRestored, and changes nothing, if the ledger lacks it."""
    lineage = read_lineage([ledger])
    files = [*lineage.committed, *lineage.tail]
    kept = [one for one in files if one.first <= wanted.seqno]
    # The last kept file would hold the signature. The file before it only adds a suggestion to the error.
    signed = [tx_id for file in kept[-2:] for tx_id in _signatures(file)]
    if wanted not in signed:
        nearby = _nearest(signed, wanted)
        raise NotRestored(f"The archive has no signature with TxID {wanted}. Nearest signed TxIDs: {nearby}.")
    later_files = files[len(kept) :]
    for file in later_files:
        file.path.unlink()
    if wanted != signed[-1]:  # Otherwise, the file already ends with this signature, and a closed chunk stays closed.
        _shorten(ledger, kept[-1], wanted.seqno)


def _nearest(signed: list[TxID], wanted: TxID) -> str:
    """Return the signatures on both sides of a TxID, for a message."""
    before = sum(one.seqno < wanted.seqno for one in signed)
    return ", ".join(map(str, signed[max(0, before - 1) : before + 1])) or "none"


def _shorten(ledger: Path, file: LedgerFile, last_seqno: int) -> None:
    """Replace a file with an open chunk that ends at `last_seqno`."""
    entry_count = last_seqno - file.first + 1
    shortened = ledger / "cut"
    write_pieces(clean_copy(file.path, entry_count, closed=False), shortened)
    file.path.unlink()
    shortened.rename(ledger / f"ledger_{file.first}")


def _signatures(file: LedgerFile) -> list[TxID]:
    with file.path.open("rb") as opened:
        tables = (SIGNATURES_TABLE, SERVICE_SIGNATURES_TABLE)
        entries = read_entries(opened, file.path.stat().st_size, tables, file.first, 0)
        # The first entry of a recovered service removes the rows.
        rows = ((one, table) for one in entries if isinstance(one, Entry) for table in one.tables.values())
        return sorted({TxID(one.view, one.seqno) for one, table in rows if any(table.values())})
