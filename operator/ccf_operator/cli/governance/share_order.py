"""Refuses a proposal that could leave recovery shares that cannot decrypt the ledger (CCF facts §6.6).

A new ledger secret takes effect in the next transaction. Shares that the same proposal issues after the rekey are
therefore shares of the previous secret, and they replace the correct ones.
"""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.ccf.governance.messages import Action
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions.session import Session

_REKEYS = {"remove_member", "trigger_ledger_rekey"}
_ISSUES_SHARES = {"set_recovery_threshold", "set_service_configuration", "trigger_recovery_shares_refresh"}

_BUILT_IN_TEXT = {
    "ccf.node.triggerLedgerRekey(); } else if (newShares || added.some((holder) => holder.active)) { "
    "ccf.node.triggerRecoverySharesRefresh(); }": 1,
    "triggerLedgerRekey": 1,
    "triggerRecoverySharesRefresh": 1,
    "forEachAction(JSON.parse(body), (definition, args) => definition.apply(withoutNulls(args), requests));": 1,
    "updateRecoveryShares(before, requests); if (requests.dropProposals) dropProposalsExcept(proposalId); }": 1,
    "updateRecoveryShares": 2,
}
"""How often the built-in constitution of every release has each text. Running ones cannot change."""


def issues_shares_once(constitution: str) -> bool:
    """Return whether a constitution either rekeys or refreshes, after the last action, as the built-in one does.

    This compares text, because some plugins have no JavaScript engine. An extension that issues shares fails the test.
    """
    text = " ".join(constitution.split())
    return all(text.count(part) == count for part, count in _BUILT_IN_TEXT.items())


def shares_after_rekey(actions: Iterable[Action]) -> tuple[str, str] | None:
    """Return the names of an action that can rekey the ledger and of a later one that can issue shares, or None."""
    rekey = None
    for action in actions:
        if action["name"] in _REKEYS:
            rekey = action["name"]
        elif rekey is not None and action["name"] in _ISSUES_SHARES:
            return rekey, action["name"]
    return None


async def require_usable_shares(session: Session, actions: Iterable[Action]) -> None:
    """Raise Failure if the constitution in force could issue shares after a rekey, or if it cannot be read."""
    found = shares_after_rekey(actions)
    if found is None or issues_shares_once(await session.constitution()):
        return
    rekey, issuing = found
    raise Failure(
        Exit.UNSAFE,
        f"The proposal can rekey the ledger with {rekey}, and then issue recovery shares with {issuing}. With a "
        "constitution like CCF's sample, those shares cannot decrypt the ledger, so the service could never be "
        "recovered. The text of this service's constitution does not show that it prevents this.",
        f"Put {rekey} last, or use two proposals. If the proposal is already open, vote against it or withdraw it, and "
        "warn the other members.",
    )
