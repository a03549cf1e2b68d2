"""Nodes that earlier operators have made without an interface for joiners and snapshots.

What pods of the network ask of such a node they ask at the interfaces of its clients and of the operator.
"""

from __future__ import annotations

from ccf_operator.api.node_status import EndEvidence, NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.effects import ApplyNetworkPolicy
from ccf_operator.model import names

JOIN, NODE_ROW = "/node/join", "/node/network/nodes/{node_id}"
"""Endpoints that change the service and ask nobody who they are, as `accepted_endpoints` knows them: by the path as it
is declared, whatever the method (CCF facts §1, §3)."""


def port_to_join_through(status: NetworkStatus, target: NodeRecord) -> int:
    """The port at which a joiner asks: that of the clients while any node runs that has no interface for joiners.

    Whoever is asked and does not lead names the primary's interface of the same name, and the primary may change for as
    long as the joiner waits to be trusted (CCF facts §1). A target that has closed it was made while none ran: one
    that was wrongly declared gone may come back after that.
    """
    if target.join_port is None:
        return names.CLIENT_PORT
    takes_joins_there = JOIN not in (target.closed_endpoints or ())
    is_beside_older = any(record.join_port is None for record in status.live_nodes())
    return names.CLIENT_PORT if takes_joins_there and is_beside_older else target.join_port


def endpoints_to_close(status: NetworkStatus) -> list[str]:
    """What a node that is planned now refuses at its clients' port, from which no NetworkPolicy could keep them.

    It takes joins there while a node runs that has no interface for joiners, or a joiner that was planned beside one
    waits: that would be sent on to this node, should it come to lead.
    """
    is_joined_there = any(
        record.join_port is None
        or (record.joined_at is None and (record.join_address or "").endswith(f":{names.CLIENT_PORT}"))
        for record in status.live_nodes()
    )
    return [NODE_ROW] if is_joined_there else [JOIN, NODE_ROW]


def wanted_network_policy(nodes: list[NodeRecord]) -> ApplyNetworkPolicy:
    """Who may reach the nodes, by what the nodes are: one that no kubelet has reported ended may run still."""
    return ApplyNetworkPolicy(
        peers_use_operator_interface=any(
            record.join_port is None
            and (record.ended is None or record.ended.evidence is not EndEvidence.CONTAINER_TERMINATED)
            for record in nodes
        )
    )
