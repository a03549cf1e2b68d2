"""Remembers the best spread over zones that a network has had.

An autoscaler removes empty Kubernetes nodes, so the cluster shows a zone only while a pod runs there.
"""

from __future__ import annotations

from collections import Counter

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.placement.spread import crowding
from ccf_operator.model.labels import ZONE


def best_zones(context: ReadOnlyContext) -> Counter[str]:
    """Return the nodes in each zone at the network's best spread, or nothing if the spec selects one zone.

    If the status has no such record, as after an upgrade, the volumes show where nodes have run.
    """
    if ZONE in context.spec.pods.node_selector:
        return Counter()
    status = context.status
    return Counter(status.placement.best_zones or {volume.zone: 1 for volume in status.volumes if volume.zone})


def has_narrowed(spec: CCFNetworkSpec, best: Counter[str], current: Counter[str]) -> bool:
    """Return whether the nodes are spread worse than at their `best`, and the spec does not accept that."""
    accepted = spec.pods.accepted_zones
    if accepted is not None and len(current) >= accepted:
        return False
    if len(current) < min(len(best), spec.nodes):
        return True
    return best.total() == current.total() and crowding(current) > crowding(best)
