"""This module finds the nodes that Kubernetes reports as running, which is evidence against stopping them."""

from __future__ import annotations

from collections.abc import Collection

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import PodView
from ccf_operator.model import labels, names
from ccf_operator.model.plurals import counted


def is_reported_running(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the kubelet reports the node as running and its Kubernetes node is Ready.

    If the operator cannot read Node objects, it uses the pod's readiness instead. Kubernetes withdraws readiness within
    a minute after it loses contact with a Kubernetes node.
    """
    pod = context.pod(record)
    if record.ended is not None or pod is None or not pod.ccf.running:
        return False
    if context.observation.machines is None:
        return pod.ready
    machine = context.observation.machines.get(pod.machine or "")
    return machine is not None and machine.ready and not machine.out_of_service


def evidence_of_life(context: ReadOnlyContext, living: Collection[NodeRecord]) -> str:
    """Describe the evidence that the `living` nodes are still running and may be serving clients."""
    own = [record for record in context.status.service_nodes() if record.stop is None or record.ended is None]
    machines = sorted({pod.machine for r in living if (pod := context.pod(r)) is not None and pod.machine is not None})
    where = f" ({', '.join(machines)})" if machines else ""
    running = (
        f"Kubernetes reports {len(living)} of {counted(len(own), 'container')} as running on Ready Kubernetes "
        f"nodes{where}."
    )
    ready, total = _endpoints(context)
    if not total:
        return running
    service = names.client_service(context.name)
    return (
        f"{running} Service {service} has {ready} of {counted(total, 'endpoint')} ready, so the network may still be "
        "serving clients."
    )


def _endpoints(context: ReadOnlyContext) -> tuple[int, int]:
    """Return the number of ready endpoints and the total number of endpoints of the client Service."""
    selected = [
        pod for pod in map(context.pod, context.status.live_nodes()) if pod is not None and is_selected_by_service(pod)
    ]
    return sum(pod.ready for pod in selected), len(selected)


def is_selected_by_service(pod: PodView) -> bool:
    """Return whether the client Service selects a pod. The pod then receives new connections while it is Ready."""
    return pod.labels.get(labels.TRAFFIC) == "true" and not pod.deleting


def is_running_unheard(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the kubelet reports a node as running, but the node did not answer in this reconcile."""
    return context.answers(record) is None and is_reported_running(context, record)
