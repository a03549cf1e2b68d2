"""Decides which part of the ledger on its own volume a joiner can reuse (rules 11 and 17).

A joiner's history has only committed files, so uncommitted entries are no reason to reject the files before them.
"""

from __future__ import annotations

from enum import StrEnum
from typing import NamedTuple

from ccf_operator.model.txid import TxID


class Match(StrEnum):
    """What is known about a volume's files and the ledger that the joiner joins."""

    PROVEN = "Proven"
    """The files are part of that ledger. The joiner can also start from a snapshot that they lead up to."""
    UNCONFIRMED = "Unconfirmed"
    """The files may be from another branch. They count only if the later files from a sender pod continue them."""
    OTHER_SERVICE = "OtherService"


class Reuse(NamedTuple):
    """A joiner keeps the committed files that end at or before the seqno `up_to`."""

    match: Match
    up_to: int


def judge_reuse(
    *, service: str | None, committed: TxID, last: TxID | None, planned_service: str, until: TxID | None
) -> Reuse:
    """Return what a joiner can reuse of a ledger of `service` whose committed files are intact and end at `committed`.

    `last` is the ledger's last entry, or None if damage hides it. `until` is where a recovery ended the ledger of
    `planned_service`, or None if that service still runs. After an approved loss, committed files can reach further.
    """
    if service != planned_service:
        return Reuse(Match.OTHER_SERVICE, 0)
    if until is None:
        return Reuse(Match.PROVEN, committed.seqno)
    up_to = min(committed.seqno, until.seqno)
    if committed.view == until.view:  # One primary wrote both, so one ledger is the start of the other.
        return Reuse(Match.PROVEN, up_to)
    # A ledger that ends in the winner's view was copied from that view's primary too. An earlier view proves nothing:
    # a later primary can commit older entries that the winner never had, and a power cut can erase that later view.
    ends_in_winners_view = last is not None and last.view == until.view
    if ends_in_winners_view and committed.seqno <= until.seqno:
        return Reuse(Match.PROVEN, up_to)
    return Reuse(Match.UNCONFIRMED, up_to)


def last_shared_signature(*, service: str | None, signed: TxID | None, planned_service: str, until: TxID) -> int:
    """Return the seqno of the last signature that a ledger is proven to share with the recovered one, or 0.

    The ledger belongs to `service`, and is verified up to the signature `signed`. A recovery ended the ledger of
    `planned_service` at the signature `until`. One primary wrote both ledgers only if these have the same view.
    """
    if service != planned_service or signed is None or signed.view != until.view:
        return 0
    return min(signed.seqno, until.seqno)
