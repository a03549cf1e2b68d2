"""Tells the nodes that this network created from foreign nodes, such as one that an administrator joined by hand.

The operator removes only nodes that it can prove to be its own (rule 32 in `docs/development/recovery-rules.md`). A
foreign node counts toward the quorum, but not toward `spec.nodes`, because the operator cannot recover from its ledger.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers, NodeRow
from ccf_operator.model import names


@dataclass(frozen=True)
class UnrecordedNodes:
    """The nodes that match no record in the status, by CCF node ID.

    `own` nodes were created by this network, but their records are lost. `foreign` nodes were not, and map to their
    published host names. `unidentified` nodes may be either, because no node has reported their rows.
    """

    own: frozenset[str]
    foreign: Mapping[str, str]
    unidentified: frozenset[str]


def is_own_node(status: NetworkStatus, network: str, uid: str, row: NodeRow) -> bool:
    """Return whether this network created the node in a row of the service's node table.

    Without a record of its ID, the proof is the name in its address. The name contains the network's UID and a number
    that the network has used. A node that was started with a copy of a recorded node's configuration has another ID.
    """
    if status.by_node_id(row.node_id) is not None:
        return True
    if (record := status.node(row.node_name)) is not None:
        return record.node_id is None
    number = names.node_counter(row.node_name, network, uid)
    return number is not None and number < status.counters.next_node


def classify_unrecorded(
    status: NetworkStatus, network: str, uid: str, nodes: Iterable[str], answers: Iterable[NodeAnswers]
) -> UnrecordedNodes:
    """Classify those of `nodes` that have no record, from the rows in the `answers` of the service's nodes."""
    unrecorded = frozenset(node for node in nodes if status.by_node_id(node) is None)
    rows = {row.node_id: row for one in answers for row in one.nodes if row.node_id in unrecorded}
    own = frozenset(node for node, row in rows.items() if is_own_node(status, network, uid, row))
    foreign = {node: row.host for node, row in sorted(rows.items()) if node not in own}
    return UnrecordedNodes(own, foreign, unrecorded.difference(rows))


def describe_foreign_nodes(foreign: Mapping[str, str]) -> str:
    """Name the foreign nodes, and explain their effect and what to do. The result is empty if there are none."""
    if not foreign:
        return ""
    nodes = ", ".join(f"{node} at {host}" if host else node for node, host in foreign.items())
    return (
        f"The service trusts foreign nodes, which this network did not create: {nodes}. They count toward the quorum, "
        "but not toward spec.nodes, and rollouts wait while they are trusted. The operator never removes them. Find "
        "out who runs them. If they are no longer needed, ask the members to remove them before you stop them."
    )
