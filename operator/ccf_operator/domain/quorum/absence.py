"""Tracks since when and why a node takes no part in the open service (rule 38).

The operator's own failure to reach a node is no evidence. It only helps to tell the causes apart.
"""

from datetime import timedelta

from ccf_operator.api.node_status import AbsenceCause, NodeAbsence, NodeRecord, UnresponsiveCause
from ccf_operator.ccf.node_responses import Ack
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.durability import is_sync_stuck
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.records import voting_node_ids
from ccf_operator.domain.quorum.node_verdict import FAILED_AFTER, follows_primary, is_behind
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.unheard_by_primary import is_lost, replies_to_primary


def updated_absence(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> NodeAbsence | None:
    """Return the absence to record for a live node, or None if nothing shows that the node is absent."""
    before = record.absence
    if record.stop is not None and record.node_id not in voting_node_ids(context.status):
        return before or NodeAbsence(cause=AbsenceCause.TERMINATING, since=context.now)
    if observed.primary is None:
        # An election does not restart the wait. A longer outage does, because no node can take part during it.
        outage = context.now - (context.status.quorum.unseen_since or context.now)
        return before if outage < FAILED_AFTER else None
    if record.node_id not in observed.trusted:
        return before
    cause = _cause(context, observed, record)
    return None if cause is None else _continued(context, observed, record, cause)


def _cause(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> AbsenceCause | None:
    if record.name == observed.primary:
        return None
    ack = observed.ack_of(record.node_id)
    answers = context.answers(record)
    if answers is None or answers.consensus is None or answers.network is None:
        is_confirmed = is_lost(ack) or is_behind(context, observed, record.node_id)
        if is_confirmed and is_still_rejecting(observed, record):
            return AbsenceCause.REJECTS_ENTRIES
        return cause_of_silence(context, record) if is_confirmed else None
    if not follows_primary(observed, record):
        is_heard = replies_to_primary(observed, record)
        return AbsenceCause.REJECTS_ENTRIES if is_heard else cause_of_lost_contact(context, record)
    # An election resets the acknowledgements, so a new primary's are recent even if it has never heard the node.
    is_still_unheard = record.absence is not None and ack is not None and ack.seqno == 0
    if is_lost(ack) or is_still_unheard:
        return cause_of_lost_contact(context, record)
    pod = context.pod(record)
    # A rollout replaces a disrupted pod without a wait.
    return AbsenceCause.TERMINATING if pod is not None and pod.deleting and not pod.disruption else None


def is_still_rejecting(observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether a node that rejected entries still replies to the primary, even if the operator misses it."""
    was_rejecting = record.absence is not None and record.absence.cause is AbsenceCause.REJECTS_ENTRIES
    return was_rejecting and replies_to_primary(observed, record)


def cause_of_lost_contact(context: ReadOnlyContext, record: NodeRecord) -> AbsenceCause:
    """Return the likely reason why a node responds to the operator but not to the primary."""
    return AbsenceCause.DISK_HUNG if is_sync_stuck(context, record) else AbsenceCause.DISCONNECTED


def cause_of_silence(context: ReadOnlyContext, record: NodeRecord) -> AbsenceCause:
    """Return the likely reason why a node does not report its state to the operator."""
    pod = context.pod(record)
    if pod is None or not is_reported_running(context, record):
        return AbsenceCause.HOST_DOWN
    if is_sync_stuck(context, record):
        return AbsenceCause.DISK_HUNG
    if pod.deleting:
        return AbsenceCause.TERMINATING
    # The kernel accepts connections for a hung process, but only until its backlog is full.
    was_hung = record.absence is not None and record.absence.cause is AbsenceCause.HUNG
    if record.silence is not None and (was_hung or record.silence.cause is UnresponsiveCause.NO_REPLY):
        return AbsenceCause.HUNG
    return AbsenceCause.DISCONNECTED


def _continued(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord, cause: AbsenceCause) -> NodeAbsence:
    """Return the absence with its start. The wait restarts if the node has taken part since, or may have."""
    before = record.absence
    ack = observed.ack_of(record.node_id) or Ack(seqno=0, last_received_ms=0)
    if before is not None and cause is AbsenceCause.TERMINATING:
        return before.model_copy(update={"cause": cause})  # A deletion cannot be undone, so progress does not matter.
    if before is None or ack.seqno > before.acknowledged:
        since = context.now - FAILED_AFTER if is_lost(ack) else context.now
        return NodeAbsence(cause=cause, since=since, acknowledged=ack.seqno)
    since = before.since
    if not is_behind(context, observed, record.node_id):
        # In an idle service, a node can return without a trace. Count what the operator or the primary has watched.
        last_heard = context.now - timedelta(milliseconds=ack.last_received_ms)
        since = max(since, min(last_heard, context.observation.watched_since or last_heard))
    return NodeAbsence(cause=cause, since=since, acknowledged=before.acknowledged)
