"""Decides which node that does not work is replaced now (rule 38).

Such a node counts as missing. Its replacement therefore gets a spec that is known to work, and does not wait for a
healthy network or for anything else that holds a rollout back.
"""

from datetime import timedelta

from ccf_operator.api.node_status import AbsenceCause, NodeRecord, Placement
from ccf_operator.ccf.governance.actions import remove_node
from ccf_operator.ccf.governance.equivalence import canonical
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.known_to_primary import is_response_pending
from ccf_operator.domain.membership.scaling import coming_joiners
from ccf_operator.domain.nodes.durability import is_silenced_by_hung_disk
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.machines import accepts_pods
from ccf_operator.domain.nodes.new_pod_settings import replacements_use_new_pod_settings
from ccf_operator.domain.nodes.unresponsive import is_unresponsive
from ccf_operator.domain.quorum.node_verdict import NodeVerdict, has_failed, has_reliable_quorum, is_working, judge_node
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.rollout.revisions import ReplacementCause, replacement_cause
from ccf_operator.domain.rollout.unhealthy_nodes import is_unhealthy_for_long
from ccf_operator.domain.volumes.attachment import is_any_host_free

NO_ROOM_AFTER = timedelta(seconds=10)
"""How long a replacement must be unschedulable to show that the cluster lacks capacity for it."""

_DECIDED = frozenset({ReplacementCause.REQUESTED, ReplacementCause.REMOVAL_PROPOSED})
_CAUSES = {
    NodeVerdict.UNKNOWN: _DECIDED,
    NodeVerdict.FAILED: {
        *_DECIDED,
        ReplacementCause.ABSENT,
        ReplacementCause.UNHEALTHY,
        ReplacementCause.DRAINED,
        ReplacementCause.LABELS_REFUSED,  # The Services would otherwise keep sending clients to it.
    },
}
"""The causes for which a node that does not work is replaced. For any other cause, the rollout waits for the node."""

_PROCESS_CAUSES = frozenset({AbsenceCause.HUNG, AbsenceCause.REJECTS_ENTRIES})
"""The causes that a new process on the same Kubernetes node can repair."""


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

    That takes two proposals, so it is done only if the operator member can make them. Until the second, the service has
    one voter less, and the failed node can no longer restore a quorum by returning.
    """
    member = context.status.operator_member
    if member is None or not member.usable or not has_failed(record, context.now):
        return False
    if not would_free_room(context, record):
        return False
    if _is_removal_alone_proposed(context, record):
        # The ballots must outlast a missed answer, and the recreation of a joiner that waits for a host.
        return _is_requested(context, record) or _has_process_cause(record)
    return joiner_without_room(context) is not None and may_stop_for_room(context, record)


def may_stop_for_room(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a failed node may be stopped before it has a replacement."""
    if _is_requested(context, record):
        return True
    if replacements_use_new_pod_settings(context):
        return False  # The replacement may not fit on this node's host either. The rollout stops first (rule 23).
    return is_process_at_fault(context, record)


def is_process_at_fault(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the evidence points to a node's process, and not to its disk, its host or the network.

    A missed answer can make any fault look like a hung process, so a single reconcile is not enough.
    """
    if record.absence is None or not _has_process_cause(record) or _is_disk_in_doubt(context, record):
        return False
    if record.absence.cause is AbsenceCause.HUNG:
        return is_unresponsive(record, context.now) and not may_hide_hung_disk(context, record)
    stored = context.observation.status.node(record.name)
    return stored is not None and stored.absence is not None and stored.absence.cause is record.absence.cause


def may_hide_hung_disk(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node hangs, and neither its CCF version nor a `sync` container would reveal a hung disk."""
    is_hung = record.absence is not None and record.absence.cause is AbsenceCause.HUNG
    return is_hung and is_silenced_by_hung_disk(record) and not _runs_sync_container(context, record)


def _runs_sync_container(context: ReadOnlyContext, record: NodeRecord) -> bool:
    pod = context.pod(record)
    return pod is not None and pod.syncer is not None and pod.syncer.running


def _has_process_cause(record: NodeRecord) -> bool:
    return record.absence is not None and record.absence.cause in _PROCESS_CAUSES


def _is_disk_in_doubt(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node has a running `sync` container that does not report working syncs."""
    if not _runs_sync_container(context, record):
        return False
    report = context.observation.syncs.get(record.name)
    return report is None or report.is_overdue or report.problem is not None


def _is_requested(context: ReadOnlyContext, record: NodeRecord) -> bool:
    return record.name in context.spec.rollout.replace


def _is_removal_alone_proposed(context: ReadOnlyContext, record: NodeRecord) -> bool:
    proposals = context.observation.open_proposals
    if proposals is None:
        return False  # The operator member signs nothing in such a reconcile.
    removal = [canonical(remove_node(record.node_id or ""))]
    return any(list(map(canonical, proposal.actions)) == removal for proposal in proposals)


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
        placement = record.placement or Placement()
        if not is_any_host_free(context):  # Giving up a tentative placement helps only if another host is free.
            since = placement.host_wanted_at or record.planned_at
        elif placement.tentative:
            continue
        else:
            since = record.planned_at
        if context.now - since >= NO_ROOM_AFTER:
            return record
    return None
