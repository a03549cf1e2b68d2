"""Explains why the members are asked for something that the operator member would normally propose."""

from ccf_operator.api.reasons import MemberReason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.operator_member import member_standing
from ccf_operator.domain.presentation.message import Message, Step, optional

_NEEDS_NO_FIX = (MemberReason.USABLE, MemberReason.NOT_ASKED, MemberReason.NOT_ACTIVE)


def add_unusable_member(context: ReadOnlyContext, message: Message) -> Message:
    """Add the cause if the members must trust or remove nodes while the operator member cannot act."""
    required, member = message.required, context.observation.operator_member
    if required is None or (required.actor, required.kind) != (Actor.MEMBERS, ActionKind.TRUST_OR_REMOVE_NODES):
        return message
    standing = member_standing(context)
    if member is None or standing is None or standing.reason in _NEEDS_NO_FIX:
        return message
    cause = (
        f"The operator cannot propose the change of nodes, because its member in Secret {member.secret} is not usable "
        f"({standing.reason.value})."
    )
    repair = Step("Alternatively, an administrator can repair the operator member.")
    return message.with_details(cause).followed_by(optional(repair))
