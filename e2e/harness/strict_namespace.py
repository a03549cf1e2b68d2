"""A namespace that restricts resources, pod security, user IDs and traffic."""

from collections.abc import Iterator

import pytest

from e2e.cluster.layout import DNS_ADDRESS, HOST_ADDRESS
from e2e.harness.assigned_users import assigning_users
from e2e.harness.faults import LocalCluster
from e2e.harness.kubectl import Object
from e2e.harness.network import Setting
from support.network_policies import default_deny, documented_policies

LIMITS = {
    "type": "Container",
    "max": {"cpu": "1", "memory": "1Gi"},
    "defaultRequest": {"cpu": "100m", "memory": "128Mi"},
}
QUOTA = {
    "pods": "16",
    "requests.cpu": "4",
    "requests.memory": "6Gi",
    "limits.cpu": "16",
    "limits.memory": "16Gi",
    "persistentvolumeclaims": "8",
}
OUTSIDE_PODS = {
    "podSelector": {},
    "policyTypes": ["Egress"],
    "egress": [{"to": [{"ipBlock": {"cidr": f"{address}/32"}} for address in (DNS_ADDRESS, HOST_ADDRESS)]}],
}
"""The test cluster's DNS server and its buckets are not pods, so the documented policies do not select them."""


def namespaced_object(kind: str, name: str, spec: Object, version: str = "v1") -> Object:
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


@pytest.fixture
def strict_namespace(setting: Setting) -> Iterator[None]:
    if not isinstance(setting.faults, LocalCluster):
        pytest.skip("only the local test cluster can reach a webhook on this machine and record connections")
    kubectl, namespace = setting.kubectl, setting.kubectl.namespace
    with assigning_users(kubectl):
        kubectl.run("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
        kubectl.apply(
            namespaced_object("LimitRange", "strict", {"limits": [LIMITS]}),
            namespaced_object("ResourceQuota", "strict", {"hard": QUOTA}),
            default_deny(namespace),
            *documented_policies(namespace),
            namespaced_object("NetworkPolicy", "outside-pods", OUTSIDE_PODS, "networking.k8s.io/v1"),
        )
        kubectl.run("wait", "resourcequota/strict", "--for=jsonpath={.status.used.pods}=0")
        yield
