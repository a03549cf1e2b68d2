"""Runs `kubectl ccf drill` against the real API server, with simulated nodes."""

import asyncio
import json
import re
import tarfile
from unittest.mock import AsyncMock

import pytest

from ccf_operator.cli import app
from ccf_operator.cli.cluster import waiting
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.drill import exercises
from ccf_operator.cli.drill.inventory import Inventory, new_name
from ccf_operator.cli.errors import Exit
from ccf_operator.model import labels
from integration.conftest import REPOSITORY
from integration.manifests import minimal
from integration.objects import until
from simulator.join_client import Joiner

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
HAS_TEAM = "object.metadata.?labels.team.hasValue()"
OWN_REGISTRY = (
    "(object.spec.containers + object.spec.?initContainers.orValue([])).all(c, c.image.startsWith('registry.'))"
)
WITH_SECRET = {"env": [{"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "deleted", "key": "key"}}}]}
QUICK = {"ledgerSignatures": {"delay": "100ms"}, "certificates": {"curveId": "Secp256R1"}}


@pytest.fixture
def kubectl(control_plane, namespace, monkeypatch):
    monkeypatch.setenv("KUBECTL", str(control_plane.binaries / "kubectl"))
    return Kubectl(str(control_plane.kubeconfig), namespace=namespace)


@pytest.fixture
def create(administrator):
    """A function that creates an object for the duration of the test."""
    created = []

    def post(path, name, **fields):
        administrator.post(path, json={"metadata": {"name": name}, **fields}).raise_for_status()
        created.append(f"{path}/{name}")

    yield post
    for path in created:
        administrator.delete(path)


@pytest.fixture
def run_drill(kubectl, namespace, create, tmp_path, monkeypatch, capsys):
    """A function that runs a drill for a name or a spec, asserts its exit code, and returns its result."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(waiting, "POLL_SECONDS", 0.3)
    create("/apis/storage.k8s.io/v1/storageclasses", namespace, provisioner="example.com/disks")

    async def run(expected, name=None, user=kubectl, **spec):
        file = tmp_path / "bank.json"
        file.write_text(json.dumps(minimal(storage={"storageClassName": namespace}, **QUICK, **spec)))
        words = [name or f"--filename={file}", "--timeout=120", "--yes", "--output=json", "--connectivity=direct"]
        code = await asyncio.to_thread(app.run, ["drill", *words, *user.flags])
        printed = capsys.readouterr()
        assert code == expected, printed.out + printed.err
        return json.JSONDecoder().raw_decode(printed.out, printed.out.index("{\n"))[0]

    return run


@pytest.fixture
def without_nodes(monkeypatch):
    """Skip the steps that need nodes."""
    for step in ("open", "replace_node", "lose"):
        monkeypatch.setattr(exercises.Exercises, step, AsyncMock(return_value=""))


@pytest.fixture
def enforce(create, administrator, namespace):
    """A function that requires a CEL expression of every new pod. It must refuse a bare joiner."""

    async def require(expression, message):
        rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
        here = {"matchLabels": {"kubernetes.io/metadata.name": namespace}}
        constraints = {"resourceRules": [rule], "namespaceSelector": here}
        policy = {"matchConstraints": constraints, "validations": [{"expression": expression, "message": message}]}
        create(f"{ADMISSION}/validatingadmissionpolicies", namespace, spec=policy)
        binding = {"policyName": namespace, "validationActions": ["Deny"]}
        create(f"{ADMISSION}/validatingadmissionpolicybindings", namespace, spec=binding)
        metadata = {"name": "joiner", "labels": {labels.COMMAND: "Join"}}
        pod = {"metadata": metadata, "spec": {"containers": [{"name": "ccf", "image": "ccf"}]}}

        async def is_enforced():
            return message in administrator.post(f"/api/v1/namespaces/{namespace}/pods?dryRun=All", json=pod).text

        await until("the policy is enforced", is_enforced)

    return require


@pytest.fixture
async def job(kubectl, control_plane, tmp_path):
    """kubectl for a ServiceAccount that has the Role of the manual."""
    [role] = re.findall(r"```yaml\n(.*?)```", (REPOSITORY / "docs/operate/run-a-drill.md").read_text(), re.DOTALL)
    await kubectl.run("apply", "--filename=-", stdin=role)
    await kubectl.run("create", "serviceaccount", "job")
    await kubectl.run("create", "rolebinding", "job", "--role=ccf-drill", f"--serviceaccount={kubectl.namespace}:job")
    config = json.loads(control_plane.kubeconfig.read_text())
    config["users"][0]["user"]["token"] = (await kubectl.run("create", "token", "job")).strip()
    (tmp_path / "job").write_text(json.dumps(config))
    return Kubectl(str(tmp_path / "job"), namespace=kubectl.namespace)


def failed_step(result):
    [step] = [step for step in result["steps"] if step["result"] == "failure"]
    assert not result["passed"]
    return step


def passed_steps(result):
    return [step["id"] for step in result["steps"] if step["result"] == "pass"]


async def leftovers(kubectl):
    names = await kubectl.run("get", "ccfnetworks,ccfrecoverydecisions,configmaps,pods,pvc", "--output=name")
    return [name for name in names.split() if "/ccf-drill-" in name]


async def until_nothing_is_left(kubectl):
    async def is_empty():
        return not await leftovers(kubectl)

    await until("the drill's objects are gone", is_empty)


async def test_a_policy_that_refuses_joiners_is_named_before_anything_is_created(run_drill, kubectl, enforce):
    await enforce(f"object.metadata.?labels[?'{labels.COMMAND}'].orValue('') != 'Join'", "no new nodes")

    result = await run_drill(Exit.CHECK_FAILED)

    step = failed_step(result)
    assert "adding a node" in step["message"]
    assert "no new nodes" in step["message"]
    assert "policy" in step["fix"]
    assert passed_steps(result) == ["clean-up"]
    assert await leftovers(kubectl) == result["remaining"] == []
    with tarfile.open(result["report"]) as report:
        [summary] = [report.extractfile(file).read() for file in report]
    assert b"no new nodes" in summary


@pytest.mark.usefixtures("without_nodes")
async def test_the_documented_job_passes_in_a_strict_namespace_and_lists_what_it_cannot_read(
    run_drill, job, enforce, create, create_network, namespace
):
    other_application = {"selector": {"team": "payments", "app": "frontend"}, "ports": [{"port": 80}]}
    create(f"/api/v1/namespaces/{namespace}/services", "frontend", spec=other_application)
    limit = {"type": "PersistentVolumeClaim", "min": {"storage": "5Gi"}}
    create(f"/api/v1/namespaces/{namespace}/limitranges", "disks", spec={"limits": [limit]})
    await enforce(f"{HAS_TEAM} && {OWN_REGISTRY}", "not allowed here")
    create_network(minimal(storage={"size": "500Gi"}, pods={"labels": {"team": "payments"}}, **WITH_SECRET))

    result = await run_drill(Exit.DONE, "bank", job)

    assert {"check-original", "recheck-original"} <= set(passed_steps(result))
    assert "Each volume requests 20Gi." in str(result["steps"])
    assert "storage.class" in str(result["untested"])
    assert "Whether the Secrets of bank exist" in str(result["untested"])


@pytest.mark.extended
async def test_a_required_label_that_the_drill_must_remove_is_explained(run_drill, enforce, create, namespace):
    service = {"selector": {"team": "payments"}, "ports": [{"port": 80}]}
    create(f"/api/v1/namespaces/{namespace}/services", "clients", spec=service)
    await enforce(HAS_TEAM, "the label team is required")

    step = failed_step(await run_drill(Exit.CHECK_FAILED, pods={"labels": {"team": "payments"}}))

    assert "pods.labels.team (selected by Service clients)" in step["fix"]


@pytest.mark.usefixtures("without_nodes")
@pytest.mark.parametrize(
    ("spec", "cause"),
    [
        pytest.param({"pods": {"priorityClassName": "deleted"}}, "no PriorityClass with name deleted", id="priority"),
        pytest.param(WITH_SECRET, "Secret deleted", id="secret", marks=pytest.mark.extended),
    ],
)
async def test_a_missing_object_that_only_the_original_needs_fails_the_drill(
    spec, cause, run_drill, create_network, namespace
):
    create_network(minimal(storage={"storageClassName": namespace}, **spec))

    step = failed_step(await run_drill(Exit.CHECK_FAILED, "bank"))

    assert step["id"] == "check-original"
    assert cause in step["message"]


@pytest.mark.extended
async def test_a_twin_of_one_node_needs_quota_for_its_replacement(run_drill, kubectl, create, namespace):
    create(f"/api/v1/namespaces/{namespace}/resourcequotas", "disks", spec={"hard": {"persistentvolumeclaims": "1"}})
    status = {"status": {"hard": {"persistentvolumeclaims": "1"}, "used": {"persistentvolumeclaims": "0"}}}
    await kubectl.run("patch", "resourcequota/disks", "--subresource=status", "--patch", json.dumps(status))

    step = failed_step(await run_drill(Exit.UNSAFE, nodes=1))

    assert "persistentvolumeclaims to 1, but 2 is needed" in step["message"]


async def test_cleanup_works_after_another_run_deleted_the_config_map(kubectl):
    inventory = Inventory(kubectl, new_name(), 60)
    await inventory.create(inventory.manifest("ConfigMap", inventory.name))
    await inventory.create(inventory.manifest(labels.KIND, inventory.name, spec=minimal()["spec"]))
    await inventory.remember("files", "s3://ledgers/drill")
    assert "s3://ledgers/drill" in str(await kubectl.get("configmap", inventory.name))
    await kubectl.run("delete", "configmap", inventory.name)

    assert await inventory.delete_all() == ["Any files in s3://ledgers/drill"]
    assert await leftovers(kubectl) == []


@pytest.mark.extended
@pytest.mark.usefixtures("controllers")
async def test_a_joiner_that_cannot_reach_its_target_is_named_with_the_fix(world, run_drill, kubectl, monkeypatch):
    operator = await world.operator()

    async def drop_packets(*_):
        operator.clock.advance(10)
        raise TimeoutError

    monkeypatch.setattr(Joiner, "_exchange", drop_packets)
    monkeypatch.setattr(exercises, "STALLED_SECONDS", 2.0)

    step = failed_step(await run_drill(Exit.CHECK_FAILED, nodes=2))

    assert step["id"] == "open"
    assert "has not received the join request" in step["message"]
    assert "The step timed out" not in step["message"]
    assert "NetworkPolicies" in step["fix"]
    await until_nothing_is_left(kubectl)


@pytest.mark.extended
@pytest.mark.usefixtures("controllers")
async def test_a_twin_with_redirections_passes_and_lists_its_retained_volumes(world, run_drill, kubectl):
    await world.operator()

    result = await run_drill(Exit.DONE, nodes=2, clientInterface={"redirections": {"primaryAddress": "127.0.0.1:1"}})

    assert result["passed"]
    assert passed_steps(result) == ["check", "open", "replace", "lose-all", "clean-up"]
    volumes = [raw["metadata"]["name"] for raw in await kubectl.list("persistentvolumes", "")]
    retained = [f"PersistentVolume {name} and its storage" for name in volumes if result["drill"] in name]
    assert result["remaining"] == retained != []
    await until_nothing_is_left(kubectl)


@pytest.mark.parametrize("policy", [{}, {"credentialPluginPolicy": "DenyAll"}], ids=["no policy", "policy"])
async def test_cleanup_deletes_although_the_user_prefers_interactive_deletion(kubectl, policy, tmp_path, monkeypatch):
    defaults = [{"command": "delete", "options": [{"name": "interactive", "default": "true"}]}]
    preference = {"apiVersion": "kubectl.config.k8s.io/v1beta1", "kind": "Preference", "defaults": defaults}
    (tmp_path / ".kube").mkdir()
    (tmp_path / ".kube/kuberc").write_text(json.dumps(preference | policy))
    monkeypatch.setenv("HOME", str(tmp_path))
    inventory = Inventory(kubectl, new_name(), 60)
    await inventory.create(inventory.manifest("ConfigMap", inventory.name))

    assert await inventory.delete_all() == []

    assert await leftovers(kubectl) == []


@pytest.mark.parametrize(
    ("kind", "network", "expected"),
    [
        ("CCFArchive", "bank", "Write the archive"),
        ("CCFArchive", "bnak", "refers to CCFNetwork bnak, which is neither"),
        ("CCFArchiv", "bank", "The drill ignores CCFArchiv copy"),
    ],
)
def test_an_archive_in_another_file_is_planned_or_reported(kubectl, kind, network, expected, tmp_path, capsys):
    s3 = {"bucket": "backups", "endpoint": "https://127.0.0.1:1", "credentialsSecretRef": {"name": "keys"}}
    spec = {"network": network, "destination": {"s3": s3}}
    archive = {"apiVersion": labels.API_VERSION, "kind": kind, "metadata": {"name": "copy"}, "spec": spec}
    (tmp_path / "archive").write_text(json.dumps(archive))
    (tmp_path / "bank").write_text(json.dumps(minimal()))

    app.run(["drill", "-f", str(tmp_path / "archive"), "-f", str(tmp_path / "bank"), *kubectl.flags])

    assert expected in "".join(capsys.readouterr())
