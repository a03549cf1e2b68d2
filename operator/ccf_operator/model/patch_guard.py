"""Describes the guard that keeps the operator's updates of a pod from stopping its CCF node (rule 45).

Mutating admission runs again in each update. If it changes an image, the kubelet kills the container, and a node never
restarts. The chart's admission policy refuses such an update. The operator without that policy, and `kubectl ccf
check`, apply the same rules to the result of a dry run.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ccf_operator.model import labels

REFUSAL = "The update would stop a running CCF node"
"""The start of the policy's message, and of the operator's own message after a dry run."""

_CCF_CONTAINER = "ccf"


def without_policy_name(message: str) -> str:
    """Return an error from `REFUSAL` on, because the guard is not its cause. Any other error is returned unchanged."""
    return message[max(0, message.find(REFUSAL)) :]


def is_guarded(pod: Mapping[str, Any]) -> bool:
    """Return whether CCF runs in a pod, or can start in it at any moment."""
    metadata, spec, status = pod["metadata"], pod.get("spec") or {}, pod.get("status") or {}
    is_helper = (metadata.get("labels") or {}).get(labels.ROLE) in labels.READERS
    has_ccf = any(container["name"] == _CCF_CONTAINER for container in spec.get("containers") or ())
    has_exited = any(
        container["name"] == _CCF_CONTAINER and "terminated" in (container.get("state") or {})
        for container in status.get("containerStatuses") or ()
    )
    is_stopping = has_exited or bool(metadata.get("deletionTimestamp"))
    return has_ccf and not is_helper and not spec.get("schedulingGates") and not is_stopping


def harmful_changes(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[str]:
    """Describe each difference between two versions of a pod that makes the kubelet stop a container."""
    old_images, new_images = _images(before), _images(after)
    changes = [
        f"the image of container {name} from {image} to {new_images.get(name)}"
        for name, image in old_images.items()
        if new_images.get(name) != image
    ]
    if (deadline := _deadline(after)) != _deadline(before):
        changes.append(f"activeDeadlineSeconds to {deadline}")
    return changes


def _images(pod: Mapping[str, Any]) -> dict[str, str | None]:
    spec = pod.get("spec") or {}
    containers = (*(spec.get("initContainers") or ()), *(spec.get("containers") or ()))
    return {container["name"]: container.get("image") for container in containers}


def _deadline(pod: Mapping[str, Any]) -> int | None:
    deadline: int | None = (pod.get("spec") or {}).get("activeDeadlineSeconds")
    return deadline
