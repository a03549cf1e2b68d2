"""The step that follows what the members do, and has the operator's own member sign."""

from __future__ import annotations

from ccf_operator.domain.context import Context
from ccf_operator.domain.governance.members import updated_governance
from ccf_operator.domain.governance.proposals import member_with_refusal, sign_what_is_due, updated_operator_member
from ccf_operator.domain.governance.snapshots import proposed_snapshot, snapshot_request
from ccf_operator.domain.quorum.service import (
    ServiceView,
)
from ccf_operator.domain.steps.nodes import NodesOutcome


def reconcile_governance(context: Context, service: ServiceView, outcome: NodesOutcome) -> None:
    """Record what the members have done of what is awaited of them, and propose what the operator's own member may."""
    context.status.governance = updated_governance(context, service, outcome.recovering)
    context.status.operator_member = member_with_refusal(context)  # how the member stands depends on it
    context.status.operator_member = updated_operator_member(context)
    signed = sign_what_is_due(context, service, outcome.recovering, outcome.decisions)
    context.status.operator_member = context.take(signed)
    if (request := snapshot_request(context, service)) is not None:
        context.status.requested_snapshot = proposed_snapshot(context)
        context.apply(request)
