"""The step that follows the members' votes and lets the operator's own member sign."""

from __future__ import annotations

from ccf_operator.domain.draft import Draft
from ccf_operator.domain.governance.members import updated_governance
from ccf_operator.domain.governance.proposals import member_with_refusal, plan_member_signature, updated_operator_member
from ccf_operator.domain.governance.snapshots import proposed_snapshot, snapshot_request
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.steps.nodes import NodesOutcome


def reconcile_governance(draft: Draft, service: ServiceView, outcome: NodesOutcome) -> None:
    """Record the members' progress, sign what the operator's member may propose, and request a due snapshot."""
    status = draft.status
    status.governance = updated_governance(draft, service, outcome.recovering)
    status.operator_member = member_with_refusal(draft)  # A refusal affects whether the member is usable.
    status.operator_member = updated_operator_member(draft)
    status.operator_member, signed = plan_member_signature(draft, service, outcome.recovering, outcome.decisions)
    draft.add(*signed)
    if (request := snapshot_request(draft, service)) is not None:
        status.requested_snapshot = proposed_snapshot(status.high_water_mark, draft.now)
        draft.add(request)
