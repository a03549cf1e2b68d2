"""Finds and verifies snapshots, which hold the state of a service after a signature (CCF facts §5, §14.2).

A node that starts from a snapshot does not read or copy the earlier ledger. A snapshot from another ledger can freeze a
service without any log message, so a snapshot is used only if the ledger records its digest.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.files import SNAPSHOT_NAME, LedgerFile, chain
from ccf_operator.inputs.limits import SNAPSHOT_RECEIPT
lazy from ccf_operator.ccf.ledger.receipts import BadReceipt, is_json, verify_receipt
lazy from ccf_operator.ccf.ledger.survey import Survey

KEPT = "kept"
"""The subdirectory of a snapshot directory from which CCF deletes nothing. CCF does not read it either.

It must be inside that directory, because a hard link works only within one mount.
"""

_UNFINISHED = re.compile(r"\.?snapshot_\d+_(?P<evidence>\d+)(\.committed\.part)?")
_HEADER = 8
_PIECE = 1 << 20


@dataclass(frozen=True)
class SnapshotFile:
    """A snapshot file that is named as complete. It holds the state after the signature at `seqno`."""

    path: Path
    seqno: int
    evidence: int
    """The seqno of the entry that records the snapshot's digest."""


def snapshot_file(path: Path) -> SnapshotFile | None:
    """Parse a file name. Return None if it is not the name of a complete snapshot."""
    match = SNAPSHOT_NAME.fullmatch(path.name)
    return SnapshotFile(path, int(match["seqno"]), int(match["evidence"])) if match is not None else None


def complete_snapshots(directories: Iterable[Path]) -> list[SnapshotFile]:
    """Return the complete snapshots in these directories, newest first, skipping missing ones. Raises OSError.

    A running node can delete a listed snapshot at any time, unless it is in `KEPT`.
    """
    found = (snapshot_file(path) for directory in directories for path in _files_with_kept(directory))
    return sorted((one for one in found if one is not None), key=lambda one: one.seqno, reverse=True)


def _files_with_kept(directory: Path) -> Iterable[Path]:
    """List each name once, with the path that the node does not delete if there is one."""
    return {path.name: path for path in _files([directory, directory / KEPT])}.values()


def unfinished_snapshots(directories: Iterable[Path], before: int) -> list[Path]:
    """Return the incomplete snapshot files whose evidence has a seqno below `before`. Raises OSError.

    A snapshot's evidence is the ledger entry that records its digest. A node completes a snapshot when that entry is
    committed, but only if the node is still the primary. A process that is killed during a download also leaves an
    incomplete snapshot, with the suffix `.part`.
    """
    found = ((path, _UNFINISHED.fullmatch(path.name)) for path in _files(directories))
    return [path for path, name in found if name is not None and int(name["evidence"]) < before]


def _files(directories: Iterable[Path]) -> list[Path]:
    """List the files. Snapshots are optional, so a missing or unreadable directory counts as empty."""
    found: list[Path] = []
    for directory in directories:
        with suppress(FileNotFoundError, PermissionError):
            found += [path for path in directory.iterdir() if path.is_file()]
    return found


def is_proven(snapshot: SnapshotFile, survey: Survey) -> bool:
    """Return whether the surveyed ledger records this snapshot's digest, and its receipt is valid. Raises OSError."""
    expected = survey.snapshots.get(snapshot.seqno)
    if expected is None:
        return False
    digest, receipt = _read(snapshot.path)
    if digest.hex() != expected:
        return False
    # The service that created the snapshot signed its receipt. The survey has only the certificate of the current
    # service, so the signer is not checked for an older snapshot.
    signed_by_present = survey.opened_at is not None and snapshot.seqno >= survey.opened_at
    return _is_valid_receipt(receipt, digest, survey.service_certificate if signed_by_present else None)


def is_signed_by_service(snapshot: SnapshotFile, certificate: str) -> bool:
    """Return whether a snapshot's receipt proves that it belongs to the service with this certificate (PEM).

    This check needs no ledger. A snapshot from an earlier service fails it. Raises OSError.
    """
    digest, receipt = _read(snapshot.path)
    return _is_valid_receipt(receipt, digest, certificate)


def is_ignored(snapshot: SnapshotFile, *, cose_only: bool) -> bool:
    """Return whether a node would ignore a snapshot. With `cose_only`, its CCF version reads no JSON receipt.

    The file decides, because the versions that wrote a restored or adopted ledger can be unknown. An unreadable file
    is not reported here, because it fails verification.
    """
    if not cose_only:
        return False
    try:
        with snapshot.path.open("rb") as file:
            file.seek(_HEADER + _state_size(file.read(_HEADER)))
            return is_json(file.read(1))
    except OSError:
        return False


def _state_size(header: bytes) -> int:
    """The upper 48 bits of a snapshot's header hold the size of the state, which the receipt follows."""
    return int.from_bytes(header, "little") >> 16


def _is_valid_receipt(receipt: bytes, digest: bytes, certificate: str | None) -> bool:
    try:
        verify_receipt(receipt, digest, certificate)
    except BadReceipt:
        return False
    return True


def _read(path: Path) -> tuple[bytes, bytes]:
    """Return the SHA-256 of a snapshot's header and state, and its receipt. Both are empty if the file is truncated."""
    with path.open("rb") as file:
        header = file.read(_HEADER)
        left = _state_size(header)
        digest = hashlib.sha256(header)
        while left and (piece := file.read(min(left, _PIECE))):
            digest.update(piece)
            left -= len(piece)
        receipt = file.read(SNAPSHOT_RECEIPT.maximum)  # a longer one is cut off and fails verification
    return (digest.digest(), receipt) if len(header) == _HEADER and not left else (b"", b"")


def chunks_up_to(files: Iterable[LedgerFile], seqno: int) -> list[LedgerFile] | None:
    """Return the committed files that hold exactly the entries from 1 to `seqno`, in order.

    Return None if there is a gap, or if no file ends at `seqno`. Every node closes its ledger file (a chunk) at a
    snapshot, so None for a snapshot's seqno means that files are missing.
    """
    found = chain(file for file in files if file.last is not None and file.last <= seqno)
    return found if (found[-1].last if found else 0) == seqno else None
