"""A real API server admits helper pods wherever it admits nodes, and its refusals get the right reason."""

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.controller.pod_creation import create_helper_pod
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.helper_pods import scanner_pod, spare_scrubber_pod
from ccf_operator.render.node_objects import node_objects
from ccf_operator.render.node_spec import order
from integration.backups import CHUNKS_OF_10
from integration.objects import until
from integration.world.world import NETWORK, World
from support.specs import orders

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
CLASSES = "/apis/scheduling.k8s.io/v1/priorityclasses"
AMOUNTS = {"cpu": "1", "memory": "1Gi", "ephemeral-storage": "1Gi", "example.com/gpu": "1"}
GUARANTEED = {"requests": AMOUNTS, "limits": AMOUNTS}


class Namespace:
    """Creates objects as an administrator, and helper pods with the operator's permissions."""

    def __init__(self, administrator, name, gateway):
        self.administrator, self.name, self.gateway = administrator, name, gateway
        self.network = NetworkRef("bank", name, orders.NETWORK.uid)
        self.attempts = 0

    def add(self, plural, body):
        path = plural if plural.startswith("/") else f"/api/v1/namespaces/{self.name}/{plural}"
        response = self.administrator.post(path, json=body)
        assert response.is_success, response.text

    def limit(self, *items):
        self.add("limitranges", {"metadata": {"generateName": "limits-"}, "spec": {"limits": items}})

    def add_node(self, **pods):
        status = orders.status(Command.START)
        wanted = order(orders.PLATFORM, self.network, orders.spec(pods=pods), status, orders.INPUTS, orders.NODE)
        self.add("pods", node_objects(wanted)[1])

    async def until_rejected(self):
        """Wait until a new policy rejects a helper pod with the default resources."""
        pod = spare_scrubber_pod(orders.spec(), self.network, "operator:1", "claim", 1)

        async def rejected():
            return self.administrator.post(f"/api/v1/namespaces/{self.name}/pods?dryRun=All", json=pod).is_error or None

        await until("the policy is enforced", rejected)

    async def add_helper(self, render=spare_scrubber_pod, key=1, **pods):
        async def create(manifest):
            self.attempts += 1
            return await self.gateway.create(manifest)

        spec = orders.spec(pods=pods)
        manifest = render(spec, self.network, "operator:1", "claim", key)
        await create_helper_pod(self.gateway, create, manifest, spec.pods)
        path = f"/api/v1/namespaces/{self.name}/pods/{manifest['metadata']['name']}"
        return self.administrator.get(path).json()["spec"]


@pytest.fixture
async def place(administrator, namespace, operator_kubeconfig):
    async with await Gateway.connect(str(operator_kubeconfig)) as gateway:
        yield Namespace(administrator, namespace, gateway)


@pytest.mark.parametrize(
    ("nodes", "item"),
    [
        ({}, {"max": {"cpu": "500m", "memory": "256Mi"}}),
        ({"requests": {"memory": "100Mi"}}, {"max": {"memory": "128Mi"}, "min": {"cpu": "50m"}}),
        ({}, {"default": {"cpu": "200m", "memory": "512Mi"}, "maxLimitRequestRatio": {"cpu": "2", "memory": "2"}}),
        (GUARANTEED, {"min": {"cpu": "500m", "memory": "512Mi", "ephemeral-storage": "512Mi"}}),
        (GUARANTEED, {"maxLimitRequestRatio": dict.fromkeys(AMOUNTS, "1")}),
        (GUARANTEED, {"maxLimitRequestRatio": {"cpu": "1.1", "memory": "1.1", "ephemeral-storage": "1.1"}}),
        (GUARANTEED, {"type": "Pod", "max": AMOUNTS}),
        (GUARANTEED, {"type": "Pod", "min": {"cpu": "200m"}, "maxLimitRequestRatio": {"memory": "1.5"}}),
    ],
)
async def test_helper_pods_fit_a_limit_range_at_the_first_attempt(place, nodes, item) -> None:
    place.limit({"type": "Container", **item})
    place.add_node(resources=nodes)
    await place.add_helper(resources=nodes)
    await place.add_helper(scanner_pod, "uid", resources=nodes)
    assert place.attempts == 2


async def test_a_helper_pod_gets_the_nodes_resources_if_a_policy_requires_them(place) -> None:
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
    selector = {"matchLabels": {"kubernetes.io/metadata.name": place.name}}
    expression = "object.spec.containers.all(c, c.resources.requests.memory == c.resources.limits.memory)"
    policy = {
        "matchConstraints": {"resourceRules": [rule], "namespaceSelector": selector},
        "validations": [{"expression": expression}],
    }
    metadata, binding = {"name": place.name}, {"policyName": place.name, "validationActions": ["Deny"]}
    place.add(f"{ADMISSION}/validatingadmissionpolicies", {"metadata": metadata, "spec": policy})
    place.add(f"{ADMISSION}/validatingadmissionpolicybindings", {"metadata": metadata, "spec": binding})
    await place.until_rejected()
    [container] = (await place.add_helper(resources=GUARANTEED))["containers"]
    assert container["resources"]["limits"] == {"cpu": "1", "memory": "1Gi", "ephemeral-storage": "1Gi"}
    with pytest.raises(KubeError) as refused:
        await place.add_helper(key=2, resources=GUARANTEED, helperResources={"limits": {"memory": "512Mi"}})
    assert reason_of(refused.value) == "PolicyDenied"


async def test_a_helper_pod_fits_a_quota_that_has_room_for_one_node(place) -> None:
    nodes = {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"cpu": "200m", "memory": "128Mi"}}
    hard = {"limits.cpu": "200m", "limits.memory": "128Mi"}
    quotas = f"/api/v1/namespaces/{place.name}/resourcequotas"
    place.add(quotas, {"metadata": {"name": "team"}, "spec": {"hard": hard}})
    # This control plane has no quota controller to write the status.
    status = {"status": {"hard": hard, "used": dict.fromkeys(hard, "0")}}
    headers = {"content-type": "application/merge-patch+json"}
    place.administrator.patch(f"{quotas}/team/status", json=status, headers=headers).raise_for_status()
    await place.until_rejected()
    [container] = (await place.add_helper(resources=nodes))["containers"]
    assert container["resources"] == nodes
    with pytest.raises(KubeError) as refused:
        await place.add_helper(key=2, resources=nodes)
    assert reason_of(refused.value) == "QuotaExceeded"


async def test_a_helper_pod_never_has_a_higher_priority_than_a_node(place) -> None:
    high = f"{place.name}-high"
    place.add(CLASSES, {"metadata": {"name": high}, "value": 1000})

    async def admitted():
        try:
            return await place.add_helper(priorityClassName=high)
        except KubeError:  # The admission plugin has not seen the class yet.
            return None

    assert (await until("the class is known", admitted))["priority"] == 1000
    place.add_node()
    assert (await place.add_helper(key=2, priorityClassName=high))["priority"] == 0


@pytest.mark.parametrize(
    ("pods", "reason"),
    [
        ({"helperResources": {"limits": {"cpu": 2}}}, "LimitRangeViolated"),
        ({"helperResources": {"requests": {"cpu": "1m"}}}, "LimitRangeViolated"),
        ({"helperResources": {"requests": {"cpu": "10m"}, "limits": {"cpu": 1}}}, "LimitRangeViolated"),
        ({"priorityClassName": "absent"}, "PriorityClassMissing"),
        ({"runtimeClassName": "absent"}, "RuntimeClassMissing"),
    ],
)
async def test_each_admission_refusal_maps_to_its_obstacle_reason(place, pods, reason) -> None:
    place.limit({"type": "Container", "min": {"cpu": "5m"}, "max": {"cpu": 1}, "maxLimitRequestRatio": {"cpu": 10}})
    with pytest.raises(KubeError) as refused:
        await place.add_helper(**pods)
    assert reason_of(refused.value) == reason


@pytest.mark.parametrize(
    ("resources", "valid"),
    [
        ({"requests": {"cpu": "500m", "ephemeral-storage": 5}, "limits": {"cpu": 1, "ephemeral-storage": "1Gi"}}, True),
        ({"requests": {"cpu": 2}, "limits": {"cpu": "1500m"}}, False),
        ({"requests": {"ephemeral-storage": "2Gi"}, "limits": {"ephemeral-storage": "1Gi"}}, False),
        ({"limits": {"memory": "1GB"}}, False),
        ({"limits": {"cpu": -1}}, False),
    ],
)
def test_the_api_server_validates_helper_resources(administrator, namespace, resources, valid) -> None:
    certificate = {"configMapKeyRef": {"name": "members", "key": "alice"}}
    spec = {
        "image": "app:7",
        "members": [{"name": "alice", "certificate": certificate, "encryptionPublicKey": certificate}],
        "constitution": {"configMapRef": {"name": "constitution"}},
        "pods": {"helperResources": resources},
    }
    network = {"apiVersion": labels.API_VERSION, "kind": labels.KIND, "metadata": {"name": "bank"}, "spec": spec}
    path = f"/apis/{labels.API_VERSION}/namespaces/{namespace}/{labels.PLURAL}?dryRun=All"
    response = administrator.post(path, json=network)
    assert (response.is_success, response.is_error and "helperResources" in response.text) == (valid, not valid)


@pytest.mark.extended
async def test_a_network_starts_and_is_backed_up_under_a_limit_range(world: World) -> None:
    item = {"type": "Container", "max": {"cpu": "1"}, "min": {"cpu": "50m"}, "maxLimitRequestRatio": {"cpu": "10"}}
    limits = {"metadata": {"name": "limits"}, "spec": {"limits": [item]}}
    await world.api.ask("POST", f"/api/v1/namespaces/{world.namespace}/limitranges", limits)
    await world.operator()
    await world.open(1, ccfVersion=None, snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    path = f"/apis/{labels.API_VERSION}/namespaces/{world.namespace}/{labels.BACKUP_PLURAL}"
    spec = {"network": NETWORK, "destination": {"persistentVolumeClaim": {"claimName": "kept"}}}
    backup = {"apiVersion": labels.API_VERSION, "kind": labels.BACKUP_KIND, "metadata": {"name": "first"}, "spec": spec}
    await world.api.ask("POST", path, backup)

    async def attempted():
        status = (await world.api.get(f"{path}/first")).get("status") or {}
        return status if status.get("completedAt") or status.get("failures") else None

    assert (await until("the first attempt", attempted)).get("completedAt")
    assert [call for one in world.operators for call in one.proxy.calls if call.status == 403] == []
