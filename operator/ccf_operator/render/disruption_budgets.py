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

_MORE_THAN_ANY_RECOVERY = 1000
"""A `minAvailable` that no recovery reaches, so that Kubernetes allows no eviction at any number of candidates.

`maxUnavailable: 0` and `minAvailable: 100%` do not do that. For both, the disruption controller takes the expected
number of pods from the CCFNetwork's scale subresource, which is `spec.nodes`. The exact number of candidates would be
outdated whenever a candidate starts, and would let Kubernetes evict one that is not Ready.
"""


def trusted_budget(network: NetworkRef, min_available: int) -> dict[str, Any]:
    """Return the PodDisruptionBudget that keeps `min_available` trusted nodes running."""
    selector = _selector(network, "NotIn")
    selector["matchLabels"][labels.TRUSTED] = "true"
    return _budget(network, names.trusted_budget(network.name), {"minAvailable": min_available, "selector": selector})


def recovery_budget(network: NetworkRef) -> dict[str, Any]:
    """Return the PodDisruptionBudget that prevents the eviction of any candidate or winner."""
    spec = {"minAvailable": _MORE_THAN_ANY_RECOVERY, "selector": _selector(network, "In")}
    return _budget(network, names.recovery_budget(network.name), spec)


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
