"""This module finds the Pending rows that terminated joiners leave in the service's node table.

CCF can expire these rows, but then it rewrites the row of every waiting joiner at each join retry, which grows the
ledger without limit. The operator turns expiry off, so the rows are removed by a `remove_node` proposal instead.

That proposal is never combined with one that trusts nodes.
"""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeRow
from ccf_operator.ccf.states import NodeStatus
from ccf_operator.domain.nodes.ownership import is_own_node

ROWS_WORTH_A_VOTE = 5
"""Members are asked to remove rows only in batches, because a few rows do no harm."""


def abandoned_rows(status: NetworkStatus, network: str, uid: str, rows: Iterable[NodeRow]) -> tuple[str, ...]:
    """Return the node ids of Pending rows whose joiner the operator created and knows to have terminated."""
    pending = (row for row in rows if row.status == NodeStatus.PENDING and is_own_node(status, network, uid, row))
    return tuple(sorted(row.node_id for row in pending if _has_terminated(status, row)))


def rows_for_members(abandoned: tuple[str, ...]) -> tuple[str, ...]:
    """Return the abandoned rows that members are asked to remove: all of them, or none while there are few."""
    return abandoned if len(abandoned) >= ROWS_WORTH_A_VOTE else ()


def _has_terminated(status: NetworkStatus, row: NodeRow) -> bool:
    """Return whether one of this network's nodes is known to have terminated.

    A node's record is dropped only after the node has terminated, so a node without a record counts too.
    """
    record = status.by_node_id(row.node_id) or status.node(row.node_name)
    return record is None or record.ended is not None
