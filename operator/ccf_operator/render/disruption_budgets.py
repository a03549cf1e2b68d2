"""Renders the PodDisruptionBudgets that limit which pods of a network a drain can evict.

Their selectors never overlap, because Kubernetes refuses to evict a pod that matches two PodDisruptionBudgets.
"""

from __future__ import annotations

from typing import Any

from ccf_operator.model import labels, names
from ccf_operator.model.labels import Role
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.metadata import owned_metadata

_RECOVERY_ROLES = [Role.CANDIDATE.value, Role.WINNER.value]


def trusted_budget(network: NetworkRef, min_available: int) -> dict[str, Any]:
    """Return the PodDisruptionBudget that keeps `min_available` trusted nodes running."""
    selector = _selector(network, "NotIn")
    selector["matchLabels"][labels.TRUSTED] = "true"
    return _budget(network, names.trusted_budget(network.name), {"minAvailable": min_available, "selector": selector})


def recovery_budget(network: NetworkRef) -> dict[str, Any]:
    """Return the PodDisruptionBudget that prevents the eviction of any candidate or winner."""
    return _budget(
        network, names.recovery_budget(network.name), {"maxUnavailable": 0, "selector": _selector(network, "In")}
    )


def _selector(network: NetworkRef, operator: str) -> dict[str, Any]:
    return {
        "matchLabels": labels.network_labels(network),
        "matchExpressions": [{"key": labels.ROLE, "operator": operator, "values": _RECOVERY_ROLES}],
    }


def _budget(network: NetworkRef, name: str, spec: dict[str, Any]) -> dict[str, Any]:
    return {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": owned_metadata(network, name),
        "spec": spec,
    }
