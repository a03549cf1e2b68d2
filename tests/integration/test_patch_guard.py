"""A real API server enforces the chart's patch guard, and agrees with `model/patch_guard.py` and the plugin.

KUBERNETES_VERSION=1.30 runs these tests on the oldest version that has admission policies. The tests of
MutatingAdmissionPolicies need 1.34 or later.
"""

import asyncio
import copy
import json
import os
import re
import ssl
import subprocess
import uuid
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial

import httpx
import pytest
import yaml

from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.cluster.operator_pods import OperatorPod
from ccf_operator.cli.preflight.admission import DryRunContext, judge_dry_run
from ccf_operator.cli.preflight.admission_notes import judge_warnings
from ccf_operator.cli.preflight.findings import Result
from ccf_operator.cli.preflight.guard_policy import check_guard
from ccf_operator.cli.preflight.node_updates import check_node_updates
from ccf_operator.cli.preflight.reads import Cluster
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.kube.errors import from_answer
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model import labels, patch_guard
from ccf_operator.model.names import NetworkRef
from integration.conftest import CHART, OPERATOR_NAMESPACE, OPERATOR_USER
from integration.control_plane import running
from integration.mutating_webhook import mutating_pods, use_mirror
from integration.objects import until

POLICY = f"{OPERATOR_NAMESPACE}-ccf-operator-patch-guard"
LABEL = {"metadata": {"labels": {labels.TRUSTED: "true"}}}
NEW_IMAGE = {"spec": {"containers": [{"name": "ccf", "image": "app:2"}]}}
BETA_POLICIES = (
    "--feature-gates=MutatingAdmissionPolicy=true",
    "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
)
"""The flags with which Kubernetes 1.34 and 1.35 serve MutatingAdmissionPolicies."""


@pytest.fixture(scope="module")
def cluster(binaries, helm, tmp_path_factory):
    """A separate cluster, because the policy applies to all namespaces."""
    version = subprocess.check_output([binaries / "kube-apiserver", "--version"], text=True)
    flags = BETA_POLICIES if re.search(r"v1\.3[45]\.", version) else ()
    with running(binaries, tmp_path_factory.mktemp("guarded"), OPERATOR_USER, *flags) as plane:
        if "ValidatingAdmissionPolicy" not in plane.kubectl("api-resources").stdout:
            pytest.skip("This Kubernetes version has no admission policies.")
        release = ("ccf-operator", str(CHART), f"--namespace={OPERATOR_NAMESPACE}", "--create-namespace")
        helm("install", *release, "--set=crd.install=false,shards=2", f"--kubeconfig={plane.kubeconfig}")
        yield plane


@dataclass(frozen=True)
class State:
    """A pod, and whether the guard protects it."""

    is_guarded: bool
    role: str | None = "node"
    container: str = "ccf"
    spec: dict = field(default_factory=dict)
    containers: dict = field(default_factory=lambda: {"ccf": {"running": {}}})
    is_deleted: bool = False


EXITED = {"terminated": {"exitCode": 1}}
STATES = {
    "node": State(is_guarded=True),
    "candidate": State(is_guarded=True, role="candidate"),
    "winner": State(is_guarded=True, role="winner"),
    "no labels": State(is_guarded=True, role=None),
    "not started": State(is_guarded=True, containers={}),
    "waiting": State(is_guarded=True, containers={"ccf": {"waiting": {"reason": "PodInitializing"}}}),
    "sidecar exited": State(is_guarded=True, containers={"ccf": {"running": {}}, "proxy": EXITED}),
    "has a deadline": State(is_guarded=True, spec={"activeDeadlineSeconds": 7200}),
    "no init container": State(is_guarded=True, spec={"initContainers": []}),
    "exited": State(is_guarded=False, containers={"ccf": EXITED}),
    "deleting": State(is_guarded=False, is_deleted=True),
    "gated": State(is_guarded=False, spec={"schedulingGates": [{"name": "example.test/wait"}]}, containers={}),
    "without CCF": State(is_guarded=False, container="stage-only", containers={}),
    **{str(role): State(is_guarded=False, role=role) for role in sorted(labels.READERS)},
}

MUTATIONS = {
    "nothing": lambda spec: None,
    "toleration": lambda spec: spec["tolerations"].append({"key": "example.test/pool", "operator": "Exists"}),
    "images": use_mirror,
    "init image": partial(use_mirror, containers="initContainers"),
    "sidecar image": lambda spec: spec["containers"][0].update(image="proxy:2"),
    "deadline": lambda spec: spec.update(activeDeadlineSeconds=3600),
    "image and deadline": lambda spec: (use_mirror(spec), spec.update(activeDeadlineSeconds=3600)),
}


@dataclass
class Pods:
    """Creates and patches the pods of one namespace."""

    client: httpx.Client
    namespace: str

    def create(self, state: State, network: str = "other") -> dict:
        metadata = {"generateName": "pod-", "finalizers": ["ccf.dev/evidence"]}
        own = {labels.ROLE: state.role, labels.MANAGED_BY: "ccf-operator", labels.NETWORK: network}
        metadata["labels"] = own if state.role else {}
        containers = [{"name": "proxy", "image": "proxy:1"}, {"name": state.container, "image": "app:1"}]
        spec = {"initContainers": [{"name": "stage", "image": "operator:1"}], "containers": containers, **state.spec}
        pods = f"/api/v1/namespaces/{self.namespace}/pods"
        pod = self.client.post(pods, json={"metadata": metadata, "spec": spec}).raise_for_status().json()
        statuses = [{"name": name, "state": one} for name, one in state.containers.items()]
        path = f"{pods}/{pod['metadata']['name']}"
        self._patch(f"{path}/status", {"status": {"containerStatuses": statuses}}, "admin").raise_for_status()
        if state.is_deleted:
            self.client.delete(path).raise_for_status()
        return self.read(pod)

    def read(self, pod: dict) -> dict:
        return self.client.get(f"/api/v1/namespaces/{self.namespace}/pods/{pod['metadata']['name']}").json()

    def patch(self, pod: dict, patch: dict, user: str = OPERATOR_USER, *, dry_run: bool = False) -> httpx.Response:
        path = f"/api/v1/namespaces/{self.namespace}/pods/{pod['metadata']['name']}"
        return self._patch(path + "?dryRun=All" * dry_run, patch, user)

    def _patch(self, path: str, patch: dict, user: str) -> httpx.Response:
        headers = {"content-type": "application/strategic-merge-patch+json", "impersonate-user": user}
        if user != OPERATOR_USER:
            headers["impersonate-group"] = "system:masters"
        return self.client.patch(path, content=json.dumps(patch), headers=headers)

    async def until_guard(self, *, refuses: bool) -> None:
        """Wait for the API server, which caches the policies."""
        pod = self.create(STATES["node"])

        async def probe():
            response = self.patch(pod, NEW_IMAGE, dry_run=True)
            return (patch_guard.REFUSAL in response.text if refuses else response.is_success) or None

        await until(f"the guard refuses a new image: {refuses}", probe)


@pytest.fixture
async def pods(cluster):
    trusted, headers = (
        ssl.create_default_context(cafile=cluster.certificate),
        {"authorization": f"Bearer {cluster.token}"},
    )
    with httpx.Client(base_url=cluster.url, verify=trusted, headers=headers, timeout=60, trust_env=False) as client:
        found = Pods(client, f"test-{uuid.uuid4().hex[:10]}")
        cluster.kubectl("create", "namespace", found.namespace).check_returncode()
        await found.until_guard(refuses=True)
        yield found


@pytest.fixture
async def webhook(cluster, pods, tmp_path):
    async with mutating_pods(cluster, pods.namespace, tmp_path) as registered:
        yield registered


async def test_guard_refuses_a_label_exactly_if_admission_would_stop_a_node(pods, webhook) -> None:
    created = {name: pods.create(state) for name, state in STATES.items()}
    assert {name: patch_guard.is_guarded(pod) for name, pod in created.items()} == {
        name: state.is_guarded for name, state in STATES.items()
    }
    for mutation, webhook.mutate in MUTATIONS.items():
        for name, pod in created.items():
            webhook.mutate((mutated := copy.deepcopy(pod))["spec"])
            changes = patch_guard.harmful_changes(pod, mutated) if patch_guard.is_guarded(pod) else []
            response = pods.patch(pod, LABEL, dry_run=True)
            assert response.status_code == (403 if changes else 200), (mutation, name, response.text)
            if changes:
                message = response.json()["message"].partition("denied request: ")[2]
                assert message.startswith(patch_guard.REFUSAL)
                assert [change for change in changes if change not in message] == []


async def test_mirror_changes_a_running_node_only_in_the_updates_of_other_users(pods, webhook) -> None:
    pod = pods.create(STATES["node"])
    webhook.mutate = use_mirror
    assert pods.patch(pod, LABEL).status_code == 403
    for user in ("admin", f"{OPERATOR_USER}-2", "system:serviceaccount:other:ccf-operator"):
        assert patch_guard.harmful_changes(pod, pods.patch(pod, LABEL, user, dry_run=True).raise_for_status().json())
    webhook.mutate = MUTATIONS["nothing"]
    assert pods.patch(pod, LABEL).raise_for_status().json()["spec"] == pod["spec"]


async def test_operator_can_release_and_ungate_pods_despite_a_mirror(pods, webhook) -> None:
    running_node, deleting, exited, gated = (pods.create(STATES[it]) for it in ("node", "deleting", "exited", "gated"))
    release = {"metadata": {"finalizers": None}}
    pods.patch(running_node, release).raise_for_status()
    webhook.mutate = use_mirror
    for pod in (deleting, exited):
        pods.patch(pod, release).raise_for_status()
    pods.patch(gated, {"spec": {"schedulingGates": None}}).raise_for_status()


@pytest.fixture
def mutating_policy(cluster, pods):
    """A function that applies a MutatingAdmissionPolicy with this expression to the updates of `pods`."""
    served = re.search(r"(\S+) +false +MutatingAdmissionPolicy$", cluster.kubectl("api-resources").stdout, re.MULTILINE)
    if served is None:
        pytest.skip("This Kubernetes version has no mutating admission policies.")

    def create(expression: str) -> None:
        common = {"apiVersion": served[1], "metadata": {"name": pods.namespace}}
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["pods"]}
        namespace = {"matchLabels": {"kubernetes.io/metadata.name": pods.namespace}}
        policy = {
            "matchConstraints": {"resourceRules": [rule], "namespaceSelector": namespace},
            "mutations": [{"patchType": "JSONPatch", "jsonPatch": {"expression": expression}}],
            "reinvocationPolicy": "Never",
        }
        for kind, spec in (("Policy", policy), ("PolicyBinding", {"policyName": pods.namespace})):
            manifest = json.dumps({**common, "kind": f"MutatingAdmission{kind}", "spec": spec})
            cluster.kubectl("create", "-f", "-", stdin=manifest).check_returncode()

    return create


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        pytest.param("'mirror.example/app:1'", ObstacleReason.POD_REWRITTEN, id="it changes the image"),
        pytest.param("object.metadata.annotations['mirror']", ObstacleReason.POLICY_DENIED, id="it fails"),
    ],
)
async def test_advice_for_a_mutating_policy_finds_that_policy(cluster, binaries, pods, mutating_policy, value, reason):
    pod = pods.create(STATES["node"])
    mutating_policy(f"[JSONPatch{{op: 'replace', path: '/spec/containers/1/image', value: {value}}}]")

    async def refusal():
        response = pods.patch(pod, LABEL, dry_run=True)
        return None if response.is_success else from_answer(response.status_code, response.content)

    error = await until("the API server has loaded the policy", refusal)
    assert reason_of(error) is reason

    obstacle = Obstacle(
        source=ObstacleSource.API_SERVER, reason=reason, object="Pod a", message=error.message, since=datetime.now(UTC)
    )
    environment = {
        "PATH": f"{binaries}:{os.defpath}",
        "KUBECONFIG": str(cluster.kubeconfig),
        "HOME": str(cluster.directory),
    }
    command = step_for(obstacle, pods.namespace).command
    assert pods.namespace in await asyncio.to_thread(
        subprocess.check_output, command, shell=True, env=environment, text=True
    )


async def test_check_blames_no_spec_if_the_user_may_not_impersonate(cluster, pods, plugin) -> None:
    reads = plugin(cluster.operator_kubeconfig)
    response = await reads.try_patch(pods.create(STATES["node"]), LABEL, "system:serviceaccount:other:ccf-operator")
    finding = judge_dry_run("pod.node", "a pod", response, DryRunContext(as_operator=True))
    assert (finding.result, "impersonate" in finding.message) == (Result.SKIPPED, True), finding.message


async def test_message_that_is_too_long_still_starts_with_the_refusal(pods) -> None:
    patch = {"spec": {"containers": [{"name": "ccf", "image": "a" * 6000}]}}
    assert f"denied request: {patch_guard.REFUSAL}" in pods.patch(pods.create(STATES["node"]), patch).text


async def test_guard_that_cannot_be_evaluated_blocks_no_user(cluster, pods) -> None:
    def set_condition(expression: str) -> None:
        patch = [{"op": "replace", "path": "/spec/matchConditions/0/expression", "value": expression}]
        cluster.kubectl("patch", kind, POLICY, "--type=json", "-p", json.dumps(patch)).check_returncode()

    kind = "validatingadmissionpolicy"
    original = cluster.kubectl("get", kind, POLICY, "-ojsonpath={.spec.matchConditions[0].expression}").stdout
    set_condition("object.missing == 'a'")
    try:
        await pods.until_guard(refuses=False)
        pods.patch(pods.create(STATES["node"]), NEW_IMAGE, "admin").raise_for_status()
    finally:
        set_condition(original)


@pytest.fixture
def plugin(cluster, binaries, monkeypatch):
    """A function that returns the plugin's view of the cluster, for the administrator or for the operator."""
    monkeypatch.setenv("KUBECTL", str(binaries / "kubectl"))
    return lambda kubeconfig=cluster.kubeconfig: Cluster(Kubectl(kubeconfig=str(kubeconfig)))


@pytest.mark.parametrize(
    ("mutate", "user", "result", "text"),
    [
        pytest.param(MUTATIONS["nothing"], None, Result.PASS, "accepts", id="nothing"),
        pytest.param(use_mirror, None, Result.FAILURE, "ccf from app:1 to mirror.example/app:1", id="image"),
        pytest.param(use_mirror, OPERATOR_USER, Result.FAILURE, "patch guard refuses", id="image, as the operator"),
        pytest.param(MUTATIONS["deadline"], None, Result.FAILURE, "activeDeadlineSeconds to 3600", id="deadline"),
        pytest.param(
            lambda spec: spec.update(dnsPolicy="Default"),
            None,
            Result.FAILURE,
            "fields of the pod: dnsPolicy.",
            id="immutable",
        ),
        pytest.param(use_mirror, "unprivileged", Result.SKIPPED, "", id="no permission"),
    ],
)
async def test_check_tries_a_patch_of_each_running_node(cluster, pods, webhook, plugin, mutate, user, result, text):
    node, *_ = (pods.create(STATES[name], "bank") for name in ("node", "exited", "scanner"))
    reads, network = plugin(), NetworkRef("bank", pods.namespace, "uid")
    await reads.items("pods", pods.namespace, labels.selector_of("bank"))
    if user == "unprivileged":  # The user may list pods, but not patch them.
        config = json.loads(cluster.kubeconfig.read_text())
        config["users"][0]["user"]["as"], user = user, None
        (file := cluster.directory / "unprivileged").write_text(json.dumps(config))
        reads.kubectl = Kubectl(kubeconfig=str(file))
    webhook.mutate, webhook.warnings = mutate, ["The label team will be required."]

    [finding] = await check_node_updates(reads, network, user)

    assert (finding.result, text in finding.message) == (result, True), finding.message
    assert webhook.warnings[0] not in finding.message
    warned = [one.message.endswith(webhook.warnings[0]) for one in judge_warnings(reads.take_notes())]
    assert warned == ([] if result is Result.SKIPPED else [True])
    assert pods.read(node) == node


async def test_check_finds_the_guard_of_this_operator_only_if_it_may_read_policies(cluster, plugin) -> None:
    own, other = (OperatorPod(OPERATOR_NAMESPACE, "a", "b", None, service_account=it) for it in ("ccf-operator", "ccf"))
    assert (await check_guard(plugin(), own)).result is Result.PASS
    assert (await check_guard(plugin(), other)).result is Result.WARNING
    assert (await check_guard(plugin(cluster.operator_kubeconfig), own)).result is Result.SKIPPED


@pytest.mark.quick
def test_guard_exempts_the_roles_of_helper_pods_and_names_the_operators_service_account(helm) -> None:
    values = "--set=serviceAccount.name=own,watchNamespaces={a}"
    policy, _ = yaml.safe_load_all(helm("template", str(CHART), "-n=ops", values, "-s=templates/patch-guard.yaml"))
    [roles] = (one["expression"] for one in policy["spec"]["variables"] if one["name"] == "isHelper")
    assert set(re.findall(r"'(\w+)'", roles)) == labels.READERS
    assert policy["spec"]["matchConditions"][0]["expression"].endswith("== 'system:serviceaccount:ops:own'")
