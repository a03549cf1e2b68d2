"""Parses the names of the files in a ledger directory (CCF facts §4.1).

`ledger_<a>-<b>.committed` is complete and immutable. `ledger_<a>` is open, or complete but not committed. The suffix
`.recovery` marks a file that was written during an unfinished recovery. CCF does not use `.ignored` files.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

_NAME = re.compile(r"ledger_(?P<first>\d+)(?:-(?P<last>\d+))?(?P<committed>\.committed)?(?P<recovery>\.recovery)?")
RECOVERY_SUFFIX = ".recovery"
SNAPSHOT_NAME = re.compile(r"snapshot_(?P<seqno>\d+)_(?P<evidence>\d+)\.committed")
"""The name of a complete snapshot. It is here so that the plugin can check it without loading the ledger reader."""


@dataclass(frozen=True)
class LedgerFile:
    """A ledger file that is not marked as ignored. `last` is None if the name has no last seqno."""

    path: Path
    first: int
    last: int | None
    committed: bool
    recovery: bool

    @property
    def settled(self) -> bool:
        """Whether the file is committed and does not belong to an unfinished recovery."""
        return self.committed and not self.recovery

    @property
    def settled_name(self) -> str:
        """The file name without the `.recovery` suffix."""
        return self.path.name.removesuffix(RECOVERY_SUFFIX)


def ledger_file(path: Path) -> LedgerFile | None:
    """Parse a file name. Return None if it is not a ledger file, or is marked as ignored."""
    match = _NAME.fullmatch(path.name)
    if match is None:
        return None
    first, last = int(match["first"]), int(match["last"]) if match["last"] else None
    if last is not None and last < first:
        return None
    return LedgerFile(path, first, last, bool(match["committed"]), bool(match["recovery"]))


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
    following: int | None = 1
    while following is not None and (file_there := longest.get(following)) is not None:
        found.append(file_there)
        following = file_there.last + 1 if file_there.last is not None else None
    return found
