"""Selects the files that make up one ledger from the generations on a volume.

Each node writes its own generation directory, so a ledger can span several of them. `branches` decides which files of
an older generation belong to the ledger.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.branches import join_generations, last_run
from ccf_operator.ccf.ledger.files import LedgerFile, ledger_files
from ccf_operator.contract.layout import HISTORY


@dataclass(frozen=True)
class Lineage:
    """The files, from one or more generations, that hold one ledger.

    `committed` holds every committed file. `tail` holds the uncommitted files of the newest generation in ledger order,
    which a recovery must copy (CCF facts §4.4).

    The other two fields hold messages for users. `set_aside` explains why each ignored file of the newest generation is
    ignored. `undecided` has one message for each older generation that could not be compared with the newer ones, so
    that it is unknown whether all its files belong to the ledger.
    """

    committed: tuple[LedgerFile, ...]
    tail: tuple[LedgerFile, ...]
    set_aside: tuple[str, ...] = ()
    undecided: tuple[str, ...] = ()

    @property
    def committed_end(self) -> int:
        """The last seqno in the names of the committed files, or 0 if there are none."""
        return _end(self.committed)

    @property
    def empty(self) -> bool:
        """Whether there are no ledger files."""
        return not self.committed and not self.tail


def read_lineage(ledgers: Sequence[Path]) -> Lineage:
    """Select the files of one ledger from these directories, given oldest generation first. Raises OSError.

    Only the committed files of older generations are used, because their uncommitted files were copied into the next
    generation. Files from a branch that a recovery did not choose are omitted (see `branches`). If several generations
    have a file with the same name, the newest generation's file is used.
    """
    files = ledger_files(ledgers[-1]) if ledgers else []
    newest = [f for f in files if not f.settled]
    files = [f for f in files if f.settled]
    end = _end(files)
    files += [f for f in newest if f.first > end]
    undecided: list[str] = []
    has_written = bool(files)
    has_history = False
    names = {f.name for f in files}
    for directory in reversed(ledgers[:-1]):
        if has_history and directory.name == HISTORY:
            continue  # Each generation links the whole ledger again, so an older history adds nothing.
        if not names.issuperset(name for name in os.listdir(directory) if name.endswith(".committed")):
            files, doubt = join_generations(files, [f for f in ledger_files(directory) if f.settled])
            undecided += [doubt] if doubt is not None else []
            names = {f.name for f in files}
        has_history |= has_written and directory.name == HISTORY and last_run(files) == 1
    committed = sorted((f for f in files if f.settled), key=lambda f: (f.first, f.name))
    end = _end(committed)
    tail: dict[str, LedgerFile] = {}
    set_aside: list[str] = []
    for file in sorted(newest, key=lambda f: (f.first, f.recovery)):
        if file.first <= end:
            # CCF would treat this stale file as the end of the ledger and lose later entries (CCF facts §4.3).
            set_aside.append(f"{file.name} is ignored because committed files already reach seqno {end}.")
        elif file.settled_name in tail:
            set_aside.append(f"{file.name} is ignored because {file.settled_name} also exists.")
        else:
            tail[file.settled_name] = file
    return Lineage(tuple(committed), tuple(tail.values()), tuple(set_aside), tuple(undecided))


def _end(files: Iterable[LedgerFile]) -> int:
    return max((f.last for f in files if f.last is not None), default=0)
