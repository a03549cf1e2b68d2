"""What all pods have in common that run `stage`'s image to read a volume, and are no nodes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract import layout
from ccf_operator.model.labels import Role
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.pod import TERMINATION_LOG, confined
from ccf_operator.render.short_lived_pod import RESOURCES, short_lived_pod

CORDONED = {"operator": "Exists", "effect": "NoSchedule"}
"""The node's machine may be about to be drained: what is waited for is then waited for all the more."""


def reader_container(name: str, image: str, arguments: Sequence[str]) -> dict[str, Any]:
    """A container that runs `stage` and reports by its termination message; nothing is mounted in it."""
    return {
        "name": name,
        "image": image,
        "command": ["python", "-m", "ccf_operator.stage"],
        "args": list(arguments),
        "securityContext": confined(),
        "terminationMessagePath": TERMINATION_LOG,
        "terminationMessagePolicy": "FallbackToLogsOnError",
    }


def volume_reader_pod(
    spec: CCFNetworkSpec,
    network: NetworkRef,
    image: str,
    *,
    name: str,
    role: Role,
    container: str,
    arguments: Sequence[str],
    claim: Mapping[str, Any],
) -> dict[str, Any]:
    """A pod with one container, in which the volume of `claim`, a source as in a pod's spec, is mounted read-only."""
    reader = reader_container(container, image, arguments)
    reader["volumeMounts"] = [{"name": "ledger", "mountPath": layout.STAGE_VOLUME, "readOnly": True}]
    manifest = short_lived_pod(spec, network, name=name, role=role, container=reader)
    manifest["spec"]["volumes"] = [{"name": "ledger", "persistentVolumeClaim": dict(claim)}]
    return manifest


def pod_beside_node(
    spec: CCFNetworkSpec, network: NetworkRef, image: str, *, node: NodeRecord, **named: Any
) -> dict[str, Any]:
    """The same on the machine of a node that runs; its volume can be mounted nowhere else."""
    manifest = volume_reader_pod(spec, network, image, **named)
    body, machine = manifest["spec"], node.machine.name if node.machine is not None else ""
    here = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [machine]}]}
    body["affinity"] = {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [here]}}
    }
    body["tolerations"].insert(0, CORDONED)
    body["containers"][0]["resources"] = RESOURCES
    return manifest


def mount_writable(manifest: dict[str, Any], paths: Sequence[str]) -> None:
    """Let such a pod note what it has verified, and change these directories of its volume."""
    [container] = manifest["spec"]["containers"]
    # The first mount of a volume is the one that a machine with SELinux relabels: it must not be the node's files.
    container["volumeMounts"][:0] = [
        {"name": "ledger", "mountPath": f"{layout.WRITABLE}/{path}", "subPath": path}
        for path in (layout.VERIFIED, *paths)
    ]


def mount_plan(manifest: dict[str, Any], joiner: NodeRecord) -> None:
    """Let such a pod read the plan of a joiner, which has the token of what is sent to it."""
    manifest["spec"]["volumes"].append({"name": "config", "configMap": {"name": joiner.name}})
    [container] = manifest["spec"]["containers"]
    container["volumeMounts"].append({"name": "config", "mountPath": layout.CONFIG, "readOnly": True})
