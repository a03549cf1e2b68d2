"""Selects the files that make up one ledger from the generations on a volume.

Each node writes its own generation directory, so a ledger can span several of them. `branches` decides which files of
an older generation belong to the ledger.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.branches import join_generations
from ccf_operator.ccf.ledger.files import LedgerFile, ledger_file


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


def _ledger_files(directory: Path) -> list[LedgerFile]:
    files = (ledger_file(path) for path in directory.iterdir() if path.is_file() and not path.is_symlink())
    return sorted((f for f in files if f is not None), key=lambda f: (f.first, f.path.name))
