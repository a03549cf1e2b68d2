"""Renders the two Services of a network: one for clients, and a headless one that gives the nodes their DNS names."""

from __future__ import annotations

from typing import Any

from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.metadata import owned_metadata


def services(network: NetworkRef) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the client Service and the headless Service."""
    return client_service(network), nodes_service(network)


def client_service(network: NetworkRef) -> dict[str, Any]:
    """Return the Service for clients. It selects only the nodes that are labeled to receive traffic."""
    return _service(
        network,
        names.client_service(network.name),
        {
            "type": "ClusterIP",
            "selector": {**labels.network_labels(network), labels.TRAFFIC: "true"},
            "ports": [_port("client", names.CLIENT_PORT)],
        },
    )


def nodes_service(network: NetworkRef) -> dict[str, Any]:
    """Return the headless Service that gives each node its DNS name.

    It also publishes pods that are not ready, because other nodes must reach a node that is still joining or recovering
    (CCF facts §11).
    """
    return _service(
        network,
        names.nodes_service(network.name),
        {
            "type": "ClusterIP",
            "clusterIP": "None",
            "publishNotReadyAddresses": True,
            "selector": labels.network_labels(network),
            "ports": [
                _port("client", names.CLIENT_PORT),
                _port("operator", names.OPERATOR_PORT),
                _port("node", names.NODE_PORT),
                _port("join", names.JOIN_PORT),
            ],
        },
    )


def _port(name: str, number: int) -> dict[str, Any]:
    return {"name": name, "port": number, "targetPort": name, "protocol": "TCP"}


def _service(network: NetworkRef, name: str, spec: dict[str, Any]) -> dict[str, Any]:
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": owned_metadata(network, name),
        "spec": spec,
    }
