"""Why CCF refuses a member's request, as far as something here depends on it (CCF facts §6)."""

from __future__ import annotations

from enum import StrEnum


class Refusal(StrEnum):
    """The code of an error; where one code stands for several causes, words of its message, and these come first."""

    MEMBER_NOT_ACTIVE = "Signer is not an ACTIVE member"
    MEMBER_NOT_KNOWN = "Signer is not a known member"
    NOT_WAITING_FOR_SHARES = "ServiceNotWaitingForRecoveryShares"
    FRONTEND_NOT_OPEN = "FrontendNotOpen"
    PROPOSAL_TOO_OLD = "ProposalCreatedTooLongAgo"
    PROPOSAL_NOT_OPEN = "ProposalNotOpen"
    PROPOSAL_NOT_FOUND = "ProposalNotFound"
    VOTE_EXISTS = "VoteAlreadyExists"
    INVALID_AUTHENTICATION = "InvalidAuthenticationInfo"
    ALREADY_RECOVERING = "NodeAlreadyRecovering"


def refusal_in(code: str, message: str) -> Refusal | None:
    """What an error of CCF says; None of any other than these."""
    return next((one for one in Refusal if one in f"{code} {message}"), None)
