"""Parses the names of the files in a ledger directory (CCF facts §4.1).

`ledger_<a>-<b>.committed` is complete and immutable. `ledger_<a>` is open, or complete but not committed. The suffix
`.recovery` marks a file that was written during an unfinished recovery. CCF does not use `.ignored` files.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

_NAME = re.compile(r"ledger_(?P<first>\d+)(?:-(?P<last>\d+))?(?P<committed>\.committed)?(?P<recovery>\.recovery)?")
RECOVERY_SUFFIX = ".recovery"
SNAPSHOT_NAME = re.compile(r"snapshot_(?P<seqno>\d+)_(?P<evidence>\d+)\.committed")
"""The name of a complete snapshot. It is here so that the plugin can check it without loading the ledger reader."""


class LedgerFile(NamedTuple):
    """A ledger file that is not marked as ignored. `last` is None if the name has no last seqno."""

    directory: Path
    name: str
    first: int
    last: int | None
    committed: bool
    recovery: bool

    @property
    def path(self) -> Path:
        """The file's path. It is not stored, because it would more than double the memory for a long ledger."""
        return self.directory / self.name

    @property
    def location(self) -> str:
        """The file's path as a string, which is much faster to build."""
        return f"{self.directory}/{self.name}"

    def stat(self) -> os.stat_result:
        """Return the file's current metadata. Raises OSError."""
        return os.stat(self.location)

    @property
    def settled(self) -> bool:
        """Whether the file is committed and does not belong to an unfinished recovery."""
        return self.committed and not self.recovery

    @property
    def settled_name(self) -> str:
        """The file name without the `.recovery` suffix."""
        return self.name.removesuffix(RECOVERY_SUFFIX)


def ledger_file(path: Path) -> LedgerFile | None:
    """Parse a file name. Return None if it is not a ledger file, or is marked as ignored."""
    return named_file(path.parent, path.name)


def ledger_files(directory: Path) -> list[LedgerFile]:
    """List a directory's ledger files in order, except symbolic links. Raises OSError."""
    with os.scandir(directory) as entries:
        names = [entry.name for entry in entries if entry.is_file(follow_symlinks=False)]
    return sorted(filter(None, (named_file(directory, name) for name in sorted(names))), key=lambda file: file.first)


def named_file(directory: Path, name: str) -> LedgerFile | None:
    """Like `ledger_file`, but the files of a directory can share its path."""
    match = _NAME.fullmatch(name)
    if match is None:
        return None
    first, last = int(match["first"]), int(match["last"]) if match["last"] else None
    if last is not None and last < first:
        return None
    return LedgerFile(directory, name, first, last, bool(match["committed"]), bool(match["recovery"]))


def chain(files: Iterable[LedgerFile]) -> list[LedgerFile]:
    """Return the committed files that hold the ledger from its first entry, without gaps or overlaps.

    If several files start at the same seqno, use the longest.
    """
    longest: dict[int, LedgerFile] = {}
    for file in files:
        if file.settled and file.last is not None:
            known = longest.get(file.first)
            if known is None or (known.last or 0) < file.last:
                longest[file.first] = file
    found: list[LedgerFile] = []
    following = 1
    while following in longest:
        found.append(longest.pop(following))
        following = (found[-1].last or 0) + 1
    return found
