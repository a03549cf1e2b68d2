"""Manages `gen-<n>/history`, which holds the committed ledger files from before the generation's node started.

The files are links to older generations, or were received from another volume. CCF reads them and does not write that
part of the ledger again. A later recovery reads both directories as one ledger (CCF facts §14.3, §14.4).
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import NamedTuple
lazy import shutil

from ccf_operator.ccf.ledger.files import LedgerFile, chain, ledger_files
from ccf_operator.ccf.ledger.lineage import Lineage
from ccf_operator.contract.layout import HISTORY, LEDGER, SNAPSHOTS
from ccf_operator.contract.layout import generation as directory_name
from ccf_operator.runtime.disk_sync import sync_directory
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.durable_files import NO_LINKS, copy_file, link_file, make_directory
lazy from ccf_operator.ccf.ledger.snapshots import SnapshotFile, chunks_up_to, complete_snapshots, is_ignored, is_proven
lazy from ccf_operator.ccf.ledger.survey import Survey


class StartingPoint(NamedTuple):
    """A verified snapshot, and the committed files that hold the ledger up to it."""

    snapshot: SnapshotFile
    chunks: Sequence[LedgerFile]


def ledger_directories(volume: Path, lineage: Iterable[int]) -> list[Path]:
    """Return the directories that hold the ledger of these generations, oldest first."""
    found: list[Path] = []
    for number in lineage:
        generation = volume / directory_name(number)
        found += [generation / HISTORY] if (generation / HISTORY).is_dir() else []
        found.append(generation / LEDGER)
    return found


def snapshot_directories(volume: Path, lineage: Iterable[int]) -> list[Path]:
    """Return the snapshot directories of these generations."""
    return [volume / directory_name(number) / SNAPSHOTS for number in lineage]


def find_starting_point(
    directories: Sequence[Path], lineage: Lineage, found: Survey, least: int, say: Say, *, cose_only: bool
) -> StartingPoint | None:
    """Return the newest usable snapshot in `directories` with a seqno of at least `least`, or None.

    A snapshot is usable if `lineage` has all committed files up to it, and if `found`, the survey of `lineage`,
    verifies it. With `cose_only`, it must also have a COSE receipt. The result includes those files. Raises OSError.
    """
    for snapshot in complete_snapshots(directories):
        if snapshot.seqno < least:
            return None
        if is_ignored(snapshot, cose_only=cose_only):
            say("refused", snapshot=snapshot.path.name, why="this CCF version ignores snapshots with a JSON receipt")
            continue
        chunks = chunks_up_to(lineage.committed, snapshot.seqno)
        if chunks is not None and is_readable_and_proven(snapshot, found, say):
            return StartingPoint(snapshot, chunks)
    return None


def is_readable_and_proven(snapshot: SnapshotFile, found: Survey, say: Say) -> bool:
    """Return whether the surveyed ledger verifies a snapshot. A read error returns False, as snapshots are optional."""
    try:
        return is_proven(snapshot, found)
    except OSError as error:
        say("not-read", snapshot=snapshot.path.name, error=str(error))
        return False


def last_contiguous_seqno(directory: Path) -> int:
    """Return the last seqno that a directory's committed files reach from entry 1 without a gap. Raises OSError."""
    files = chain(ledger_files(directory))
    return (files[-1].last or 0) if files else 0


def link_files(files: Iterable[LedgerFile], directory: Path, otherwise: Callable[[Path, Path], None]) -> None:
    """Hard-link committed files into `directory`. Use `otherwise` if hard links are unsupported. Raises OSError."""
    for file in files:
        link_file(file.location, f"{directory}/{file.name}", otherwise)
    sync_directory(directory)


def symlink_or_copy(source: Path, target: Path) -> None:
    """Create a relative symbolic link to `source` at `target`, or a copy if the file system has no symbolic links.

    Unlike a hard link, the link breaks when the generation that holds `source` is deleted. Use this function only if
    `target` is no longer needed by then.
    """
    try:
        target.symlink_to(os.path.relpath(source, target.parent))
    except OSError as error:
        if error.errno not in NO_LINKS:
            raise
        copy_file(source, target)


def start_from(snapshot: SnapshotFile, generation: Path) -> int:
    """Link a snapshot from an older generation into `generation`, and return its seqno. Raises OSError."""
    link_file(snapshot.path, generation / SNAPSHOTS / snapshot.path.name, copy_file)
    sync_directory(generation / SNAPSHOTS)
    return snapshot.seqno


def keep_files(directory: Path, files: Iterable[LedgerFile]) -> None:
    """Delete everything except `files` from a directory. The generation's node must not have started.
    Raises OSError.
    """
    for name in set(os.listdir(directory)).difference(file.name for file in files):
        (directory / name).unlink()


def clear(directory: Path) -> None:
    """Empty a directory. The generation's node must not have started. Raises OSError."""
    shutil.rmtree(directory, ignore_errors=True)
    make_directory(directory)
