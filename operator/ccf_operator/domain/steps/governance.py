"""The step that follows what the members do, and has the operator's own member sign."""

from __future__ import annotations

from typing import TypedDict

from ccf_operator.api.governance_status import GovernanceStatus
from ccf_operator.api.operator_member_status import OperatorMemberStatus, ProposedSnapshot
from ccf_operator.domain.changes import Update
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.members import updated_governance
from ccf_operator.domain.governance.proposals import member_with_refusal, sign_what_is_due, updated_operator_member
from ccf_operator.domain.governance.snapshots import proposed_snapshot, snapshot_request
from ccf_operator.domain.quorum.service import (
    ServiceView,
)
from ccf_operator.domain.steps.nodes import NodesOutcome


class Governance(TypedDict):
    """What the members have done, and what the operator's own member has, or has asked for."""

    governance: GovernanceStatus | None
    operator_member: OperatorMemberStatus | None
    requested_snapshot: ProposedSnapshot | None


def reconcile_governance(context: ReadOnlyContext, service: ServiceView, outcome: NodesOutcome) -> Update[Governance]:
    """Record what the members have done of what is awaited of them, and propose what the operator's own member may."""
    governance = updated_governance(context, service, outcome.recovering)
    context = context.given(governance=governance)
    context = context.given(operator_member=member_with_refusal(context))  # how the member stands depends on it
    context = context.given(operator_member=updated_operator_member(context))
    signed = sign_what_is_due(context, service, outcome.recovering, outcome.decisions)
    context = context.given(operator_member=signed.value)
    changes, snapshot = list(signed.changes), context.status.requested_snapshot
    if (request := snapshot_request(context, service)) is not None:
        changes, snapshot = [*changes, request], proposed_snapshot(context)
    return Update(Governance(governance=governance, operator_member=signed.value, requested_snapshot=snapshot), changes)
