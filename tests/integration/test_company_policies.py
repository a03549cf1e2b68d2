"""A real API server validates `spec.objectMetadata`, and admits the operator's objects under common policies."""

import json

import pytest

from ccf_operator.api.cel_rules import PATTERNS
from ccf_operator.api.node_status import Command, Machine
from ccf_operator.api.object_metadata import LABEL_VALUE_PATTERN
from ccf_operator.controller.execute.owned_objects import OwnedObjects
from ccf_operator.controller.pod_creation import create_helper_pod
from ccf_operator.inputs.security_policy import ANNOTATION
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.claim import claim
from ccf_operator.render.disruption_budgets import trusted_budget
from ccf_operator.render.helper_pods import comparer_pod
from ccf_operator.render.pod import unreachable_tolerations
from integration.cel_messages import message_of
from integration.conftest import OPERATOR_USER
from integration.control_plane import running
from integration.manifests import minimal
from integration.objects import until
from support.specs import orders

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
FIELD = ".spec.objectMetadata"
INVALID = {
    "reserved prefix": ({"labels": {"ccf.dev/traffic": "true"}}, message_of(FIELD, "managed-by")),
    "reserved label": ({"labels": {"app.kubernetes.io/name": "x"}}, message_of(FIELD, "managed-by")),
    "reserved annotation": (
        {"annotations": {"ccf.dev/recovery": ""}},
        message_of(FIELD, "annotations.exists(k, k.startsWith('ccf"),
    ),
    "security policy": ({"annotations": {ANNOTATION: ""}}, message_of(FIELD, "virtualnode")),
    "label key": ({"labels": {"Example.com/team": "x"}}, message_of(FIELD, "labels.all")),
    "long prefix": ({"labels": {f"{'a' * 254}/team": "x"}}, message_of(FIELD, "labels.all")),
    "annotation key": ({"annotations": {"cost center": "x"}}, message_of(FIELD, "annotations.all")),
    "label value": ({"labels": {"owner": "a@example.com"}}, PATTERNS[LABEL_VALUE_PATTERN]),
}


@pytest.fixture
async def gateway(operator_kubeconfig):
    async with await Gateway.connect(str(operator_kubeconfig)) as connected:
        yield connected


@pytest.fixture
def network(namespace):
    return NetworkRef("bank", namespace, orders.NETWORK.uid)


def try_network(control_plane, metadata):
    manifest = json.dumps(minimal(objectMetadata=metadata))
    return control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=manifest)


def comparer(network):
    candidate = orders.order_of(Command.RECOVER).record.model_copy(update={"machine": Machine(name="worker")})
    return comparer_pod(orders.spec(), network, "operator:1", candidate)


def add_pod_policy(administrator, namespace, operation, expression):
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": [operation], "resources": ["pods"]}
    selector = {"matchLabels": {"kubernetes.io/metadata.name": namespace}}
    policy = {
        "matchConstraints": {"resourceRules": [rule], "namespaceSelector": selector},
        "validations": [{"expression": expression, "message": "Not allowed."}],
    }
    binding = {"policyName": namespace, "validationActions": ["Deny"]}
    for plural, spec in ("validatingadmissionpolicies", policy), ("validatingadmissionpolicybindings", binding):
        body = {"metadata": {"name": namespace}, "spec": spec}
        administrator.post(f"{ADMISSION}/{plural}", json=body).raise_for_status()


@pytest.mark.parametrize(("metadata", "message"), INVALID.values(), ids=INVALID)
def test_invalid_metadata_is_refused(control_plane, metadata, message):
    assert message in try_network(control_plane, metadata).stderr


def test_valid_metadata_is_accepted(control_plane):
    metadata = {"labels": {"team": "", f"{'a' * 253}/Team": "a_b.c-D"}, "annotations": {"Example.com/owner": "a@b c"}}
    done = try_network(control_plane, metadata)
    assert done.returncode == 0, done.stderr


async def test_change_of_the_metadata_reaches_applied_objects_and_leaves_a_pvc_alone(gateway, network):
    objects, budget = OwnedObjects(gateway), trusted_budget(network, 2)
    pvc = claim(orders.spec(), network, "volume", "node")

    async def teams_after(labels):
        objects.use_spec(orders.spec(objectMetadata={"labels": labels}))
        await objects.create(pvc)
        await objects.apply(budget, network, frozenset())
        found = [await gateway.find(one["kind"], network.namespace, one["metadata"]["name"]) for one in (pvc, budget)]
        return [one["metadata"]["labels"].get("team") for one in found]

    assert await teams_after({"team": "first"}) == ["first", "first"]
    assert await teams_after({"team": "second"}) == ["first", "second"]
    assert await teams_after({}) == ["first", None]


async def test_restarted_operator_finds_a_labeled_object_applied_until_the_metadata_changes(gateway, network):
    class Cache:
        shown = staticmethod(gateway.find)

    def objects_with(team):
        objects = OwnedObjects(gateway)
        objects.use_spec(orders.spec(objectMetadata={"labels": {"team": team}}))
        return objects

    budget = trusted_budget(network, 2)
    await objects_with("first").apply(budget, network, frozenset())
    assert await objects_with("first").is_cached_as_applied(budget, Cache())
    assert not await objects_with("second").is_cached_as_applied(budget, Cache())


async def test_helper_pod_is_created_under_a_policy_that_requires_a_key_in_tolerations(administrator, gateway, network):
    add_pod_policy(administrator, network.namespace, "CREATE", "object.spec.tolerations.all(t, has(t.key))")
    manifest, path = comparer(network), f"/api/v1/namespaces/{network.namespace}/pods?dryRun=All"

    async def is_enforced():
        return administrator.post(path, json=manifest).is_error or None

    await until("the policy is enforced", is_enforced)
    await create_helper_pod(gateway, gateway.create, manifest, orders.spec().pods)
    [pod] = await gateway.list_pods(network.namespace, network.name)
    assert not pod_view(pod).may_be_copy


@pytest.mark.extended
async def test_helper_pod_is_created_under_the_admission_plugin_that_restricts_tolerations(control_plane, tmp_path):
    """The plugin's refusal has the HTTP status of an internal error."""
    flag = "--enable-admission-plugins=PodTolerationRestriction"
    added_by_plugin = {"key": "node.kubernetes.io/memory-pressure", "operator": "Exists", "effect": "NoSchedule"}
    tolerations = json.dumps([*unreachable_tolerations(), added_by_plugin])
    allowed = {"scheduler.alpha.kubernetes.io/tolerationsWhitelist": tolerations}
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "strict", "annotations": allowed}}
    manifest = comparer(NetworkRef("bank", "strict", orders.NETWORK.uid))
    with running(control_plane.binaries, tmp_path, OPERATOR_USER, flag) as cluster:
        cluster.kubectl("create", "-f", "-", stdin=json.dumps(namespace)).check_returncode()
        async with await Gateway.connect(str(cluster.kubeconfig)) as gateway:
            with pytest.raises(KubeError) as refused:
                await gateway.create(manifest)
            assert refused.value.status == 500
            assert await create_helper_pod(gateway, gateway.create, manifest, orders.spec().pods) == "created"


async def test_helper_pod_is_deleted_if_a_policy_refuses_its_confirmation(administrator, gateway, network):
    add_pod_policy(administrator, network.namespace, "UPDATE", "false")
    manifest = comparer(network)

    async def refusal():
        try:
            await create_helper_pod(gateway, gateway.create, manifest, None)
        except KubeError as error:
            return error
        await gateway.delete("Pod", network.namespace, manifest["metadata"]["name"], None)
        return None

    assert reason_of(await until("the policy is enforced", refusal)) == "PolicyDenied"
    assert await gateway.list_pods(network.namespace, network.name) == []
