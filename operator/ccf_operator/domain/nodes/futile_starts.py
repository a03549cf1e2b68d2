"""Finds the pods that will never start, so that the operator replaces them without waiting for their deadline."""

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.machines import is_cordoned
from ccf_operator.domain.nodes.pod_progress import may_have_started

_AT_ATTACH_LIMIT = (ObstacleReason.ATTACH_LIMIT_REACHED, ObstacleReason.NO_FREE_ATTACHMENT)


def why_start_is_futile(context: ReadOnlyContext, record: NodeRecord) -> str | None:
    """Return why another pod can start although this node's pod cannot, or None."""
    pod = context.pod(record)
    if pod is None or may_have_started(record, pod):
        return None
    if pod.has_lost_sandbox:
        return "The pod lost its sandbox while it was starting, for example in a power cut."
    at_limit = (one for one in context.status.obstacles if one.reason in _AT_ATTACH_LIMIT)
    # Without the cordon, the scheduler would choose the same Kubernetes node again.
    is_cordoned_off = is_cordoned(context.observation.machines, pod.machine or "")
    if is_cordoned_off and any(one.object_name == pod.name for one in at_limit):
        return f"Kubernetes node {pod.machine} cannot attach another volume, and is cordoned."
    return None
