"""Steps that select who manages the nodes, and that request the governance which follows from that plan."""

from dataclasses import dataclass, field

from ccf_operator.api.attempt_status import Start
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import StopReason
from ccf_operator.domain.decisions import start_recovery
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.governance.members import updated_governance
from ccf_operator.domain.governance.proposals import member_with_refusal, plan_member_signature, updated_operator_member
from ccf_operator.domain.governance.snapshots import proposed_snapshot, snapshot_request
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.scaling import MembershipChanges
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.protection.unopened_service import is_discarded
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.quorum.rekey_stall import primary_to_stop
from ccf_operator.domain.quorum.service import ServiceView, raised_high_water_mark
from ccf_operator.domain.recovery.next_attempt import may_begin_attempt
from ccf_operator.domain.rollout.progress import suspended_rollout
from ccf_operator.domain.steps import active_site, attempt_lifecycle, site_role
from ccf_operator.domain.steps.attempt import reconcile_attempt
from ccf_operator.domain.steps.joiners import stop_failed_joiners
from ccf_operator.domain.steps.scaling import scale_and_replace_nodes
from ccf_operator.domain.steps.unknown_nodes import check_trusted_nodes


@dataclass(frozen=True)
class NodesOutcome:
    """What later steps need to know from `reconcile_nodes`.

    `recovering` is the view of the recovered network, once an attempt has a winner. `decisions` are the changes to the
    open service that its members should vote on.
    """

    recovering: ServiceView | None = None
    decisions: MembershipChanges = field(default_factory=MembershipChanges)


def reconcile_nodes(draft: Draft, service: ServiceView, loss: QuorumLoss) -> NodesOutcome:
    """Begin or continue a recovery if one is due. Otherwise, scale the service and run its rollout."""
    status = draft.status
    site_role.update_role(draft, has_primary=service.primary is not None)
    if status.is_superseded:
        status.rollout = suspended_rollout(status)
        active_site.stop_superseded_site(draft)
        return NodesOutcome()
    if status.attempt is None:
        check_trusted_nodes(draft, service)
        if is_discarded(status):
            return NodesOutcome()
    if service.primary is None:
        stop_failed_joiners(draft, service_joiners(status), service, frozenset())
    elif status.paused is not None:  # A pause applies to one quorum loss, and that loss is over.
        status.paused = None
        message = (
            f"The service has regained its quorum, with node {service.primary} as the primary. Recovery is no longer "
            "paused."
        )
        draft.add(Event(EventReason.RECOVERY_RESUMED, message))
    if may_begin_attempt(draft, loss):
        attempt_lifecycle.begin_attempt(draft)
    if status.attempt is not None or status.start is not None:
        status.rollout = suspended_rollout(status)
    if status.attempt is not None:
        return NodesOutcome(recovering=reconcile_attempt(draft, service, loss))
    if status.start is not None:
        _stop_service(draft, status.start, service)
        return NodesOutcome()
    _end_rekey_stall(draft, service)
    return NodesOutcome(decisions=scale_and_replace_nodes(draft, service))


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


def _end_rekey_stall(draft: Draft, service: ServiceView) -> None:
    """Stop a primary whose entries the other nodes cannot decrypt, so that one of them takes over (rule 49)."""
    primary = primary_to_stop(draft, service)
    if primary is None or primary.stop is not None:
        return
    draft.stop_node(primary, StopReason.REKEY_STALLED, stop_serving=True)
    message = (
        f"No transaction after {service.commit()} can commit, because the other nodes cannot decrypt an entry that the "
        f"primary wrote during a rekey. The operator is stopping the primary {primary.name}. That loses no committed "
        "transaction, but rolls back the rekey or the member's removal. Repeat it when every node is back."
    )
    draft.add(Event(EventReason.REKEY_STALLED, message, warning=True))


def _stop_service(draft: Draft, start: Start, service: ServiceView) -> None:
    """Gracefully stop a service that an administrator wants to recover. Its nodes first lose their client traffic.

    The nodes stop only in a later reconcile, after the request is stored in the status and the traffic is removed. If a
    check at that point shows that the recovery might fail, the operator withdraws the request and stops no node.
    """
    for record in draft.status.service_nodes():
        record.serving = False
    if start.ending_since is None:
        if not start_recovery.may_stop_service(draft):
            return
        if (problem := start_recovery.obstacle(draft, start.to_site)) is not None:
            why = f"The recovery was not started. {problem} No node was stopped."
            attempt_lifecycle.forget_start(draft, start, DecisionState.REFUSED, why)
            draft.add(
                Event(EventReason.START_WITHDRAWN, f"Decision {start.decision} is withdrawn. {why}", warning=True)
            )
            return
        start.ending_since = draft.now
        draft.status.high_water_mark = raised_high_water_mark(draft, service)
        message = (
            f"The operator is stopping all nodes for recovery attempt {start.attempt}, as decision {start.decision} "
            "requested."
        )
        draft.add(Event(EventReason.ENDING_NODES, message, warning=True))
    for record in draft.status.service_nodes():
        if record.ended is None:
            draft.stop_node(record, StopReason.RECOVERY_STARTED)
