"""Sends the changes to one pod's labels and annotations in a single request, because each request repeats admission."""

from collections.abc import AsyncIterator, Sequence

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.controller.network_object import Unreadable
from ccf_operator.domain.effects import AnnotatePod, PatchPod
from ccf_operator.kube.errors import Conflict, KubeError, Unavailable
from ccf_operator.kube.gateway import Confirm, Gateway, Outcome
from ccf_operator.kube.refusal_reasons import reason_of


async def send_patches(
    gateway: Gateway, namespace: str, patches: Sequence[PatchPod], confirm: Confirm
) -> AsyncIterator[tuple[PatchPod, Outcome | Exception]]:
    """Apply the patches of one pod, and yield the result of each. `confirm` checks the conditional labels.

    One patch never keeps the others from being applied: if it can be the cause of a failure, they are sent again.
    """
    result = await _send(gateway, namespace, patches, confirm)
    requests = requests_after(result, patches) if isinstance(result, Exception) else []
    for patch in patches:
        if not any(patch in request for request in requests):
            yield patch, result
    for request in requests:
        result = await _send(gateway, namespace, request, confirm)
        for patch in request:
            yield patch, result


def requests_after(error: Exception, patches: Sequence[PatchPod]) -> list[list[PatchPod]]:
    """Return the requests to send after the one with all `patches` has failed."""
    if not isinstance(error, KubeError) or isinstance(error, Conflict):
        unconditional = [patch for patch in patches if not patch.is_conditional]
        return [unconditional] if 0 < len(unconditional) < len(patches) else []
    is_about_any_update = isinstance(error, Unavailable) or reason_of(error) is ObstacleReason.POD_REWRITTEN
    if is_about_any_update or len(patches) == 1:
        return []
    # A policy may object to only one of them, such as the annotation for the Cluster Autoscaler. Labels come first.
    return [[patch] for patch in sorted(patches, key=lambda patch: not patch.label_changes)]


async def _send(gateway: Gateway, namespace: str, patches: Sequence[PatchPod], confirm: Confirm) -> Outcome | Exception:
    labels = dict(change for patch in patches for change in patch.label_changes)
    annotations = dict(change for patch in patches if isinstance(patch, AnnotatePod) for change in patch.annotations)
    condition = confirm if any(patch.is_conditional for patch in patches) else None
    try:
        return await gateway.patch_pod(namespace, patches[0].pod, patches[0].uid, labels, annotations, condition)
    except (KubeError, Unreadable) as error:
        return error
