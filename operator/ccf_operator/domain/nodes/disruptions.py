"""This module detects pods that are about to stop because of eviction, preemption or a Kubernetes node shutdown.

Once Kubernetes has marked a pod as disrupted, nothing can prevent its termination, and most of these pods exit
immediately. A node that exits slowly still responds, but the operator must not rely on that node.
"""

from __future__ import annotations

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.observation import PodView


def disruption_of(record: NodeRecord, pod: PodView | None) -> str | None:
    """Return Kubernetes' reason for disrupting a node's pod, or None if there is none or the node has terminated."""
    return pod.disruption if pod is not None and record.ended is None else None


def describe_disruption(record: NodeRecord, pod: PodView | None) -> str | None:
    """Return a sentence about the disruption of a node's pod, or None if the pod is not disrupted."""
    why = disruption_of(record, pod)
    return f"Kubernetes is about to terminate pod {record.name} ({why})." if why is not None else None
