"""The builder for helper pods: pods of a network that run one task and then exit.

All helper pods share their metadata, security settings and placement rules. `helper_pods.py` and `backup_pods.py`
supply only the container and the volumes of each kind.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract import layout
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.metadata import owned_metadata
from ccf_operator.render.pod import TERMINATION_LOG, confined, pod_security

RESOURCES = {"requests": {"cpu": "10m", "memory": "64Mi"}, "limits": {"cpu": "2", "memory": "256Mi"}}
"""The default CPU and memory of a helper pod.

The requests are small because the pod may have to run on a Kubernetes node that is nearly full. Both requests and
limits are set, because a ResourceQuota can require them.
"""

CORDONED = {"operator": "Exists", "effect": "NoSchedule"}
"""The toleration that lets a helper pod run on a cordoned Kubernetes node.

The pod must run there, because a drain may be waiting for its result.
"""


@dataclass(frozen=True)
class Volume:
    """A volume of a helper pod. `source` and `mounts` have the fields of the pod spec, without the name."""

    name: str
    source: Mapping[str, Any]
    mounts: Sequence[Mapping[str, Any]]


def helper_pod(
    spec: CCFNetworkSpec,
    network: NetworkRef,
    *,
    name: str,
    role: labels.Role,
    container: Mapping[str, Any],
    volumes: Sequence[Volume] = (),
    alongside: NodeRecord | None = None,
    service_account: str | None = None,
    extra_labels: Mapping[str, str] | None = None,
    extra_annotations: Mapping[str, str] | None = None,
) -> dict[str, Any]:
    """Return a pod with one container. It has no finalizer, because no decision needs proof that it terminated.

    The pod runs on the Kubernetes node of the CCF node `alongside`, where that node's volume is attached. Without
    `alongside`, it runs wherever a CCF node could.
    """
    main = {
        "resources": RESOURCES,
        "securityContext": confined(),
        "terminationMessagePolicy": "FallbackToLogsOnError",
        **container,
    }
    body: dict[str, Any] = {
        "restartPolicy": "Never",
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "securityContext": pod_security(spec),
        "containers": [main],
        **(_placement_of_nodes(spec) if alongside is None else _placement_alongside(spec, alongside)),
    }
    if volumes:
        body["volumes"] = [{"name": volume.name, **volume.source} for volume in volumes]
        main["volumeMounts"] = [{"name": volume.name, **mount} for volume in volumes for mount in volume.mounts]
    if spec.image_pull_secrets:
        body["imagePullSecrets"] = [{"name": secret.name} for secret in spec.image_pull_secrets]
    if service_account is not None:
        body["serviceAccountName"] = service_account
    metadata = owned_metadata(
        network,
        name,
        {**spec.pods.labels, labels.ROLE: role.value, **(extra_labels or {})},
        {**spec.pods.annotations, **(extra_annotations or {})},
    )
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": body}


def operator_container(
    image: str, arguments: Sequence[str], *, module: str = "stage", name: str = layout.SCANNER, **fields: Any
) -> dict[str, Any]:
    """Return a container that runs a module of the operator's image and reports through its termination message."""
    return {
        "name": name,
        "image": image,
        "command": ["python", "-m", f"ccf_operator.{module}"],
        "args": list(arguments),
        "terminationMessagePath": TERMINATION_LOG,
        **fields,
    }


def ledger_volume(claim: str, writable: Sequence[str] = ()) -> Volume:
    """Return a ledger PVC that is mounted read-only, except for the directories `writable`."""
    # SELinux relabels the first mount of a volume, so that mount must not contain the node's files.
    mounts = [{"mountPath": f"{layout.WRITABLE}/{path}", "subPath": path} for path in writable]
    return Volume("ledger", {"persistentVolumeClaim": {"claimName": claim}}, [*mounts, read_only(layout.STAGE_VOLUME)])


def read_only_ledger_volume(claim: str) -> Volume:
    """Return a ledger volume with `readOnly` set on the PVC reference, and not only on the mount.

    This keeps SELinux from relabeling the files of a running node.
    """
    source = {"persistentVolumeClaim": {"claimName": claim, "readOnly": True}}
    return Volume("ledger", source, [read_only(layout.STAGE_VOLUME)])


def read_only(path: str) -> dict[str, Any]:
    """Return a read-only mount at this path."""
    return {"mountPath": path, "readOnly": True}


def _placement_of_nodes(spec: CCFNetworkSpec) -> dict[str, Any]:
    placement: dict[str, Any] = {"tolerations": list(spec.pods.tolerations)}
    if spec.pods.node_selector:
        placement["nodeSelector"] = dict(spec.pods.node_selector)
    if spec.pods.runtime_class_name is not None:  # A RuntimeClass can also select Kubernetes nodes.
        placement["runtimeClassName"] = spec.pods.runtime_class_name
    return placement


def _placement_alongside(spec: CCFNetworkSpec, node: NodeRecord) -> dict[str, Any]:
    machine = node.machine.name if node.machine is not None else ""
    term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [machine]}]}
    return {
        "tolerations": [CORDONED, *spec.pods.tolerations],
        "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}},
    }
