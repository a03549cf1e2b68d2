"""Decides which node that does not work is replaced now (rule 38).

Such a node counts as missing. Its replacement therefore gets a spec that is known to work, and does not wait for a
healthy network or for anything else that holds a rollout back.
"""

from __future__ import annotations

from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.known_to_primary import is_response_pending
from ccf_operator.domain.membership.scaling import coming_joiners
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.machines import accepts_pods
from ccf_operator.domain.quorum.node_verdict import NodeVerdict, has_failed, has_reliable_quorum, is_working, judge_node
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.rollout.revisions import ReplacementCause, replacement_cause
from ccf_operator.domain.rollout.unhealthy_nodes import is_unhealthy_for_long

NO_ROOM_AFTER = timedelta(seconds=10)
"""How long a replacement must be unschedulable to show that the cluster lacks capacity for it."""

_DECIDED = frozenset({ReplacementCause.REQUESTED, ReplacementCause.REMOVAL_PROPOSED})
_CAUSES = {
    NodeVerdict.UNKNOWN: _DECIDED,
    NodeVerdict.FAILED: _DECIDED | {ReplacementCause.ABSENT, ReplacementCause.UNHEALTHY, ReplacementCause.DRAINED},
}
"""The causes for which a node that does not work is replaced. For any other cause, the rollout waits for the node."""


def is_due(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether a node does not work, and has a cause to be replaced in that state."""
    verdict = judge_node(observed, record, context.now)
    if verdict is NodeVerdict.UNKNOWN and is_response_pending(context.observation.answers.get(record.name)):
        return False
    return replacement_cause(context, observed, record) in _CAUSES.get(verdict, ())


def may_begin_replacement(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether the other nodes form a reliable quorum, and the previous replacement has caught up."""
    is_joining = any(
        record.node_id in observed.trusted and record.joined_at is None and is_working(observed, record, context.now)
        for record in context.status.live_nodes()
        if not is_unhealthy_for_long(context, record)
    )
    return len(observed.configs) == 1 and not is_joining and has_reliable_quorum(context, observed)


def must_leave_first(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a failed node is removed and stopped first, because only its own Kubernetes node has room.

    That takes two proposals, so it is done only if the operator member can make them.
    """
    member = context.status.operator_member
    if member is None or not member.usable or not has_failed(record, context.now):
        return False
    return joiner_without_room(context) is not None and would_free_room(context, record)


def would_free_room(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether another node could run on a node's Kubernetes node after the node has terminated."""
    if record.machine is None or not is_reported_running(context, record):
        return False
    return accepts_pods(context.observation, record.machine.name)


def joiner_without_room(context: ReadOnlyContext) -> NodeRecord | None:
    """Return a joiner that the scheduler cannot place, and for which the operator has no other place to try."""
    for record in coming_joiners(service_joiners(context.status), frozenset()):
        pod = context.pod(record)
        if pod is None or pod.machine is not None or not pod.unschedulable:
            continue
        is_tentative = record.placement is not None and record.placement.tentative
        if not is_tentative and context.now - record.planned_at >= NO_ROOM_AFTER:
            return record
    return None
