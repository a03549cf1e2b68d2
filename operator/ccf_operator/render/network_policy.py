"""The NetworkPolicy of a network: who reaches which port of its pods.

CCF asks nobody who they are on the operator's interface, which can remove nodes, nor who fetches a snapshot (CCF facts
§1). Candidates may reach what is left of the service before: its nodes refuse them by their keys, and `stage` must find
out whether one of them lives.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.metadata import owned_metadata

_OF_PEERS = (names.CLIENT_PORT, names.JOIN_PORT, names.NODE_PORT, names.HISTORY_PORT)
_OF_OPERATOR = (names.OPERATOR_PORT, names.STAGE_PORT)

MESH_TUNNEL_PORT = 15008
"""Where the traffic of all other ports arrives in a mesh without sidecars (HBONE: Istio's ambient mode). Without such a
mesh nothing listens there. It is open to whoever may reach any port; only the mesh's policies tell them apart."""


@dataclass(frozen=True)
class OperatorPods:
    """What the operator's own pods are found by."""

    namespace: str
    labels: Mapping[str, str]


def network_policy(
    network: NetworkRef,
    operator: OperatorPods,
    clients: Sequence[Mapping[str, Any]] | None,
    *,
    peers_use_operator_interface: bool,
) -> dict[str, Any]:
    """The policy for all pods of a network.

    `clients` are the peers, as in a NetworkPolicy, that may use the clients' interface; None: everybody.
    """
    own = {"podSelector": {"matchLabels": labels.network_labels(network)}}
    operators = {
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": operator.namespace}},
        "podSelector": {"matchLabels": dict(operator.labels)},
    }
    rules = [
        _rule(_OF_PEERS, own),
        _rule(_OF_OPERATOR, operators),
        *([_rule((names.OPERATOR_PORT,), own)] if peers_use_operator_interface else []),
        *([_rule((names.CLIENT_PORT,), *clients or ())] if clients is None or clients else []),
    ]
    return {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": owned_metadata(network, names.network_policy(network.name)),
        "spec": {
            "podSelector": {"matchLabels": labels.network_labels(network)},
            "policyTypes": ["Ingress"],
            "ingress": rules,
        },
    }


def _rule(ports: Sequence[int], *sources: Mapping[str, Any]) -> dict[str, Any]:
    """Let these sources reach these ports, also through a mesh; without any, everybody may."""
    rule: dict[str, Any] = {"ports": [{"protocol": "TCP", "port": port} for port in (*ports, MESH_TUNNEL_PORT)]}
    return {**rule, "from": [dict(source) for source in sources]} if sources else rule
