"""The builder for helper pods: pods of a network that run one task and then exit.

All helper pods share their metadata, security settings and placement rules. `helper_pods.py` and `backup_pods.py`
supply only the container and the volumes of each kind.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.pod_settings import Pods
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract import layout
from ccf_operator.contract.original_pod import ORIGINAL_UID_VARIABLE, POD_UID_VARIABLE
from ccf_operator.domain.helper_pods.policy import SHARED_ROLES, Kind
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.helper_resources import LONG_LEDGER_LIMITS, LimitRanges, helper_resources
from ccf_operator.render.metadata import owned_metadata
from ccf_operator.render.pod import TERMINATION_LOG, confined, pod_security
from ccf_operator.render.python_command import python_command

_SIZED_LIKE_NODES = frozenset({labels.Role.SCANNER, labels.Role.RESTORER})
"""The helper pods that get the nodes' resources by default. They process a whole ledger in the place of a node."""

CORDONED = {"operator": "Exists", "effect": "NoSchedule"}
"""The toleration that lets a helper pod run on a cordoned Kubernetes node.

The pod must run there, because a drain may be waiting for its result. If a policy refuses this toleration, the pod is
created without it (`helper_pod_forms`).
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
    kind: Kind | labels.Role,
    container: Mapping[str, Any],
    volumes: Sequence[Volume] = (),
    alongside: NodeRecord | None = None,
    service_account: str | None = None,
    extra_labels: Mapping[str, str] | None = None,
    extra_annotations: Mapping[str, str] | None = None,
) -> dict[str, Any]:
    """Return a pod with one container. It has no finalizer, because no decision needs proof that it terminated.

    The pod runs on the Kubernetes node of the CCF node `alongside`, where that node's volume is attached. Without
    `alongside`, it runs wherever a CCF node could. `service_account` replaces the ServiceAccount of the nodes.
    A staging pod counts as its node, so its `kind` is the node's role. Any other pod runs only after
    `create_helper_pod` has confirmed it as the original.

    The helper pods of a confidential network are not attested, and run on any ordinary Kubernetes node. Its volumes are
    file shares, which several Kubernetes nodes can mount at once.
    """
    main = {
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
        **_placement(spec, alongside),
    }
    if isinstance(kind, Kind):
        body["schedulingGates"] = [{"name": labels.SCHEDULING_GATE}]
        main["env"] = [
            _field_variable(POD_UID_VARIABLE, "metadata.uid"),
            _field_variable(ORIGINAL_UID_VARIABLE, f"metadata.annotations['{labels.ORIGINAL_UID}']"),
        ]
    if volumes:
        body["volumes"] = [{"name": volume.name, **volume.source} for volume in volumes]
        main["volumeMounts"] = [{"name": volume.name, **mount} for volume in volumes for mount in volume.mounts]
    if spec.image_pull_secrets:
        body["imagePullSecrets"] = [{"name": secret.name} for secret in spec.image_pull_secrets]
    if (account := service_account or spec.pods.service_account_name) is not None:
        body["serviceAccountName"] = account
    if spec.pods.priority_class_name is not None:
        body["priorityClassName"] = spec.pods.priority_class_name
    role = SHARED_ROLES.get(kind) or labels.Role(kind)
    kind_label = {labels.HELPER: kind.value} if isinstance(kind, Kind) else {}
    for_autoscaler = _for_autoscaler(role, alongside, uses_archive=labels.ARCHIVE_TASK in (extra_labels or {}))
    metadata = owned_metadata(
        network,
        name,
        {**spec.pods.labels, labels.ROLE: role.value, **kind_label, **(extra_labels or {})},
        {**for_autoscaler, **spec.pods.annotations, **(extra_annotations or {})},
    )
    return fitted({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": body}, spec.pods, ())


def fitted(
    manifest: Mapping[str, Any], pods: Pods | None, limit_ranges: LimitRanges, *, like_nodes: bool = False
) -> dict[str, Any]:
    """Return a copy of a helper pod with resources that fit the LimitRanges of its namespace.

    `pods` is None if the pod has no network. With `like_nodes`, any kind of pod gets the resources of the nodes.
    """
    [container] = manifest["spec"]["containers"]
    resources = helper_resources(
        pods.resources if pods is not None else {},
        pods.helper_resources if pods is not None else None,
        limit_ranges,
        like_nodes=like_nodes or manifest["metadata"]["labels"][labels.ROLE] in _SIZED_LIKE_NODES,
        long_ledger=LONG_LEDGER_LIMITS.items() <= container.get("resources", {}).get("limits", {}).items(),
    )
    return {**manifest, "spec": {**manifest["spec"], "containers": [{**container, "resources": resources}]}}


def helper_pod_forms(manifest: Mapping[str, Any], pods: Pods | None, limit_ranges: LimitRanges) -> list[dict[str, Any]]:
    """Return the distinct forms of a helper pod, at most four, in the order in which to try them.

    The operator cannot read a policy's rules, but a policy that admits the nodes admits their resources and their
    tolerations. The forms that can run on a cordoned Kubernetes node come first. `pods` is None without a network.
    """
    forms = [fitted(manifest, pods, limit_ranges)]
    if pods is None:
        return forms
    if pods.helper_resources is None and (larger := fitted(manifest, pods, limit_ranges, like_nodes=True)) not in forms:
        forms.append(larger)
    if CORDONED in manifest["spec"].get("tolerations", ()) and CORDONED not in pods.tolerations:
        forms += [{**form, "spec": {**form["spec"], "tolerations": list(pods.tolerations)}} for form in forms]
    return forms


def _field_variable(name: str, path: str) -> dict[str, Any]:
    return {"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}}


def _for_autoscaler(role: labels.Role, alongside: NodeRecord | None, *, uses_archive: bool) -> dict[str, str]:
    """Return the annotation that lets the Cluster Autoscaler move a pod whose work can simply be repeated elsewhere.

    Other helper pods keep their Kubernetes node until they finish. A recovery or a backup waits for them, or they can
    run nowhere else. Karpenter evicts pods by default, so backups and restores opt out.
    """
    if uses_archive or (alongside is None and role in (labels.Role.PROBE, labels.Role.SCRUBBER)):
        return {labels.SAFE_TO_EVICT: "true"}
    is_long = role in (labels.Role.COPIER, labels.Role.VERIFIER, labels.Role.RESTORER, labels.Role.SCANNER)
    return {labels.DO_NOT_DISRUPT: "true"} if is_long else {}


def operator_container(
    image: str, arguments: Sequence[str], *, module: str = "stage", name: str = layout.SCANNER, **fields: Any
) -> dict[str, Any]:
    """Return a container that runs a module of the operator's image and reports through its termination message."""
    return {
        "name": name,
        "image": image,
        "command": python_command(module),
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


def _placement(spec: CCFNetworkSpec, alongside: NodeRecord | None) -> dict[str, Any]:
    if spec.is_confidential:
        return {"tolerations": list(spec.pods.tolerations)}
    return _placement_of_nodes(spec) if alongside is None else _placement_alongside(spec, alongside)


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
