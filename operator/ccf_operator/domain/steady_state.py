"""Decides when a network is idle, so that the operator can stop reconciling it periodically.

A network is idle if every relevant change would cause a notification. That is either a watch event or a changed answer
from a node (`controller.networks.node_monitor`). A notification only triggers a reconcile, which reads everything again
before it acts.
"""

import pickle
import zlib
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord, UnhealthyReason
from ccf_operator.api.service_status import HighWaterMark, Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.node_responses import Ack, ConsensusDetails
from ccf_operator.ccf.states import LeadershipState
from ccf_operator.domain.archive.memory import current_memory
from ccf_operator.domain.archive.reachability import has_lost_bucket
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import Effect, RoutineEffect
from ccf_operator.domain.governance.snapshots import makes_snapshots_within
from ccf_operator.domain.helper_pods.policy import CONTINUOUS, kind_of
from ccf_operator.domain.nodes.ledger_sources import present_check
from ccf_operator.domain.observation import Observation, OperatorMemberView
from ccf_operator.domain.obstacles.services import seconds_unready
from ccf_operator.domain.quorum.service import MARK_INTERVAL, next_confirmation
from ccf_operator.domain.requeue import STEADY, requeue_after
from ccf_operator.domain.volumes.scrub_reasons import backlog_seqno
from ccf_operator.domain.volumes.snapshots import supports_snapshot_requests
from ccf_operator.model.clock_skew import OWN_SKEW, is_in_future

IDLE_CHECK_INTERVAL = timedelta(minutes=15)
"""How often an idle network is checked for work that is due by time alone. Such work is late by at most this much."""
SHORT_SCRUB_INTERVAL = timedelta(minutes=5)
"""A network with a shorter scrub interval than this never counts as idle."""
RESYNC = timedelta(hours=1)
"""The longest time between reconciles of an idle network."""
MEMBER_CHECK_INTERVAL = timedelta(minutes=1)
"""How often an idle network reads its operator member's Secret. Nothing notifies of a lost Secret or permission."""


@dataclass(frozen=True)
class SteadyNode:
    """A healthy node, with its address and the consensus state that it reported."""

    host: str
    node_id: str
    opinion: ConsensusDetails


@dataclass(frozen=True)
class SteadyNetwork:
    """An idle network, with the state that the node monitor compares new answers with."""

    nodes: tuple[SteadyNode, ...]
    mark: HighWaterMark | None
    """A standby has no nodes and no mark."""
    confirm_at: datetime | None = None
    """When a reconcile must confirm the mark for a standing approval, even if nothing has changed."""
    scrub_at: int | None = None
    """The committed seqno, beyond the mark, at which a reconcile must start a scrub."""
    member: OperatorMemberView | None = None


def opinion(consensus: ConsensusDetails) -> ConsensusDetails:
    """Return a node's consensus state without the acknowledgements, which change constantly."""
    return replace(consensus, acks={})


def trusted_acks(consensus: ConsensusDetails) -> dict[str, Ack]:
    """Return a primary's acknowledgements from trusted nodes, by node ID. Those of any other node mean nothing."""
    if consensus.leadership != LeadershipState.LEADER:
        return {}
    return {node: ack for node, ack in consensus.acks.items() if any(node in it.nodes for it in consensus.configs)}


def steady_network(context: ReadOnlyContext) -> SteadyNetwork | None:
    """Return the network if it is idle, and None otherwise. `context` must hold the newly decided status."""
    status = context.status
    if _has_unfinished_work(context):
        return None
    pods = _pods_without_continuous_helpers(context.observation)
    if status.is_standby and status.phase is Phase.CREATING:
        return None if pods else SteadyNetwork((), None)
    if status.quorum.verdict is not Verdict.HEALTHY or status.high_water_mark is None:
        return None
    if _may_have_to_propose(context) or _keeps_snapshot_interval(context):
        return None
    records = list(status.current_nodes())
    if len(records) != context.spec.nodes or _is_due_soon(context):
        return None
    nodes = [_steady_node(context, record) for record in records]
    # The network is not idle while it has another helper pod, or while CCF lists a node that must be removed.
    if _has_other_pods(status, pods) or _lists_other_nodes(context, records):
        return None
    steady = tuple(node for node in nodes if node is not None)
    if not steady or len(steady) != len(nodes):
        return None
    return _with_deadlines(context, steady, status.high_water_mark)


def _with_deadlines(context: ReadOnlyContext, nodes: tuple[SteadyNode, ...], mark: HighWaterMark) -> SteadyNetwork:
    """Return an idle network with the time and the seqno at which it needs a reconcile."""
    status = context.status
    due = next_confirmation(context)
    backlogs = (backlog_seqno(context.spec, present_check(status, record)) for record in status.current_nodes())
    scrub_at = min((it for it in backlogs if it is not None and it > mark.tx_id.seqno), default=None)
    return SteadyNetwork(
        nodes, mark, due and max(due, context.now + MARK_INTERVAL), scrub_at, context.observation.operator_member
    )


def only_maintains(effects: tuple[Effect, ...]) -> bool:
    """Return whether all effects are routine, so that no reconcile needs to check their outcome."""
    return all(isinstance(effect, RoutineEffect) for effect in effects)


class LastReconcile:
    """A stored copy of the reconcile that found a network idle.

    That reconcile left the status unchanged and planned `effects`. `stays_steady` repeats its decision for a later
    time, so the operator can check for due work without reading the cluster again.
    """

    def __init__(self, observation: Observation, effects: tuple[Effect, ...]) -> None:
        # Compressed bytes need much less memory, and the garbage collector does not scan them.
        self._packed = zlib.compress(pickle.dumps((observation, effects)), 1)

    def stays_steady(self, now: datetime) -> bool:
        """Return whether the network is still idle at `now`, because no work has become due."""
        observation, effects = pickle.loads(zlib.decompress(self._packed))
        if now - observation.now >= RESYNC or is_in_future(observation.now, now, OWN_SKEW):
            return False
        if observation.status.open_join_ports:
            return False  # Only a new probe can show that the cluster now enforces the policy.
        later = replace(observation, now=now)
        plan = decide(later)
        if plan.effects != effects or plan.status.model_dump_json() != observation.status.model_dump_json():
            return False
        return steady_network(ReadOnlyContext(later, plan.status)) is not None


def _has_unfinished_work(context: ReadOnlyContext) -> bool:
    """Return whether something is in progress whose next stage causes no notification."""
    status, observation = context.status, context.observation
    if requeue_after(context) != STEADY or observation.deleting or status.pending_events or observation.refusals:
        return True
    if status.unexpected_answers or any(decision.state is None for decision in observation.decisions):
        return True
    if observation.are_services_stale or seconds_unready(context) is not None:
        return True
    if status.commit_stall is not None or status.connection_stall is not None:
        return True
    return _awaits_archive(context)


def _has_other_pods(status: NetworkStatus, pods: set[str]) -> bool:
    """Return whether a pod belongs to no live node. A removed node can stay, because its exit causes a notification."""
    return not pods <= {record.name for record in status.live_nodes()}


def _pods_without_continuous_helpers(observation: Observation) -> set[str]:
    return {name for name, pod in observation.pods.items() if not (pod.scanner.running and kind_of(pod) in CONTINUOUS)}


def _awaits_archive(context: ReadOnlyContext) -> bool:
    """Return whether a move, a watch or an outage is in progress. No notification shows its next stage."""
    if (site := context.status.archive) is None:
        return False
    memory = current_memory(context)
    is_warning_due = site.unreachable_since is not None and not has_lost_bucket(context)
    return bool(memory.others) or memory.original is not None or is_warning_due


def _may_have_to_propose(context: ReadOnlyContext) -> bool:
    """Return whether the operator member has work to do or is waiting for a result.

    Actions of other members need no polling. They write to the ledger, and the new high-water mark triggers a
    reconcile.
    """
    if context.spec.governance.operator_member is None:
        return False
    own, proposals = context.status.operator_member, context.observation.open_proposals
    if own is None or not own.usable or own.proposal is not None:
        return True
    return proposals is None or bool(proposals)


def _keeps_snapshot_interval(context: ReadOnlyContext) -> bool:
    """Return whether the operator must trigger periodic snapshots, through its member or a direct request.

    No notification shows that such a snapshot is due.
    """
    interval = context.spec.snapshots.time_interval
    if not interval:
        return False
    has_member = context.spec.governance.operator_member is not None
    late = (record for record in context.status.current_nodes() if not makes_snapshots_within(record, interval))
    return any(has_member or supports_snapshot_requests(record) for record in late)


def _is_due_soon(context: ReadOnlyContext) -> bool:
    """Return whether timed work may become due before the next check of an idle network."""
    scrubbed_every, service = context.spec.storage.scrub_interval, context.status.service
    if scrubbed_every and scrubbed_every < SHORT_SCRUB_INTERVAL:
        return True
    overlap, opened_at = context.spec.service_identity.overlap, service.opened_at
    if service.previous_certificate is None or service.overlap_ended or overlap is None or opened_at is None:
        return False
    return opened_at + overlap - context.now < IDLE_CHECK_INTERVAL


def _steady_node(context: ReadOnlyContext, record: NodeRecord) -> SteadyNode | None:
    pod, answers = context.pod(record), context.answers(record)
    if pod is None or pod.ip is None or pod.deleting or not (pod.ready and pod.ccf.running):
        return None
    if record.node_id is None or record.stop is not None or not record.serves_complete_ledger:
        return None
    if record.absence is not None or (record.unhealthy and record.unhealthy.reason is UnhealthyReason.LAGGING):
        return None
    if answers is None or answers.consensus is None or answers.problem or record.silence is not None:
        return None
    return SteadyNode(pod.ip, record.node_id, opinion(answers.consensus))


def _lists_other_nodes(context: ReadOnlyContext, records: list[NodeRecord]) -> bool:
    known = {record.node_id for record in context.status.live_nodes()}
    answers = (context.answers(record) for record in records)
    return any(row.node_id not in known for reported in answers if reported is not None for row in reported.nodes)
