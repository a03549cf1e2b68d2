"""Finds the operator's pods, with as few RBAC permissions as the user may have."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, field
from enum import StrEnum

from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed, Object
from ccf_operator.model import labels

SELECTOR = f"{labels.NAME}=ccf-operator"
"""The label of the operator's pods, as the chart sets it."""
DEFAULT_CLUSTER_DOMAIN = "cluster.local"
DEFAULT_NAMESPACE = "ccf-operator"
"""The namespace in which the documentation installs the operator."""

_CHART_VERSION = "app.kubernetes.io/version"
_VERSION_TAG = re.compile(r":v?(\d+\.\d+\.\d+(?:-[\w.-]+)?)(?:@.+)?$")


class Lookup(StrEnum):
    """The result of looking for the operator."""

    FOUND = "Found"
    NOT_FOUND = "NotFound"
    FORBIDDEN = "Forbidden"
    FAILED = "Failed"
    SKIPPED = "Skipped"


@dataclass(frozen=True)
class OperatorPod:
    """A running pod of the operator."""

    namespace: str
    name: str
    image: str
    chart_version: str | None
    ready: bool = False
    namespaces: tuple[str, ...] = ()
    """The namespaces that it watches. Empty means all."""
    shard: str = ""
    """Its shard as `INDEX/COUNT`, or empty if it manages all networks."""
    service_account: str = "default"
    spec: Object = field(default_factory=dict, compare=False, repr=False)
    relies_on_patch_guard: bool = False
    policy_labels: tuple[tuple[str, str], ...] = ()
    """The labels by which a network's NetworkPolicy selects the operator. Empty means that it creates no policy."""
    cluster_domain: str = DEFAULT_CLUSTER_DOMAIN

    @property
    def user(self) -> str:
        """The name by which the API server knows the pod."""
        return f"system:serviceaccount:{self.namespace}:{self.service_account}"

    @property
    def groups(self) -> tuple[str, ...]:
        """The groups that the API server assigns to the pod's ServiceAccount."""
        return "system:authenticated", "system:serviceaccounts", f"system:serviceaccounts:{self.namespace}"

    @property
    def version(self) -> str | None:
        """The operator's version according to the image tag, or None if the tag is not a version.

        `chart_version` is not used as a fallback, because the chart value `image.tag` can select any release.
        """
        found = _VERSION_TAG.search(self.image)
        return found.group(1) if found else None


async def find_operator(kubectl: Kubectl) -> tuple[Lookup, list[OperatorPod]]:
    """Return the result of searching for the operator, and its running pods.

    The search covers all namespaces. If RBAC forbids that, it tries the user's namespace and then `DEFAULT_NAMESPACE`.
    Raises KubectlFailed for every error other than a missing permission.
    """
    pods = await _running(kubectl, "--all-namespaces")
    if pods is not None:
        return (Lookup.FOUND if pods else Lookup.NOT_FOUND), pods
    for scope in dict.fromkeys([kubectl, kubectl.within(DEFAULT_NAMESPACE)]):
        if pods := await _running(scope):
            return Lookup.FOUND, pods
    return Lookup.FORBIDDEN, []


async def _running(kubectl: Kubectl, *flags: str) -> list[OperatorPod] | None:
    """Return the operator's running pods in the selected namespaces, or None if the user may not list pods there."""
    try:
        listed = json.loads(await kubectl.run("get", "pods", *flags, "--selector", SELECTOR, "--output", "json"))
    except KubectlFailed as error:
        if "(Forbidden)" in str(error):
            return None
        raise
    return [_parse(pod) for pod in listed["items"] if pod.get("status", {}).get("phase") == "Running"]


def _parse(pod: Object) -> OperatorPod:
    metadata, containers = pod["metadata"], pod["spec"]["containers"]
    # A service mesh can put its own container first.
    container = next((one for one in containers if one["name"] == "operator"), containers[0])
    env = {one["name"]: one.get("value", "") for one in container.get("env") or ()}
    pairs = (pair.strip().partition("=") for pair in env.get("CCF_OPERATOR_POD_LABELS", "").split(","))
    conditions = pod["status"].get("conditions") or ()
    return OperatorPod(
        metadata["namespace"],
        metadata["name"],
        container["image"],
        metadata["labels"].get(_CHART_VERSION),
        ready=any(one["type"] == "Ready" and one["status"] == "True" for one in conditions),
        namespaces=tuple(env.get("CCF_OPERATOR_WATCH_NAMESPACES", "").replace(",", " ").split()),
        shard=env.get("CCF_OPERATOR_SHARD", "").strip(),
        service_account=pod["spec"].get("serviceAccountName") or "default",
        spec=pod["spec"],
        relies_on_patch_guard=env.get("CCF_OPERATOR_PATCH_GUARD", "").lower() == "true",
        cluster_domain=env.get("CCF_OPERATOR_CLUSTER_DOMAIN", "").strip(".") or DEFAULT_CLUSTER_DOMAIN,
        policy_labels=tuple((key, value) for key, _, value in pairs if key),
    )
