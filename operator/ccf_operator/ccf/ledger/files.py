"""Names of the files in a ledger directory, and which of them make up a ledger (CCF facts §4.1).

`ledger_<a>-<b>.committed` is complete and immutable; `ledger_<a>` is open or complete but not committed;
`.recovery` marks what was written while a recovery was unfinished; `.ignored` is set aside.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.branches import join_generations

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


@dataclass(frozen=True)
class Lineage:
    """The files of the generations that together hold one ledger.

    `committed`: every committed file; `tail`: what only the newest generation's node had and must be copied for a
    recovery, in ledger order (CCF facts §4.4); `set_aside`: why files of the newest generation are not part of it;
    `undecided`: why it cannot be told whether files of older generations are.
    """

    committed: tuple[LedgerFile, ...]
    tail: tuple[LedgerFile, ...]
    set_aside: tuple[str, ...] = ()
    undecided: tuple[str, ...] = ()

    @property
    def committed_end(self) -> int:
        """The last seqno that a committed file's name claims; 0 if there is none."""
        return _end(self.committed)

    @property
    def empty(self) -> bool:
        """Whether there is no file of a ledger at all."""
        return not self.committed and not self.tail


def read_lineage(ledgers: Sequence[Path]) -> Lineage:
    """The lineage in these ledger directories, oldest generation first. Raises OSError.

    Of older generations only `*.committed` counts: their uncommitted files were copied when they became ancestors. What
    they have of a branch that was not chosen is left out (`branches`). Of files of one name the newest one's counts.
    """
    generations = [_ledger_files(directory) for directory in ledgers]
    newest = [f for f in (generations[-1] if generations else []) if not f.settled]
    files = [f for f in (generations[-1] if generations else []) if f.settled]
    end = _end(files)
    files += [f for f in newest if f.first > end]
    undecided: list[str] = []
    for older in reversed(generations[:-1]):
        files, doubt = join_generations(files, [f for f in older if f.settled])
        undecided += [doubt] if doubt is not None else []
    committed = sorted((f for f in files if f.settled), key=lambda f: (f.first, f.path.name))
    end = _end(committed)
    tail: dict[str, LedgerFile] = {}
    set_aside: list[str] = []
    for file in sorted(newest, key=lambda f: (f.first, f.recovery)):
        if file.first <= end:
            # CCF would take such a leftover for the end of the ledger and lose what follows it (CCF facts §4.3).
            set_aside.append(f"{file.path.name}: left over, committed files reach to {end}")
        elif file.settled_name in tail:
            set_aside.append(f"{file.path.name}: there is a {file.settled_name} too")
        else:
            tail[file.settled_name] = file
    return Lineage(tuple(committed), tuple(tail.values()), tuple(set_aside), tuple(undecided))


def _end(files: Iterable[LedgerFile]) -> int:
    return max((f.last for f in files if f.last is not None), default=0)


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


def _ledger_files(directory: Path) -> list[LedgerFile]:
    files = (ledger_file(path) for path in directory.iterdir() if path.is_file() and not path.is_symlink())
    return sorted((f for f in files if f is not None), key=lambda f: (f.first, f.path.name))
