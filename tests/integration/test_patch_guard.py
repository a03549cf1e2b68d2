"""A real API server enforces the chart's patch guard, and agrees with `model/patch_guard.py`.

KUBERNETES_VERSION=1.30 runs these tests on the oldest version that has admission policies.
"""

from __future__ import annotations

import copy
import json
import re
import ssl
import uuid
from dataclasses import dataclass, field
from functools import partial

import httpx
import pytest
import yaml

from ccf_operator.model import labels, patch_guard
from integration.conftest import CHART, OPERATOR_NAMESPACE, OPERATOR_USER
from integration.control_plane import running
from integration.mutating_webhook import mutating_pods, use_mirror
from integration.objects import until

POLICY = f"{OPERATOR_NAMESPACE}-ccf-operator-patch-guard"
LABEL = {"metadata": {"labels": {labels.TRUSTED: "true"}}}
NEW_IMAGE = {"spec": {"containers": [{"name": "ccf", "image": "app:2"}]}}


@pytest.fixture(scope="module")
def cluster(binaries, helm, tmp_path_factory):
    """A separate cluster, because the policy applies to all namespaces."""
    with running(binaries, tmp_path_factory.mktemp("guarded"), OPERATOR_USER) as plane:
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

    def create(self, state: State) -> dict:
        metadata = {"generateName": "pod-", "finalizers": ["ccf.dev/evidence"]}
        metadata["labels"] = {labels.ROLE: state.role} if state.role else {}
        containers = [{"name": "proxy", "image": "proxy:1"}, {"name": state.container, "image": "app:1"}]
        spec = {"initContainers": [{"name": "stage", "image": "operator:1"}], "containers": containers, **state.spec}
        pods = f"/api/v1/namespaces/{self.namespace}/pods"
        pod = self.client.post(pods, json={"metadata": metadata, "spec": spec}).raise_for_status().json()
        statuses = [{"name": name, "state": one} for name, one in state.containers.items()]
        path = f"{pods}/{pod['metadata']['name']}"
        self._patch(f"{path}/status", {"status": {"containerStatuses": statuses}}, "admin").raise_for_status()
        if state.is_deleted:
            self.client.delete(path).raise_for_status()
        return self.client.get(path).json()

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
        client.post("/api/v1/namespaces", json={"metadata": {"name": found.namespace}}).raise_for_status()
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


@pytest.mark.quick
def test_guard_exempts_the_roles_of_helper_pods_and_names_the_operators_service_account(helm) -> None:
    values = "--set=serviceAccount.name=own,watchNamespaces={a}"
    policy, _ = yaml.safe_load_all(helm("template", str(CHART), "-n=ops", values, "-s=templates/patch-guard.yaml"))
    [roles] = (one["expression"] for one in policy["spec"]["variables"] if one["name"] == "isHelper")
    assert set(re.findall(r"'(\w+)'", roles)) == labels.READERS
    assert policy["spec"]["matchConditions"][0]["expression"].endswith("== 'system:serviceaccount:ops:own'")
