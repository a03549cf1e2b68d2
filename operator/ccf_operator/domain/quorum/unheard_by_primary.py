"""Nodes that answer the operator, and that the primary of their service does not hear, or that do not follow it.

What the operator reaches is not what they reach: traffic between nodes has a port of its own, and names.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.model import names

UNHEARD_MS = 30_000
"""How long a primary may have heard nothing of a node; it hears of each several times a second (CCF facts §9)."""


def is_unheard_by_primary(observed: ServiceView, record: NodeRecord, answers: NodeAnswers | None) -> bool:
    """Whether a part of the service answers the operator while its primary, by its own word, hears nothing of it."""
    leader = observed.leader
    if leader is None or leader.consensus is None or record.node_id is None or answers is None:
        return False
    ack = leader.consensus.acks.get(record.node_id)
    counted_on = any(record.node_id in config.nodes for config in observed.configs)
    return counted_on and ack is not None and ack.last_received_ms >= UNHEARD_MS


def nodes_unheard_by_primary(
    context: ReadOnlyContext, observed: ServiceView, records: Iterable[NodeRecord]
) -> list[NodeRecord]:
    """Those of the nodes that are."""
    return [
        record
        for record in records
        if record.ended is None and is_unheard_by_primary(observed, record, context.answers(record))
    ]


def nodes_without_primary(status: NetworkStatus, observed: ServiceView, now: datetime) -> list[NodeRecord]:
    """Those that have seen no primary for as long, though one leads and may even hear them.

    CCF 7.0.0-dev6 to dev8 can leave a backup so for ever, after it was cut off: it refuses what the primary sends, and
    the primary never goes back far enough (microsoft/CCF #7618).
    """
    since = {evidence.node: evidence.at for evidence in status.quorum.evidence}
    return [
        record
        for record in status.service_nodes()
        if record.ended is None
        and observed.leader is not None
        and (said := observed.answers.get(record.name)) is not None
        and said.consensus is not None
        and said.consensus.primary_id is None
        and record.name in since
        and now - since[record.name] >= timedelta(milliseconds=UNHEARD_MS)
    ]


def describe_unheard(observed: ServiceView) -> str:
    """`answers the operator, and bank-0 has heard nothing of it for half a minute (port 8081)`."""
    return (
        f"answers the operator, and {observed.primary} has heard nothing of it for half a minute "
        f"(traffic between nodes, port {names.NODE_PORT})"
    )
