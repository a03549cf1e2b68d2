"""Which nodes run by all that Kubernetes says, and what speaks against ending them."""

from __future__ import annotations

from collections.abc import Collection

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import PodView
from ccf_operator.model import labels, names
from ccf_operator.model.plurals import counted


def is_reported_running(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a node runs by the word of its kubelet, and its machine is Ready; where machines cannot be read, the pod.

    Of a machine that is not heard of any more Kubernetes takes that word back within a minute.
    """
    pod = context.pod(record)
    if record.ended is not None or pod is None or not pod.ccf.running:
        return False
    if context.observation.machines is None:
        return pod.ready
    machine = context.observation.machines.get(pod.machine or "")
    return machine is not None and machine.ready and not machine.out_of_service


def evidence_of_life(context: ReadOnlyContext, living: Collection[NodeRecord]) -> str:
    """What speaks against ending nodes: `2 of 3 containers are reported running on Ready machines (…), …`."""
    own = [record for record in context.status.service_nodes() if record.stop is None or record.ended is None]
    machines = sorted({pod.machine for r in living if (pod := context.pod(r)) is not None and pod.machine is not None})
    where = f" ({', '.join(machines)})" if machines else ""
    said = f"{len(living)} of {counted(len(own), 'container')} are reported running on Ready machines{where}"
    ready, behind = _endpoints(context)
    if not behind:
        return said
    service = names.client_service(context.name)
    return f"{said}, and {ready} of {counted(behind, 'endpoint')} of Service {service} are ready: clients may be served"


def _endpoints(context: ReadOnlyContext) -> tuple[int, int]:
    """Ready ones, and all, of the Service that clients use."""
    behind = [
        pod for pod in map(context.pod, context.status.live_nodes()) if pod is not None and is_selected_by_service(pod)
    ]
    return sum(pod.ready for pod in behind), len(behind)


def is_selected_by_service(pod: PodView) -> bool:
    """Whether the Service that clients use selects a pod, and leads new clients to it once it is Ready."""
    return pod.labels.get(labels.TRAFFIC) == "true" and not pod.deleting


def is_running_unheard(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the kubelet reports a node as running, but the node did not answer in this reconcile."""
    return context.answers(record) is None and is_reported_running(context, record)
