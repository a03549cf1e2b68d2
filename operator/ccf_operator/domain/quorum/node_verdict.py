"""Judges whether a node works. Traffic, fault tolerance, disruption budgets, advice and replacement all use this.

`absence.py` collects the evidence that a node has failed.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from enum import Enum, auto

from ccf_operator.api.node_status import NodeRecord, UnhealthyReason
from ccf_operator.api.service_status import Verdict
from ccf_operator.ccf.states import MembershipState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.unresponsive import is_unresponsive
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.unheard_by_primary import UNHEARD_MS, replies_to_primary

FAILED_AFTER = timedelta(milliseconds=UNHEARD_MS)
"""How long a node must be absent to count as failed. An election or a busy moment is shorter."""


class NodeVerdict(Enum):
    """Whether a node works."""

    WORKING = auto()
    """The node is trusted and follows the primary, or is the primary."""
    UNKNOWN = auto()
    """There is no evidence either way, as during an election or if only the operator cannot reach the node."""
    FAILED = auto()
    """The node may be running, but it takes no part. Its record's `absence` has the cause."""
    TERMINATED = auto()


def judge_node(observed: ServiceView, record: NodeRecord, now: datetime) -> NodeVerdict:
    """Return the verdict on a node of the `observed` service."""
    if record.ended is not None:
        return NodeVerdict.TERMINATED
    if has_failed(record, now):
        return NodeVerdict.FAILED
    return NodeVerdict.WORKING if follows_primary(observed, record) else NodeVerdict.UNKNOWN


def is_working(observed: ServiceView, record: NodeRecord, now: datetime) -> bool:
    """Return whether a node's verdict is `WORKING`."""
    return judge_node(observed, record, now) is NodeVerdict.WORKING


def has_failed(record: NodeRecord, now: datetime) -> bool:
    """Return whether a node's verdict is `FAILED`. That depends only on its record."""
    return record.ended is None and record.absence is not None and now - record.absence.since >= FAILED_AFTER


def follows_primary(observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether a node is trusted and reports that it follows the primary. Its replies may still be lost."""
    answers, leader = observed.answers.get(record.name), observed.leader
    if answers is None or answers.consensus is None or leader is None:
        return False
    follows = answers.consensus.primary_id == leader.node_id and answers.consensus.membership == MembershipState.ACTIVE
    return follows and record.node_id in observed.trusted


def is_behind(context: ReadOnlyContext, observed: ServiceView, node: str | None) -> bool:
    """Return whether a node lacks transactions that an earlier reconcile saw committed.

    The current commit point is not used, because a busy primary is always slightly ahead.
    """
    mark = context.observation.status.high_water_mark
    ack = observed.ack_of(node)
    if mark is None or ack is None:
        return False
    return mark.service == context.status.service.public_key and ack.seqno < mark.tx_id.seqno


def adds_fault_tolerance(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether a node works and keeps up. A short doubt is tolerated, so that the result does not flap."""
    verdict = judge_node(observed, record, context.now)
    if verdict is NodeVerdict.UNKNOWN:
        return context.status.quorum.verdict is Verdict.HEALTHY and not is_unresponsive(record, context.now)
    found = record.unhealthy
    lags = found is not None and found.reason is UnhealthyReason.LAGGING and context.now - found.since >= FAILED_AFTER
    return verdict is NodeVerdict.WORKING and not lags


def has_all_nodes(context: ReadOnlyContext) -> bool:
    """Return whether no node is missing or has failed, so that a joiner would be an extra node."""
    present = [record for record in context.status.joined_nodes() if not has_failed(record, context.now)]
    return context.status.attempt is None and len(present) >= context.spec.nodes


def has_reliable_quorum(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether every configuration has a majority of nodes that work, are up to date and keep running."""
    reliable = {record.node_id for record in context.status.service_nodes() if _is_reliable(context, observed, record)}
    reliable.update(node for node in observed.foreign_followers if not is_behind(context, observed, node))
    return observed.primary is not None and observed.is_quorum(reliable)


def keeps_running(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether neither the operator nor Kubernetes is about to terminate a node."""
    pod = context.pod(record)
    return record.stop is None and pod is not None and not pod.deleting and not pod.disruption


def _is_reliable(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    if not keeps_running(context, record) or not is_working(observed, record, context.now):
        return False
    if record.name == observed.primary:
        return True
    return replies_to_primary(observed, record) and not is_behind(context, observed, record.node_id)
