"""Keeps a verified snapshot where the node does not delete it (CCF facts §5).

CCF deletes its oldest snapshots without knowing whether the newer ones are usable. Those can be unfinished, lost in a
power failure, or ahead of the node's ledger.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from ccf_operator.ccf.ledger.snapshots import KEPT, SnapshotFile, complete_snapshots
from ccf_operator.runtime.disk_sync import sync_directory, sync_file
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.durable_files import copy_file, link_file, make_directory
from ccf_operator.stage.room import require_room
lazy from ccf_operator.ccf.ledger.survey import Survey

CATCH_UP_READS = 3
"""How often a reader continues a survey for which `is_outdated` is true. Each read is shorter than the one before."""

_ROOM_FOR_COPY = 4
"""The free space that a copy needs, as a multiple of the snapshot's size. A node exits on a full disk."""


def is_outdated(survey: Survey, directories: Iterable[Path]) -> bool:
    """Return whether the node may delete all snapshots that a survey verifies, because it has written newer ones.

    One newer snapshot is normal, because its evidence is in the file that is still open. Raises OSError.
    """
    return sum(snapshot.evidence > survey.signed_seqno for snapshot in complete_snapshots(directories)) > 1


def keep_snapshot(directory: Path, snapshot: SnapshotFile, say: Say) -> None:
    """Protect a verified snapshot in a node's snapshot directory, and release the older ones.

    `directory` is the writable mount of that directory. A failure is only logged, and releases no snapshot.
    """
    kept = directory / KEPT
    try:
        if snapshot.path.parent.name != KEPT:
            _link_durably(directory / snapshot.path.name, kept)
        for older in complete_snapshots([kept]):
            if older.seqno < snapshot.seqno:
                older.path.unlink(missing_ok=True)
    except OSError as error:
        say("not-kept", snapshot=snapshot.path.name, error=str(error))


def keep_starting_snapshot(directory: Path, seqno: int, say: Say) -> None:
    """Protect the snapshot that a joiner starts from. Its backfill needs it, and no scrub runs before that ends."""
    for snapshot in complete_snapshots([directory]):
        if snapshot.seqno == seqno:
            keep_snapshot(directory, snapshot, say)


def _link_durably(source: Path, kept: Path) -> None:
    sync_file(source)  # A backup node does not sync the snapshots that it fetches.
    with suppress(FileExistsError):
        make_directory(kept)
    partial = source.with_name(f".{source.name}.part")
    partial.unlink(missing_ok=True)  # left by a process that was killed
    try:
        link_file(source, partial, _copy_if_there_is_room)
        partial.replace(kept / source.name)
    finally:
        partial.unlink(missing_ok=True)
    sync_directory(kept)


def _copy_if_there_is_room(source: Path, target: Path) -> None:
    require_room(target.parent, _ROOM_FOR_COPY * source.stat().st_size)
    copy_file(source, target)


def delete_snapshot(path: Path) -> None:
    """Delete a snapshot from its node's directory, whether or not it is kept. Raises OSError."""
    path.unlink(missing_ok=True)
    if path.parent.name == KEPT:
        (path.parent.parent / path.name).unlink(missing_ok=True)
