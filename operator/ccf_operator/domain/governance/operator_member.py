"""Checks whether the operator can act as the operator member in the spec, and explains why if it cannot."""

from __future__ import annotations

from dataclasses import dataclass

from ccf_operator.api.reasons import MemberReason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.state import GovernanceState, MemberState
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import OperatorMemberView


@dataclass(frozen=True)
class MemberStanding:
    """Whether the operator member is usable, as a reason and a message for its condition."""

    reason: MemberReason
    message: str
    member: MemberState | None = None
    """The service's record of the member, or None if the operator must not sign as this member."""


def member_standing(context: ReadOnlyContext) -> MemberStanding | None:
    """Return the state of the operator member in this reconcile, or None if the spec has no operator member."""
    view = context.observation.operator_member
    if view is None:
        return None
    if view.problem is not None or view.member_id is None:
        return MemberStanding(view.problem or MemberReason.SECRET_UNUSABLE, view.detail)
    state = context.observation.governance
    if state is None or not state.members:
        why = f": {state.problem}" if state is not None and state.problem else "."
        message = f"The operator has not been able to check whether member {_short(view.member_id)} is registered{why}"
        return MemberStanding(MemberReason.NOT_ASKED, message)
    return _check_membership(context.status, view, state)


def _check_membership(status: NetworkStatus, view: OperatorMemberView, state: GovernanceState) -> MemberStanding:
    title = f"{_short(view.member_id or '')} from Secret {view.secret}"
    member = next((one for one in state.members if one.member_id == view.member_id), None)
    if member is None:
        return MemberStanding(
            MemberReason.NOT_A_MEMBER,
            f"Member {title} is not registered in the service. The members must submit and vote for a set_member "
            "proposal with its certificate and without an encryption key.",
        )
    if member.recovers:
        return MemberStanding(
            MemberReason.RECOVERY_MEMBER,
            f"Member {title} has an encryption key, so it can hold a recovery share. Give the operator a member "
            "without an encryption key.",
        )
    if (refusal := _refusal(status)) is not None:
        return MemberStanding(MemberReason.REFUSED, refusal, member)
    if member.status == MemberStatus.ACCEPTED:
        message = f"Member {title} is not active because it has not acknowledged the service's state yet."
        return MemberStanding(MemberReason.NOT_ACTIVE, message, member)
    return MemberStanding(MemberReason.USABLE, f"The operator submits proposals as member {title}.", member)


def _refusal(status: NetworkStatus) -> str | None:
    own = status.operator_member
    last = own.last_signed if own is not None else None
    if last is None or last.refusal is None:
        return None
    return f"CCF rejected the operator member's request ({'; '.join(last.what)}): {last.refusal}"


def _short(member_id: str) -> str:
    return f"{member_id[:8]}…"
