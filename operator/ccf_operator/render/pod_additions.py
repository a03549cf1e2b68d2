"""Adds the user's volumes, mounts and sidecars to the pod of a node.

The sidecars are ordinary containers that follow CCF. Kubernetes would restart a native sidecar, but it would not start
CCF until that sidecar runs, so one missing image would block a recovery. See also `domain.nodes.sidecars`.
"""

from __future__ import annotations

from typing import Any

from ccf_operator.api.base import ApiModel
from ccf_operator.model import labels
from ccf_operator.render.node_spec import NodeOrder

SIDECAR_GRACE_SECONDS = 2
"""The termination grace period of a pod with sidecars. The kubelet never gives a container less.

The kubelet reports that CCF has exited only after all containers of a deleted pod have stopped.
"""


def as_manifest(part: ApiModel) -> dict[str, Any]:
    """Return a part of the spec that uses Kubernetes' field names, as it appears in a pod."""
    return part.model_dump(mode="json", by_alias=True, exclude_defaults=True)


def add_user_parts(pod: dict[str, Any], order: NodeOrder) -> None:
    """Change an ordinary or attested pod in place. The sidecars get the security context of the CCF container."""
    pods, body = order.spec.pods, pod["spec"]
    [ccf] = body["containers"]
    ccf["volumeMounts"] += map(as_manifest, pods.volume_mounts)
    for volume in map(as_manifest, pods.volumes):
        source = volume.get("secret") or volume.get("configMap")
        is_for_ccf = any(mount.name == volume["name"] for mount in pods.volume_mounts)
        if source and not is_for_ccf and (order.record.attempt is not None or order.fills_vacancy):
            source["optional"] = True  # The kubelet starts no container until it has mounted all volumes.
        body["volumes"].append(volume)
    body["containers"] += (
        {"imagePullPolicy": "IfNotPresent", **as_manifest(sidecar), "securityContext": dict(ccf["securityContext"])}
        for sidecar in pods.sidecars
    )
    if pods.sidecars:
        body["terminationGracePeriodSeconds"] = SIDECAR_GRACE_SECONDS
        pod["metadata"]["annotations"][labels.SIDECARS] = ",".join(sidecar.name for sidecar in pods.sidecars)
