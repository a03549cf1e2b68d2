"""Transaction identifiers: `view.seqno`, ordered by view first (CCF facts §8.3)."""

from __future__ import annotations

from typing import NamedTuple


class TxID(NamedTuple):
    """A position in a ledger. Comparison is by view, then seqno, as tuples compare."""

    view: int
    seqno: int

    def __str__(self) -> str:
        return f"{self.view}.{self.seqno}"

    @classmethod
    def parse(cls, text: str) -> TxID:
        """Parse `view.seqno`, where both parts are decimal. Raises ValueError for any other text."""
        view, dot, seqno = text.partition(".")
        if not dot or not (view.isascii() and view.isdigit() and seqno.isascii() and seqno.isdigit()):
            raise ValueError(f"not a transaction id (view.seqno): {text!r}")
        return cls(int(view), int(seqno))


def recovered_tx_id(create: TxID) -> TxID:
    """Return the last TxID of the ledger that a service was recovered from, given the service's creation TxID.

    A recovered service starts two views and one seqno after the last signature that it found (CCF facts §2, §8.3).
    Raises ValueError if `create` cannot be the result of a recovery.
    """
    if create.view <= 2 or create.seqno <= 1:
        raise ValueError(f"{create} cannot be the creation TxID of a recovered service")
    return TxID(create.view - 2, create.seqno - 1)
