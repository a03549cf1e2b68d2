"""This module decides when the rollout replaces a healthy node to improve the placement.

The status records one move at a time, and the rollout replaces that node like any other. Rebalancing cannot loop:

- A new node that does not improve the placement is stopped before the members are asked to trust it.
- An abandoned move is retried only after the cluster or the spec has changed, and at most `MAX_FAILURES` moves fail
  before a user must request another one.
"""

from __future__ import annotations

from datetime import timedelta

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord, PodState
from ccf_operator.api.placement_status import NodeMove, PlacementStatus, RebalanceFailure
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import CCFNetworkSpec, Rebalance
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.scaling import coming_joiners
from ccf_operator.domain.nodes.image_refusals import may_start_joiner
from ccf_operator.domain.nodes.published_names import awaits_record_since
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.placement.arrivals import has_placement_failed
from ccf_operator.domain.placement.outlook import Outlook, is_better_placed, placement_outlook
from ccf_operator.domain.placement.topology import schedulable_hosts
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.rollout.drained_machines import REPLACEMENT_TIMEOUT, TRIES
from ccf_operator.domain.rollout.revisions import ReplacementCause, nodes_to_replace, replacement_cause
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.spec_digests import pod_spec_digest, storage_digest
from ccf_operator.model.backoff import Backoff
from ccf_operator.model.digests import digest

MAX_FAILURES = 3
"""After this many abandoned moves in a row, only a request starts another one."""

RETRY_BACKOFF = Backoff(timedelta(minutes=10), timedelta(hours=1))
"""The shortest time between an abandoned move and an automatic retry."""

_ENDS_CATCHING_UP = frozenset({ReplacementCause.REQUESTED, ReplacementCause.ABSENT, ReplacementCause.UNHEALTHY})
"""The causes of a replacement that end the wait for a new node to catch up."""


def is_rebalancing_wanted(spec: CCFNetworkSpec, placement: PlacementStatus) -> bool:
    """Return whether a request, the spec or the network's default allows moves."""
    return placement.request_pending or are_moves_automatic(spec, placement)


def are_moves_automatic(spec: CCFNetworkSpec, placement: PlacementStatus) -> bool:
    """Return whether healthy nodes may be moved without a request. An operator upgrade never changes the answer."""
    mode = spec.rollout.rebalance
    return placement.rebalances_by_default if mode is None else mode is Rebalance.AUTOMATIC


def updated_placement(context: ReadOnlyContext, observed: ServiceView) -> tuple[PlacementStatus, list[Event]]:
    """Begin, keep or end a move. The service must be open and have a primary."""
    placement = _with_request(context.status.placement, context.spec.rollout.rebalance_requested_at)
    is_relevant = placement.move or placement.failure or is_rebalancing_wanted(context.spec, placement)
    if not is_relevant or (outlook := placement_outlook(context)) is None:
        return placement, []
    if placement.move is not None:
        return _follow_move(context, observed, placement, placement.move, outlook)
    if (domain := outlook.improvable) is None:
        return _without_finished_work(context, observed, placement, outlook), []
    if not (_may_begin_move(context, placement) and _is_settled(context, observed)):
        return placement, []
    # Moving the primary causes an election, so any other node is preferred.
    node = min(outlook.exposures[domain].movable, key=lambda name: name == observed.primary)
    message = f"The operator replaces node {node} with a node elsewhere, so that the network survives more failures."
    move = NodeMove(node=node, domain=domain, started_at=context.now)
    return placement.model_copy(update={"move": move}), [Event(EventReason.REBALANCING, message)]


def _without_finished_work(
    context: ReadOnlyContext, observed: ServiceView, placement: PlacementStatus, outlook: Outlook
) -> PlacementStatus:
    """Finish a request when nothing can be improved.

    The failures are kept while the network is at risk. Otherwise a zone that comes and goes would cause endless moves.
    """
    if not (placement.request_pending or placement.failure) or not _is_settled(context, observed):
        return placement
    is_at_risk = any(exposure.critical for exposure in outlook.exposures.values())
    # A starting operator may not have listed the Kubernetes nodes yet.
    is_pending = placement.request_pending and is_at_risk and context.observation.hosts is None
    failure = placement.failure if is_at_risk else None
    return placement.model_copy(update={"request_pending": is_pending, "failure": failure})


def _with_request(placement: PlacementStatus, request: str | None) -> PlacementStatus:
    """Accept a new request, which also clears the failures. Removing the field cancels a pending request."""
    if request == placement.accepted_request:
        return placement
    failure = placement.failure if request is None else None
    return placement.model_copy(
        update={"accepted_request": request, "request_pending": request is not None, "failure": failure}
    )


def _is_settled(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether the network is healthy, has exactly its nodes, and has no other node to replace."""
    status = context.status
    if status.quorum.verdict is not Verdict.HEALTHY or len(observed.configs) != 1:
        return False
    if status.rollout is not None and status.rollout.phase is not RolloutPhase.COMPLETE:
        return False
    running = [record for record in status.live_nodes() if record.stop is None]
    return (
        len(running) == len(observed.trusted) == context.spec.nodes
        and all(r.node_id in observed.trusted and r.serves_complete_ledger and r.unhealthy is None for r in running)
        and all(record.joined_at is not None for record in running)
        and not nodes_to_replace(context, observed)
    )


def _may_begin_move(context: ReadOnlyContext, placement: PlacementStatus) -> bool:
    if context.spec.rollout.paused or not is_rebalancing_wanted(context.spec, placement):
        return False
    if context.status.active_fallback is not None or not may_start_joiner(context):
        return False
    failure = placement.failure
    return failure is None or (
        failure.count < MAX_FAILURES
        and context.now - failure.at >= RETRY_BACKOFF.delay(failure.count)
        and failure.circumstances != _circumstances(context)
    )


def _follow_move(
    context: ReadOnlyContext, observed: ServiceView, placement: PlacementStatus, move: NodeMove, outlook: Outlook
) -> tuple[PlacementStatus, list[Event]]:
    """Keep a move, or end it because it has succeeded, has failed or is no longer wanted."""
    ended = placement.model_copy(update={"move": None})
    members = [record for record in context.status.live_nodes() if record.node_id in observed.trusted]
    new = next((record for record in members if record.planned_at >= move.started_at), None)
    staying = [record for record in members if record.name != move.node and record is not new]
    has_old_node_left = all(record.name != move.node for record in members)
    if has_old_node_left:
        if new is not None and new.joined_at is None:
            return follow_catching_up(context, observed, placement, new)
        if new is not None and is_better_placed(context.observation, new, staying, move.domain):
            ended.failure = None
        return ended, []
    if new is not None and len(members) == context.spec.nodes + 1:
        # The new node is already trusted, so one node must leave. If it is misplaced, the rules for scaling choose.
        failure = _describe_misplaced(context, move, new, staying)
    elif new is None and len(members) == context.spec.nodes and _is_move_wanted(context, observed, placement, move):
        joiners = coming_joiners(service_joiners(context.status), observed.trusted)
        failure = _describe_failure(context, move, joiners, staying)
        if failure is None:
            failure = _describe_lost_destination(context, move, joiners, outlook)
    else:
        return ended, []  # The membership or the request has changed, which does not count as a failure.
    return (placement, []) if failure is None else _abandon(context, ended, failure)


def follow_catching_up(
    context: ReadOnlyContext, observed: ServiceView, placement: PlacementStatus, new: NodeRecord
) -> tuple[PlacementStatus, list[Event]]:
    """Keep a move until its new node has caught up. If the node is replaced instead, the move has failed.

    Otherwise, a replacement in the old place would start the same move again.
    """
    if replacement_cause(context, observed, new) not in _ENDS_CATCHING_UP:
        return placement, []
    return _abandon(context, placement.model_copy(update={"move": None}), f"Node {new.name} did not catch up.")


def _is_move_wanted(
    context: ReadOnlyContext, observed: ServiceView, placement: PlacementStatus, move: NodeMove
) -> bool:
    """Return whether rebalancing is still wanted. A move gives way to the replacement of any other node."""
    has_other_work = any(record.name != move.node for record in nodes_to_replace(context, observed))
    return not has_other_work and is_rebalancing_wanted(context.spec, placement)


def _describe_lost_destination(
    context: ReadOnlyContext, move: NodeMove, joiners: list[NodeRecord], outlook: Outlook
) -> str | None:
    """Return a message if the better place disappeared before the new node was scheduled, and otherwise None."""
    is_unplaced = context.observation.hosts is not None and all(_ccf_host(joiner) is None for joiner in joiners)
    if is_unplaced and not outlook.exposures[move.domain].movable:
        return "The Kubernetes nodes that allowed a better placement are no longer available."
    return None


def _describe_failure(
    context: ReadOnlyContext, move: NodeMove, joiners: list[NodeRecord], staying: list[NodeRecord]
) -> str | None:
    """Describe why the joiners cannot improve the placement, or return None if they still can."""
    failures = context.status.join_failures
    if failures is not None and failures.count >= TRIES:
        return failures.message
    for joiner in joiners:
        if (why := _describe_misplaced(context, move, joiner, staying)) is not None:
            return why
        if joiner.unregistered_since is not None and context.now - joiner.unregistered_since >= REPLACEMENT_TIMEOUT:
            return f"Node {joiner.name} did not reach the primary."
        if (since := awaits_record_since(joiner)) is not None and context.now - since >= REPLACEMENT_TIMEOUT:
            return f"The DNS name of node {joiner.name} does not resolve."
        is_waiting = joiner.state in (PodState.NOT_CREATED, PodState.UNSCHEDULED)
        is_overdue = is_waiting and context.now - (joiner.state_since or joiner.planned_at) >= REPLACEMENT_TIMEOUT
        # After a failed placement, the next joiner would accept a worse place, which is of no use to a move.
        if is_overdue or has_placement_failed(context, joiner):
            if (pod := context.pod(joiner)) is None:
                return f"The pod of node {joiner.name} could not be created."
            return join_sentences(f"The pod of node {joiner.name} could not be scheduled.", pod.unschedulable)
    return None


def _describe_misplaced(
    context: ReadOnlyContext, move: NodeMove, new: NodeRecord, staying: list[NodeRecord]
) -> str | None:
    if (host := _ccf_host(new)) is None or is_better_placed(context.observation, new, staying, move.domain):
        return None
    return f"Node {new.name} was scheduled on {host}, which does not improve the placement."


def _ccf_host(record: NodeRecord) -> str | None:
    """Return the Kubernetes node of the pod that runs CCF. A staging pod can run elsewhere, so it does not count."""
    is_staging = record.staging is not None and not record.has_own_pod
    return None if is_staging or record.machine is None else record.machine.name


def _circumstances(context: ReadOnlyContext) -> str:
    """Return a digest of what could make a failed move succeed."""
    hosts = sorted((host.name, sorted(host.domains.items())) for host in schedulable_hosts(context.observation))
    return digest([hosts, context.spec.nodes, pod_spec_digest(context.spec), storage_digest(context.spec)])


def _abandon(context: ReadOnlyContext, placement: PlacementStatus, why: str) -> tuple[PlacementStatus, list[Event]]:
    count = placement.failure.count + 1 if placement.failure is not None else 1
    failure = RebalanceFailure(count=count, at=context.now, message=why, circumstances=_circumstances(context))
    event = Event(EventReason.REBALANCE_FAILED, join_sentences("The operator stopped rebalancing.", why), warning=True)
    return placement.model_copy(update={"failure": failure, "request_pending": False}), [event]
