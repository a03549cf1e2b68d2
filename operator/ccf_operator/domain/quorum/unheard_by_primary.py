"""Finds nodes that respond to the operator but have lost contact with their primary.

Node-to-node traffic uses its own port and DNS names, so it can fail while the operator still reaches every node.
"""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.ccf.node_responses import Ack, NodeAnswers
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.quorum.service import ServiceView, recently_heard
from ccf_operator.model import names

UNHEARD_MS = 30_000
"""How long without a message means lost contact. A primary normally gets several per second (CCF facts §9)."""


def is_lost(ack: Ack | None) -> bool:
    """Return whether the primary has had no reply from a node for `UNHEARD_MS`."""
    return ack is not None and ack.last_received_ms >= UNHEARD_MS


def is_unheard_by_primary(observed: ServiceView, record: NodeRecord, answers: NodeAnswers | None) -> bool:
    """Return whether a trusted node responds to the operator while the primary reports no messages from it."""
    leader = observed.leader
    if leader is None or leader.consensus is None or record.node_id is None or answers is None:
        return False
    ack = leader.consensus.acks.get(record.node_id)
    counted_on = any(record.node_id in config.nodes for config in observed.configs)
    return counted_on and is_lost(ack)


def nodes_unheard_by_primary(
    context: ReadOnlyContext, observed: ServiceView, records: Iterable[NodeRecord]
) -> list[NodeRecord]:
    """Return the given nodes that respond to the operator but do not reach the primary."""
    return [
        record
        for record in records
        if record.ended is None and is_unheard_by_primary(observed, record, context.answers(record))
    ]


def replies_to_primary(observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether messages pass between a node and the primary in both directions.

    If the node still reports no primary, it rejects the primary's entries. That can be permanent (CCF facts §14.6).
    """
    leader = observed.leader
    return leader is not None and leader.consensus is not None and record.node_id in recently_heard(leader.consensus)


def describe_unheard(observed: ServiceView) -> str:
    """Return a verb phrase, to follow a node's name, which explains that the node does not reach the primary."""
    return (
        f"responds to the operator, but the primary {observed.primary} has received no node-to-node traffic from it "
        f"on port {names.NODE_PORT} for {UNHEARD_MS // 1000} seconds"
    )
