"""Decides when the Services leave out a node that seems to hang, before its poll has timed out (rule 43).

Removing traffic is cheap to undo, so it needs less evidence than any other action. The result therefore changes only
the labels that the Services select. It is not stored, and a record's `serving` does not depend on it.

The operator's own few seconds without a response prove too little, because a busy node can be that slow. The primary
must miss the node too. It contacts every node several times per second, so it also knows when the hang began.
"""

from __future__ import annotations

from collections.abc import Set
from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.durability import is_sync_stuck
from ccf_operator.domain.nodes.unresponsive import gave_no_response
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.quorum.service import ServiceView, view_recorded_service
from ccf_operator.model import labels

MISSED_AFTER = timedelta(seconds=6)
"""How long the primary must have had no reply from a node. A busy node has needed 5.4 s for one on 7.0.0-dev7."""
MISSED_AFTER_ELECTION = timedelta(seconds=1)
"""The same for a node that has acknowledged nothing to this primary, such as the previous primary.

An election resets the times of the acknowledgements, and a hung primary has been silent for the election timeout.
"""


def nodes_for_clients(context: ReadOnlyContext) -> set[str]:
    """Return the names of the nodes that the client Service should select."""
    view = view_recorded_service(context)
    able = [record for record in context.status.live_nodes() if record.serves_complete_ledger and record.stop is None]
    responsive = [it for it in able if not seems_hung(context, view, it, is_selected=has_clients(context, it))]
    # This rule never removes a majority. If all of one seems to hang, the operator is cut off and the labels were lost.
    has_lost_labels = not responsive and len(able) >= majority(context.spec.nodes)
    return {record.name for record in (able if has_lost_labels else responsive)}


def nodes_awaiting_clients(context: ReadOnlyContext, trusted: Set[str]) -> list[NodeRecord]:
    """Return the `trusted` nodes that have caught up and hold the whole ledger, but lack the traffic label."""
    return [
        record
        for record in context.status.live_nodes()
        if record.node_id in trusted and record.joined_at is not None and record.backfill is None
        if not has_clients(context, record)
    ]


def seems_hung(context: ReadOnlyContext, view: ServiceView, record: NodeRecord, *, is_selected: bool) -> bool:
    """Return whether a Service must leave out a node. `is_selected` says whether the Service selects it now."""
    answers = context.observation.answers.get(record.name)
    if answers is None:
        return False
    if is_sync_stuck(context, record) and is_missed(view, record):
        return True  # The node may still respond, but it cannot forward a write.
    if not gave_no_response(answers):
        # A poll that the hang interrupted ends with its early responses. They do not show that the node is back.
        return not is_selected and bool(answers.problem) and is_missed(view, record)
    # Only a response brings a node back. An election or a restart of the operator does not.
    return not is_selected or is_missed(view, record)


def seconds_until_hung(context: ReadOnlyContext) -> float | None:
    """Return how soon the next unresponsive node will lose its clients, or None if no node is about to."""
    view, waits = view_recorded_service(context), []
    for record in context.status.live_nodes():
        answers = context.observation.answers.get(record.name)
        if answers is None or not gave_no_response(answers) or not has_clients(context, record):
            continue
        left = _time_until_missed(view, record)
        if left is not None and left > timedelta(0):
            waits.append(left.total_seconds())
    return min(waits, default=None)


def is_missed(view: ServiceView, record: NodeRecord) -> bool:
    """Return whether the primary has gone without a reply from a node for long enough."""
    left = _time_until_missed(view, record)
    return left is not None and left <= timedelta(0)


def _time_until_missed(view: ServiceView, record: NodeRecord) -> timedelta | None:
    """Return how much longer the primary must go without a reply from a node.

    The result is None unless a primary responds and a majority follows it. A slow primary therefore keeps its traffic,
    and so do all nodes if the operator is cut off.
    """
    ack = view.ack_of(record.node_id)
    if ack is None:
        return None
    limit = MISSED_AFTER if ack.seqno > 0 else MISSED_AFTER_ELECTION
    return limit - timedelta(milliseconds=ack.last_received_ms)


def has_clients(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the client Service selects a node's pod."""
    pod = context.pod(record)
    return pod is not None and pod.labels.get(labels.TRAFFIC) == "true"
