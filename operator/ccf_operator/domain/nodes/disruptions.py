"""This module detects pods that are about to stop because of eviction, preemption, a deadline or a host's shutdown.

Once Kubernetes has marked a pod as disrupted, nothing can prevent its termination, and most of these pods exit
immediately. A node that exits slowly still responds, but the operator must not rely on that node.
"""

from __future__ import annotations

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.observation import PodView

DEADLINE_EXCEEDED = "DeadlineExceeded"
"""The kubelet's reason for a pod that it stopped because of `activeDeadlineSeconds`."""


def disruption_of(record: NodeRecord, pod: PodView | None) -> str | None:
    """Return Kubernetes' reason for disrupting a node's pod, or None if there is none or the node has terminated."""
    if pod is None or record.ended is not None:
        return None
    return pod.disruption or (DEADLINE_EXCEEDED if _was_stopped_by_deadline(pod) else None)


def _was_stopped_by_deadline(pod: PodView) -> bool:
    """Return whether a deadline that the operator did not set has stopped a node.

    The pod's reason alone does not show that. The kubelet can report it later than the exit of CCF, and also reports it
    if only a sidecar was still running.
    """
    if pod.expires_at is None:
        return False
    stage = pod.stage.terminated
    end = pod.ccf.terminated or (stage if stage is not None and stage.exit_code != 0 else None)
    if end is not None and end.finished_at is not None:
        return end.finished_at >= pod.expires_at
    return pod.reason == DEADLINE_EXCEEDED


def describe_disruption(record: NodeRecord, pod: PodView | None) -> str | None:
    """Return a sentence about the disruption of a node's pod, or None if the pod is not disrupted."""
    why = disruption_of(record, pod)
    return f"Kubernetes is about to terminate pod {record.name} ({why})." if why is not None else None
