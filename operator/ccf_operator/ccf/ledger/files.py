"""Reads the names of the files in a ledger directory (CCF facts §4.1).

`ledger_<a>-<b>.committed` is complete and immutable; `ledger_<a>` is open or complete but not committed;
`.recovery` marks what was written while a recovery was unfinished; `.ignored` is set aside.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

_NAME = re.compile(r"ledger_(?P<first>\d+)(?:-(?P<last>\d+))?(?P<committed>\.committed)?(?P<recovery>\.recovery)?")
RECOVERY_SUFFIX = ".recovery"


@dataclass(frozen=True)
class LedgerFile:
    """A file of a ledger that is not set aside. `last` is None where the name does not tell."""

    path: Path
    first: int
    last: int | None
    committed: bool
    recovery: bool

    @property
    def settled(self) -> bool:
        """Whether it is complete and committed, and of no unfinished recovery."""
        return self.committed and not self.recovery

    @property
    def settled_name(self) -> str:
        """The name without the mark of an unfinished recovery."""
        return self.path.name.removesuffix(RECOVERY_SUFFIX)


def ledger_file(path: Path) -> LedgerFile | None:
    """What the name says; None for anything that is not a file of a ledger, or is set aside."""
    match = _NAME.fullmatch(path.name)
    if match is None:
        return None
    first, last = int(match["first"]), int(match["last"]) if match["last"] else None
    if last is not None and last < first:
        return None
    return LedgerFile(path, first, last, bool(match["committed"]), bool(match["recovery"]))


def chain(files: Iterable[LedgerFile]) -> list[LedgerFile]:
    """The committed files that hold the ledger from its first entry on, each beginning where the one before it ends.

    Of several that begin alike it is the longest.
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
