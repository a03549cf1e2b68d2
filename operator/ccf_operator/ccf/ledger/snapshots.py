"""Snapshots: files with a service's state after a signature, and what proves them (CCF facts §5, §14.2).

A node that starts from one reads and copies nothing of the ledger before it. One that does not belong to its ledger can
freeze a service without a log line, so one is used only if the ledger itself tells its digest.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.files import LedgerFile, chain
from ccf_operator.ccf.ledger.receipts import BadReceipt, verify_receipt
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.model.limits import SNAPSHOT_RECEIPT

_NAME = re.compile(r"snapshot_(?P<seqno>\d+)_(?P<evidence>\d+)\.committed")
_UNFINISHED = re.compile(r"\.?snapshot_\d+_(?P<evidence>\d+)(\.committed\.part)?")
_HEADER = 8
_PIECE = 1 << 20


@dataclass(frozen=True)
class SnapshotFile:
    """A snapshot whose name says that it is complete: the state after the signature at `seqno`."""

    path: Path
    seqno: int
    evidence: int
    """Seqno of the entry that tells its digest."""


def snapshot_file(path: Path) -> SnapshotFile | None:
    """What the name says; None for anything that is not a complete snapshot."""
    match = _NAME.fullmatch(path.name)
    return SnapshotFile(path, int(match["seqno"]), int(match["evidence"])) if match is not None else None


def complete_snapshots(directories: Iterable[Path]) -> list[SnapshotFile]:
    """Those in these directories, the newest first; a directory need not be there. Raises OSError."""
    found = (snapshot_file(path) for path in _files(directories))
    return sorted((one for one in found if one is not None), key=lambda one: one.seqno, reverse=True)


def unfinished_snapshots(directories: Iterable[Path], before: int) -> list[Path]:
    """Snapshots that are not complete though their evidence is in the ledger before this seqno. Raises OSError.

    A node completes a snapshot once its evidence is committed. One that was no primary by then never does; nor does
    whoever was killed while it fetched one, whose name ends with `.part`.
    """
    found = ((path, _UNFINISHED.fullmatch(path.name)) for path in _files(directories))
    return [path for path, name in found if name is not None and int(name["evidence"]) < before]


def _files(directories: Iterable[Path]) -> list[Path]:
    """Nobody fails for want of a snapshot: a directory that may not be read counts as empty."""
    found: list[Path] = []
    for directory in directories:
        with suppress(FileNotFoundError, PermissionError):
            found += [path for path in directory.iterdir() if path.is_file()]
    return found


def is_proven(snapshot: SnapshotFile, survey: Survey) -> bool:
    """Whether the ledger that was surveyed tells the digest of the state in this very file, and the receipt holds.

    Raises OSError.
    """
    expected = survey.snapshots.get(snapshot.seqno)
    if expected is None:
        return False
    digest, receipt = _read(snapshot.path)
    if digest.hex() != expected:
        return False
    # It is signed when the service of then is still there; of those before the present one the survey has no key.
    signed_by_present = survey.opened_at is not None and snapshot.seqno >= survey.opened_at
    return _holds(receipt, digest, survey.service_certificate if signed_by_present else None)


def is_signed_by_service(snapshot: SnapshotFile, certificate: str) -> bool:
    """Whether a snapshot's receipt proves that its digest is in the ledger of the service with this certificate (PEM).

    It needs no ledger. One of a service before that does not pass. Raises OSError.
    """
    digest, receipt = _read(snapshot.path)
    return _holds(receipt, digest, certificate)


def _holds(receipt: bytes, digest: bytes, certificate: str | None) -> bool:
    try:
        verify_receipt(receipt, digest, certificate)
    except BadReceipt:
        return False
    return True


def _read(path: Path) -> tuple[bytes, bytes]:
    """SHA-256 of the state in a snapshot with its header, and the receipt that follows; both empty if it is cut off.

    The header has the size of the state in its upper 48 bits.
    """
    with path.open("rb") as file:
        header = file.read(_HEADER)
        left = int.from_bytes(header, "little") >> 16
        digest = hashlib.sha256(header)
        while left and (piece := file.read(min(left, _PIECE))):
            digest.update(piece)
            left -= len(piece)
        receipt = file.read(SNAPSHOT_RECEIPT.maximum)  # a longer one is cut off and fails verification
    return (digest.digest(), receipt) if len(header) == _HEADER and not left else (b"", b"")


def chunks_up_to(files: Iterable[LedgerFile], seqno: int) -> list[LedgerFile] | None:
    """The committed files that hold all entries from the first to this one, and none beyond; None: there are no such.

    A snapshot ends a chunk on every node, so that there are, where nothing is missing.
    """
    found = chain(file for file in files if file.last is not None and file.last <= seqno)
    return found if (found[-1].last if found else 0) == seqno else None
