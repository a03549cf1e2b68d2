"""Whether the operator can act as the member that the spec names, and why not."""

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
    """How the operator's member stands."""

    reason: MemberReason
    message: str
    member: MemberState | None = None
    """The member as the service knows it; None where it may not be used."""


def member_standing(context: ReadOnlyContext) -> MemberStanding | None:
    """How the operator's member stands in this pass; None where the spec names none."""
    view = context.observation.operator_member
    if view is None:
        return None
    if view.problem is not None or view.member_id is None:
        return MemberStanding(view.problem or MemberReason.SECRET_UNUSABLE, view.detail)
    said = context.observation.governance
    if said is None or not said.members:
        why = f": {said.problem}" if said is not None and said.problem else ""
        return MemberStanding(
            MemberReason.NOT_ASKED, f"whether the service knows member {_short(view.member_id)} is not seen{why}"
        )
    return _in_the_consortium(context.status, view, said)


def _in_the_consortium(status: NetworkStatus, view: OperatorMemberView, said: GovernanceState) -> MemberStanding:
    title = f"member {_short(view.member_id or '')} of Secret {view.secret}"
    member = next((one for one in said.members if one.member_id == view.member_id), None)
    if member is None:
        return MemberStanding(
            MemberReason.NOT_A_MEMBER,
            f"the service knows no {title}; the members propose and vote set_member with its certificate, without an "
            "encryption key",
        )
    if member.recovers:
        return MemberStanding(
            MemberReason.RECOVERY_MEMBER,
            f"{title} has an encryption key; give the operator a member that has none, and so no recovery share",
        )
    if (refusal := _refusal(status)) is not None:
        return MemberStanding(MemberReason.REFUSED, refusal, member)
    if member.status == MemberStatus.ACCEPTED:
        return MemberStanding(MemberReason.NOT_ACTIVE, f"{title} has not acknowledged the service's state yet", member)
    return MemberStanding(MemberReason.USABLE, f"the operator proposes as {title}", member)


def _refusal(status: NetworkStatus) -> str | None:
    own = status.operator_member
    last = own.last_signed if own is not None else None
    if last is None or last.refusal is None:
        return None
    return f"CCF refused to {'; '.join(last.what)}: {last.refusal}"


def _short(member_id: str) -> str:
    return f"{member_id[:8]}…"
