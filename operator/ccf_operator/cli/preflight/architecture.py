"""Judges whether pods can be scheduled on a Kubernetes node whose CPU architecture cannot run their images."""

from __future__ import annotations

import json
from collections.abc import Sequence

from ccf_operator.api.pod_settings import Pods
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.preflight.findings import Finding, Refused, Result
from ccf_operator.cli.preflight.placement import selected_hosts

NODES, OPERATOR = "placement.architecture", "operator.architecture"

_LABEL = "kubernetes.io/arch"
_X86_64 = "amd64"
_SELECTOR = f"'{_LABEL}: {_X86_64}'"


def judge_nodes(pod: Object, status: NetworkStatus, machines: Sequence[Object] | Refused) -> list[Finding]:
    """Return a finding if a CCF node's pod, after admission, can be scheduled on anything but x86-64."""
    if isinstance(machines, Refused):  # `placement.hosts` reports that.
        return []
    accepting = _accepting(pod["spec"], machines)
    if not (others := _others(accepting)):
        return []
    fix = (
        f"Set {_SELECTOR} in spec.pods.nodeSelector. Build the CCF image and the operator's image for "
        f"linux/{_X86_64}, because both run in each pod. Changing the selector starts a rollout."
    )
    if _X86_64 in accepting:
        message = f"CCF runs only on x86-64, but the pods can also be scheduled on {others} Kubernetes nodes."
        return [Finding(NODES, Result.WARNING, message, fix)]
    message = f"CCF runs only on x86-64, but only {others} Kubernetes nodes accept the pods."
    fix = f"Unless the image is the simulator, provide x86-64 Kubernetes nodes that accept the pods. {fix}"
    # The simulator runs on any architecture, but a manifest does not show whether its image is the simulator.
    may_be_simulator = bool(status.joined_nodes()) or _X86_64 not in map(_architecture, machines)
    return [Finding(NODES, Result.WARNING if may_be_simulator else Result.FAILURE, message, fix)]


def judge_operator(pod_spec: Object, machines: Sequence[Object] | Refused) -> list[Finding]:
    """Return a finding if the cluster has mixed architectures, and nothing keeps the operator on x86-64."""
    if isinstance(machines, Refused) or _X86_64 not in map(_architecture, machines):
        return []
    others = _others(_accepting(pod_spec, machines))
    if not others or _is_kept_by_affinity(pod_spec, machines):
        return []
    message = (
        f"The cluster has mixed architectures, and the operator can be scheduled on {others} Kubernetes nodes. "
        "Its image must also run on x86-64, in the pods of the CCF nodes."
    )
    fix = (
        f"Unless the image supports every architecture, build it for linux/{_X86_64}, and set {_SELECTOR} in the "
        "chart value nodeSelector."
    )
    return [Finding(OPERATOR, Result.WARNING, message, fix)]


def judge_confidential_helpers(pods: Pods, machines: Sequence[Object] | Refused) -> list[Finding]:
    """Return a finding about the helper pods of a confidential network, which have no node selector."""
    if isinstance(machines, Refused):
        return []
    if not (others := _others(_accepting({"tolerations": pods.tolerations}, machines))):
        return []
    message = f"The helper pods ignore spec.pods.nodeSelector, so they can be scheduled on {others} Kubernetes nodes."
    return [Finding(NODES, Result.WARNING, message, "Add a NoSchedule taint to those Kubernetes nodes.")]


def _is_kept_by_affinity(pod_spec: Object, machines: Sequence[Object]) -> bool:
    """Return whether the pod runs on x86-64, and has a required node affinity that names the architecture."""
    affinity = pod_spec.get("affinity", {}).get("nodeAffinity", {})
    required = json.dumps(affinity.get("requiredDuringSchedulingIgnoredDuringExecution"))
    current = (machine for machine in machines if machine["metadata"]["name"] == pod_spec.get("nodeName"))
    return _LABEL in required and _X86_64 in map(_architecture, current)


def _accepting(pod_spec: Object, machines: Sequence[Object]) -> set[str]:
    """Return the architectures of the Kubernetes nodes that accept a pod."""
    found = set()
    for architecture in set(map(_architecture, machines)):  # `selected_hosts` returns only a sample of a large pool.
        pool = [machine for machine in machines if _architecture(machine) == architecture]
        if any(host.schedulable for host in selected_hosts(Pods(), pod_spec, pool)):
            found.add(architecture)
    return found


def _architecture(machine: Object) -> str:
    return str((machine["metadata"].get("labels") or {}).get(_LABEL, _X86_64))


def _others(architectures: set[str]) -> str:
    return " and ".join(sorted(architectures - {_X86_64}))
