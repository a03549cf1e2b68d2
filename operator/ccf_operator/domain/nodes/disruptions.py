"""Nodes whose pods Kubernetes is about to end: they are evicted or preempted, or their machine shuts down.

Nothing holds that up any more, and most end at once. One that takes its time still answers, and must not be relied on.
"""

from __future__ import annotations

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.observation import PodView


def disruption_of(record: NodeRecord, pod: PodView | None) -> str | None:
    """Why Kubernetes is about to end a node, in its word; None if it is not, or the node's end is on record."""
    return pod.disruption if pod is not None and record.ended is None else None


def describe_disruption(record: NodeRecord, pod: PodView | None) -> str | None:
    """The same for people, to follow the node's name."""
    why = disruption_of(record, pod)
    return f"Kubernetes is about to end its pod ({why})" if why is not None else None
