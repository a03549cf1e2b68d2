"""When nothing that is awaited comes without a sign, so that the next pass may be long in coming.

The signs are events of the API server's watches, and that a node says anything else than in this pass
(`controller.networks.node_monitor`). Neither is ever acted on: a pass follows that reads all anew before it acts.
"""

from __future__ import annotations

import pickle
import zlib
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import HighWaterMark, Verdict
from ccf_operator.ccf.node_responses import ConsensusDetails
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import Effect, RoutineEffect
from ccf_operator.domain.governance.snapshots import can_be_asked_for_snapshot, makes_snapshots_within
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.requeue import STEADY, requeue_after

IDLE_CHECK_INTERVAL = timedelta(minutes=15)
"""How often an idle network is checked for work that is due by time alone. Such work is late by at most this much."""
SHORT_SCRUB_INTERVAL = timedelta(minutes=5)
"""A network whose volumes are to be scrubbed more often than this is never let be."""
RESYNC = timedelta(hours=1)
"""After how long a pass is made, though nothing has shown a change: none shows of the member's Secret."""


@dataclass(frozen=True)
class SteadyNode:
    """A node that is well: where it is, and what it says of its quorum."""

    host: str
    node_id: str
    opinion: ConsensusDetails


@dataclass(frozen=True)
class SteadyNetwork:
    """A network of which nothing is awaited."""

    nodes: tuple[SteadyNode, ...]
    mark: HighWaterMark


def opinion(consensus: ConsensusDetails) -> ConsensusDetails:
    """What a node says of its quorum, without what changes all the time."""
    return replace(consensus, acks={})


def steady_network(context: ReadOnlyContext) -> SteadyNetwork | None:
    """The network, if nothing is awaited of it but what shows by a sign; `context` has the status that was decided."""
    status, observation = context.status, context.observation
    if requeue_after(context) != STEADY or observation.deleting or status.high_water_mark is None:
        return None
    if status.quorum.verdict is not Verdict.HEALTHY or status.pending_events or observation.refusals:
        return None
    if status.unexpected_answers or any(decision.state is None for decision in observation.decisions):
        return None
    if _may_have_to_propose(context) or _keeps_snapshot_interval(context):
        return None
    records = list(status.live_nodes())
    if len(records) != context.spec.nodes or _is_due_soon(context):
        return None
    nodes = [_steady_node(context, record) for record in records]
    # A pod of another kind is at work, or waits to be; a row of another node waits to be removed.
    if set(observation.pods) != {record.name for record in records} or _knows_others(context, records):
        return None
    steady = tuple(node for node in nodes if node is not None)
    return SteadyNetwork(steady, status.high_water_mark) if steady and len(steady) == len(nodes) else None


def only_maintains(effects: tuple[Effect, ...]) -> bool:
    """Return whether all effects are routine, so that no reconcile needs to check their outcome."""
    return all(isinstance(effect, RoutineEffect) for effect in effects)


class LastReconcile:
    """The reconcile that found a network steady. It left the observed status unchanged and planned `effects`."""

    def __init__(self, observation: Observation, effects: tuple[Effect, ...]) -> None:
        # A fraction of the memory, and nothing to collect garbage in.
        self._packed = zlib.compress(pickle.dumps((observation, effects)), 1)

    def stays_steady(self, now: datetime) -> bool:
        """Whether the time since has made nothing due, so that no pass is needed."""
        observation, effects = pickle.loads(zlib.decompress(self._packed))
        if now - observation.now >= RESYNC:
            return False
        later = replace(observation, now=now)
        plan = decide(later)
        if plan.effects != effects or plan.status.model_dump_json() != observation.status.model_dump_json():
            return False
        return steady_network(ReadOnlyContext(later, plan.status)) is not None


def _may_have_to_propose(context: ReadOnlyContext) -> bool:
    """Whether the operator's member has something to do, or to wait for.

    What other members begin shows once they have written something: the high-water mark brings a pass then.
    """
    if context.spec.governance.operator_member is None:
        return False
    own, said = context.status.operator_member, context.observation.governance
    if own is None or not own.usable or own.proposal is not None:
        return True
    return said is None or bool(said.problem or said.proposals)


def _keeps_snapshot_interval(context: ReadOnlyContext) -> bool:
    """Whether snapshots by time are left to the operator, and it can have them made: by its member, or by asking.

    Neither that the time is over nor that more is committed shows by a sign.
    """
    interval = context.spec.snapshots.time_interval
    if not interval:
        return False
    has_member = context.spec.governance.operator_member is not None
    late = (record for record in context.status.live_nodes() if not makes_snapshots_within(record, interval))
    return any(has_member or can_be_asked_for_snapshot(record) for record in late)


def _is_due_soon(context: ReadOnlyContext) -> bool:
    """Whether the spec wants something done by the clock before the next pass might come."""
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
    if record.node_id is None or record.stop is not None or not record.serves_whole_ledger:
        return None
    if answers is None or answers.consensus is None or answers.problem or record.silence is not None:
        return None
    return SteadyNode(pod.ip, record.node_id, opinion(answers.consensus))


def _knows_others(context: ReadOnlyContext, records: list[NodeRecord]) -> bool:
    known = {record.node_id for record in records}
    answers = (context.answers(record) for record in records)
    return any(row.node_id not in known for said in answers if said is not None for row in said.nodes)
