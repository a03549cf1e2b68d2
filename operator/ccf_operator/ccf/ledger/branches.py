"""Which files of an older generation belong to the ledger that a newer one goes on with (CCF facts §14.3, §14.4).

An older generation may hold committed files of a branch that was not chosen: the newer one then began before their end,
and its create transaction stands where they have another entry. It may also hold what a joiner has written once more,
or was about to, perhaps in files that begin elsewhere. So where both have entries at the same seqnos, the last one that
both have is compared: entries are signed as a whole, and two ledgers that agree there agree up to there.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from ccf_operator.ccf.ledger.entries import Damaged, Run, TornTail, read_entries
from ccf_operator.ccf.ledger.files import LedgerFile


class Joined(NamedTuple):
    """Files of one ledger; `doubt` says why that cannot be told for sure of some."""

    files: list[LedgerFile]
    doubt: str | None = None


def join_generations(newer: Sequence[LedgerFile], older: Sequence[LedgerFile]) -> Joined:
    """The files of a newer generation, and those of an older one that belong to the same ledger and add to it.

    The older ones are committed, with names that tell where they end. Files are read only where both hold entries at
    the same seqnos and have different names. Raises OSError.
    """
    names = {file.path.name for file in newer}
    others = [file for file in older if file.path.name not in names]
    began = _last_run(newer)
    before = [file for file in others if (file.last or 0) < began]
    if len(before) == len(others):
        return Joined([*newer, *before])
    try:
        held = _Entries(newer), _Entries(older)
        common = min(entries.end for entries in held)
        if common < began:
            raise Damaged(f"nothing is left of what the node wrote from {began} on")
        same = len({entries.digest(common) for entries in held}) == 1
    except (Damaged, TornTail) as damage:
        doubt = f"{others[-1].path.name} may be of another branch, or of this one: {damage}"
        return Joined([*newer, *before], doubt)
    if not same:
        return Joined([*newer, *before])
    if held[0].end >= held[1].end:
        return Joined([*newer, *(file for file in others if not held[0].cover(file))])
    return Joined([*older, *(file for file in newer if not held[1].cover(file))])


def _last_run(files: Iterable[LedgerFile]) -> int:
    """Where the last files begin that follow one another without a gap, by their names; of none, beyond all."""
    began, following = 1 << 64, 0
    for file in sorted(files, key=lambda file: file.first):
        if began == 1 << 64 or file.first > following:
            began = file.first
        following = max(following, file.last + 1 if file.last is not None else 1 << 64)
    return began


class _Entries:
    """What the files of a generation hold. Raises Damaged, TornTail (of committed files), OSError."""

    def __init__(self, files: Sequence[LedgerFile]) -> None:
        self._files = [(file, file.last if file.last is not None else _end(file)) for file in files]
        self.end = max((last for _, last in self._files), default=0)

    def digest(self, seqno: int) -> bytes:
        """That of the entry at this seqno."""
        for file, last in self._files:
            if file.first <= seqno <= last:
                return _leaves(file)[seqno - file.first]
        raise Damaged(f"no file holds entry {seqno}")

    def cover(self, file: LedgerFile) -> bool:
        """Whether they hold all that a file does."""
        seqno, last = file.first, file.last if file.last is not None else _end(file)
        while seqno <= last:
            reached = max((end for other, end in self._files if other.first <= seqno <= end), default=0)
            if not reached:
                return False
            seqno = reached + 1
        return True


def _end(file: LedgerFile) -> int:
    return file.first + len(_leaves(file)) - 1


def _leaves(file: LedgerFile) -> list[bytes]:
    """Digests of the entries of a file. One that is open may end within an entry."""
    found: list[bytes] = []
    with file.path.open("rb") as opened:
        try:
            for read in read_entries(opened, file.path.stat().st_size, (), file.first, 0):
                found += read.leaves if isinstance(read, Run) else [read.leaf]
        except TornTail:
            if file.committed:
                raise
    return found
