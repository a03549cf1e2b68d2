"""Finds nodes that respond to the operator but have lost contact with their primary.

Node-to-node traffic uses its own port and DNS names, so it can fail while the operator still reaches every node.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.quorum.service import ServiceView, recently_heard
from ccf_operator.model import names

UNHEARD_MS = 30_000
"""How long without a message means lost contact. A primary normally gets several per second (CCF facts §9)."""


def is_unheard_by_primary(observed: ServiceView, record: NodeRecord, answers: NodeAnswers | None) -> bool:
    """Return whether a trusted node responds to the operator while the primary reports no messages from it."""
    leader = observed.leader
    if leader is None or leader.consensus is None or record.node_id is None or answers is None:
        return False
    ack = leader.consensus.acks.get(record.node_id)
    counted_on = any(record.node_id in config.nodes for config in observed.configs)
    return counted_on and ack is not None and ack.last_received_ms >= UNHEARD_MS


def nodes_unheard_by_primary(
    context: ReadOnlyContext, observed: ServiceView, records: Iterable[NodeRecord]
) -> list[NodeRecord]:
    """Return the given nodes that respond to the operator but do not reach the primary."""
    return [
        record
        for record in records
        if record.ended is None and is_unheard_by_primary(observed, record, context.answers(record))
    ]


def nodes_without_primary(status: NetworkStatus, observed: ServiceView, now: datetime) -> list[NodeRecord]:
    """Return the nodes that have reported no primary for `UNHEARD_MS`, although the service has one."""
    since = {evidence.node: evidence.at for evidence in status.quorum.evidence}
    return [
        record
        for record in status.service_nodes()
        if record.ended is None
        and observed.leader is not None
        and (answers := observed.answers.get(record.name)) is not None
        and answers.consensus is not None
        and answers.consensus.primary_id is None
        and record.name in since
        and now - since[record.name] >= timedelta(milliseconds=UNHEARD_MS)
    ]


def replies_to_primary(observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether messages pass between a node and the primary in both directions.

    If the node still reports no primary, it rejects the primary's entries. That can be permanent (CCF facts §14.6).
    """
    leader = observed.leader
    return leader is not None and leader.consensus is not None and record.node_id in recently_heard(leader.consensus)


def has_reliable_quorum(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether every configuration has a majority of own nodes that follow the primary and keep running."""
    reliable = set()
    for record in context.status.service_nodes():
        pod = context.pod(record)
        if record.ended or record.stop or pod is None or pod.deleting or pod.disruption:
            continue
        answers = observed.answers.get(record.name)
        has_primary = answers is not None and answers.consensus is not None and answers.consensus.primary_id is not None
        if record.name == observed.primary or (has_primary and replies_to_primary(observed, record)):
            reliable.add(record.node_id)
    return observed.is_quorum(reliable)


def describe_unheard(observed: ServiceView) -> str:
    """Return a verb phrase, to follow a node's name, which explains that the node does not reach the primary."""
    return (
        f"responds to the operator, but the primary {observed.primary} has received no node-to-node traffic from it "
        f"on port {names.NODE_PORT} for {UNHEARD_MS // 1000} seconds"
    )
