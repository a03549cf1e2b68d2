"""This module supports nodes that a previous operator release created without a join interface.

Other pods of the network normally use that interface to join and to fetch snapshots. With these nodes, they use the
client interface and the operator interface instead.
"""

from __future__ import annotations

from ccf_operator.api.node_status import NodeRecord, TerminationEvidence
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.effects import ApplyNetworkPolicy
from ccf_operator.model import names

JOIN, NODE_ROW = "/node/join", "/node/network/nodes/{node_id}"
"""The endpoints that change the service without authenticating the caller.

They are written as `accepted_endpoints` matches them: by declared path, for any HTTP method (CCF facts §1, §3).
"""


def port_to_join_through(status: NetworkStatus, target: NodeRecord) -> int:
    """Return the port for a joiner's requests. This is the client port while any live node has no join interface.

    A backup redirects the joiner to the primary's interface of the same name, and the primary can change while the
    joiner waits to be trusted (CCF facts §1). A target that refuses joins on its client port was created when all live
    nodes had a join interface. An older node that was wrongly declared lost can still return after that.
    """
    if target.join_port is None:
        return names.CLIENT_PORT
    accepts_joins_on_client_port = JOIN not in (target.closed_endpoints or ())
    has_legacy_node = any(record.join_port is None for record in status.live_nodes())
    return names.CLIENT_PORT if accepts_joins_on_client_port and has_legacy_node else target.join_port


def endpoints_to_close(status: NetworkStatus) -> list[str]:
    """Return the endpoints that a new node disables on its client port, where no NetworkPolicy can protect them.

    The node still accepts joins there while a live node has no join interface, or while a joiner that uses the client
    port is pending. That joiner would be redirected to this node if it became the primary.
    """
    needs_joins_on_client_port = any(
        record.join_port is None
        or (record.joined_at is None and (record.join_address or "").endswith(f":{names.CLIENT_PORT}"))
        for record in status.live_nodes()
    )
    return [NODE_ROW] if needs_joins_on_client_port else [JOIN, NODE_ROW]


def wanted_network_policy(nodes: list[NodeRecord]) -> ApplyNetworkPolicy:
    """Return the NetworkPolicy that these nodes need. A node may be running until a kubelet reports its termination."""
    return ApplyNetworkPolicy(
        peers_use_operator_interface=any(
            record.join_port is None
            and (record.ended is None or record.ended.evidence is not TerminationEvidence.CONTAINER_TERMINATED)
            for record in nodes
        )
    )
