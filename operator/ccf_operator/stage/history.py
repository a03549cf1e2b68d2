"""What came before the files that a generation's node writes: `gen-<n>/history` has the committed files up to there.

They are links to files of older generations, or were received from another volume. CCF reads them, and need not write
that part of the ledger again; a later recovery reads both directories as one ledger (CCF facts §14.3, §14.4).
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from ccf_operator.ccf.ledger.files import LedgerFile, chain
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.contract.layout import HISTORY, LEDGER, SNAPSHOTS
from ccf_operator.contract.layout import generation as directory_name
from ccf_operator.stage.durable_files import NO_LINKS, copy_file, link_file, make_directory, sync_directory

if TYPE_CHECKING:
    from ccf_operator.ccf.ledger.snapshots import SnapshotFile
    from ccf_operator.ccf.ledger.survey import Survey
    from ccf_operator.stage.surveying import Say


@dataclass(frozen=True)
class StartingPoint:
    """A snapshot that the ledger proves, and the committed files that hold the ledger up to it."""

    snapshot: SnapshotFile
    chunks: Sequence[LedgerFile]


def ledger_directories(volume: Path, lineage: Iterable[int]) -> list[Path]:
    """The directories that together hold the ledger of these generations, the oldest first."""
    found: list[Path] = []
    for number in lineage:
        generation = volume / directory_name(number)
        found += [generation / HISTORY] if (generation / HISTORY).is_dir() else []
        found.append(generation / LEDGER)
    return found


def snapshot_directories(volume: Path, lineage: Iterable[int]) -> list[Path]:
    """Where the snapshots of these generations are."""
    return [volume / directory_name(number) / SNAPSHOTS for number in lineage]


def find_starting_point(
    directories: Sequence[Path], lineage: Lineage, found: Survey, least: int, say: Say
) -> StartingPoint | None:
    """The newest snapshot at or after the seqno `least` that a node can start from; None: there is none.

    `found` is the survey of `lineage`. Raises OSError.
    """
    from ccf_operator.ccf.ledger.snapshots import chunks_up_to, complete_snapshots

    for snapshot in complete_snapshots(directories):
        if snapshot.seqno < least:
            return None
        chunks = chunks_up_to(lineage.committed, snapshot.seqno)
        if chunks is not None and is_readable_and_proven(snapshot, found, say):
            return StartingPoint(snapshot, chunks)
    return None


def is_readable_and_proven(snapshot: SnapshotFile, found: Survey, say: Say) -> bool:
    """Whether the surveyed ledger proves a snapshot. One that cannot be read is not proven: the ledger does without."""
    from ccf_operator.ccf.ledger.snapshots import is_proven

    try:
        return is_proven(snapshot, found)
    except OSError as error:
        say("not-read", snapshot=snapshot.path.name, error=str(error))
        return False


def held_up_to(directory: Path) -> int:
    """The seqno up to which a directory's committed files hold the ledger from its first entry on. Raises OSError."""
    files = chain(read_lineage([directory]).committed)
    return (files[-1].last or 0) if files else 0


def link_files(files: Iterable[LedgerFile], directory: Path, otherwise: Callable[[Path, Path], None]) -> None:
    """Give committed files a name in `directory` too; `otherwise` does it where there are no hard links.

    Raises OSError.
    """
    for file in files:
        link_file(file.path, directory / file.path.name, otherwise)
    sync_directory(directory)


def link_by_path(source: Path, target: Path) -> None:
    """Name a file by its relative path, for whoever needs it no longer than the generation is there that it is of.

    It is copied where the file system has no links of any kind.
    """
    try:
        target.symlink_to(os.path.relpath(source, target.parent))
    except OSError as error:
        if error.errno not in NO_LINKS:
            raise
        copy_file(source, target)


def start_from(snapshot: SnapshotFile, generation: Path) -> int:
    """Have the node of a generation start from a snapshot of an older one; its seqno. Raises OSError."""
    link_file(snapshot.path, generation / SNAPSHOTS / snapshot.path.name, copy_file)
    sync_directory(generation / SNAPSHOTS)
    return snapshot.seqno


def keep_files(directory: Path, files: Iterable[LedgerFile]) -> None:
    """Remove all others from a directory of a generation whose node has not started. Raises OSError."""
    names = {file.path.name for file in files}
    for path in directory.iterdir():
        if path.name not in names:
            path.unlink()


def clear(directory: Path) -> None:
    """Empty a directory of a generation whose node has not started. Raises OSError."""
    shutil.rmtree(directory, ignore_errors=True)
    make_directory(directory)
