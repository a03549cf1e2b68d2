"""A real API server enforces the chart's deletion policies, and the real namespace controller deletes namespaces."""

import io
import json
import os
import shlex
import subprocess
import uuid

import pytest
from rich.console import Console

from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.drill.inventory import Inventory, new_name
from ccf_operator.cli.preflight.deletion import check_protection
from ccf_operator.cli.preflight.reads import Cluster
from ccf_operator.controller.execute.effect_checks import check_restore_source
from ccf_operator.controller.network_object import spec_of
from ccf_operator.domain.presentation import offers
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import deletion_policy, names
from ccf_operator.model.labels import (
    DEVELOPMENT,
    DRILL,
    FIELD_MANAGER,
    MANAGED_BY,
    NETWORK,
    NETWORK_FINALIZER,
    NETWORK_UID,
)
from ccf_operator.render.node_spec import NotRenderable
from e2e.demo import existing_cluster
from e2e.demo.consent import Target
from e2e.demo.screen import Screen
from e2e.harness.kubectl import Kubectl as HarnessKubectl
from integration.conftest import CHART, OPERATOR_USER, REPOSITORY
from integration.control_plane import controlled, running
from integration.manifests import minimal
from integration.objects import until
from integration.reconcilers import planning, reconciler_of, with_finalizer
from support.docs.pages import Reading
from support.domain import given
from support.releases.released_checkouts import unpack

CRD = "ccfnetworks.ccf.dev"
LEDGER = "bank-data-0"


@pytest.fixture(scope="module")
def cluster(binaries, helm, tmp_path_factory):
    """A separate cluster with two releases, because the policies apply to all namespaces."""
    with running(binaries, tmp_path_factory.mktemp("protected"), OPERATOR_USER) as plane:
        plane.install_crds(REPOSITORY / "crds")
        for release in ("first", "second"):
            helm(
                "install",
                release,
                str(CHART),
                "--set=crd.install=false",
                f"--kubeconfig={plane.kubeconfig}",
            )
        yield plane


def succeeds(cluster, *arguments, manifest=None) -> str:
    done = cluster.kubectl(*arguments, stdin=json.dumps(manifest))
    assert done.returncode == 0, done.stderr
    return done.stdout


def refusal(cluster, *arguments, manifest=None) -> str:
    done = cluster.kubectl(*arguments, stdin=json.dumps(manifest))
    assert done.returncode != 0, done.stdout
    assert "spec.deletionProtection" in done.stderr
    return done.stderr


def follow(cluster, message: str) -> None:
    succeeds(cluster, *shlex.split(message.partition("run: kubectl ")[2]))


async def until_deletion(cluster, *target: str, allowed: bool) -> None:
    """Wait for the API server, which caches the policies and their parameters."""

    async def probe():
        done = cluster.kubectl("delete", *target, "--dry-run=server")
        return (done.returncode == 0) == allowed or None

    await until(f"deleting {target} is allowed: {allowed}", probe)


def new_namespace(cluster, **spec) -> str:
    """Create a namespace with the network `bank`, an unprotected network and a PVC."""
    name = f"test-{uuid.uuid4().hex[:10]}"
    items = [
        {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}},
        {**minimal(deletionProtection=False), "metadata": {"name": "another"}},
        minimal(**spec),
    ]
    succeeds(cluster, "apply", "-n", name, "-f-", manifest={"apiVersion": "v1", "kind": "List", "items": items})
    add_claim(cluster, name, "ledger", {})
    return name


def add_claim(cluster, namespace: str, name: str, labels=None) -> None:
    """Create a PVC. By default, it belongs to the network `bank`."""
    metadata = {"name": name, "labels": {NETWORK: "bank"} if labels is None else labels}
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec}
    succeeds(cluster, "create", "-n", namespace, "-f-", manifest=claim)


@pytest.fixture
async def protected(cluster) -> str:
    name = new_namespace(cluster)
    await until_deletion(cluster, "namespace", name, allowed=False)
    return name


async def test_protected_network_is_deleted_only_after_the_command_in_the_refusal(cluster, protected) -> None:
    delete = ("delete", "ccf", "bank", "-n", protected, "--wait=false")
    for cascade in ("foreground", "background", "orphan"):  # Argo CD prunes with the first, and Flux with the second.
        refusal(cluster, *delete, f"--cascade={cascade}")
    refusal(cluster, "apply", "--force", "-n", protected, "-f-", manifest=minimal(storage={"size": "20GB"}))
    refusal(cluster, "replace", "--force", "-n", protected, "-f-", manifest=minimal())
    message = refusal(cluster, "delete", "--raw", f"/apis/ccf.dev/v1alpha1/namespaces/{protected}/ccfnetworks")
    assert "Flux or Argo CD" in message
    follow(cluster, message)
    succeeds(cluster, *delete)


async def test_namespace_and_its_pvcs_are_deleted_only_without_protection(cluster, protected, tmp_path) -> None:
    unprotected = new_namespace(cluster, deletionProtection=False)
    for name in (protected, unprotected):
        add_claim(cluster, name, LEDGER)
    with controlled(cluster, tmp_path):
        message = refusal(cluster, "delete", "namespace", protected)
        kept = json.loads(succeeds(cluster, "get", "ccf,pvc", "-n", protected, "-ojson"))["items"]
        assert [one["metadata"].get("deletionTimestamp") for one in kept] == [None] * 4
        succeeds(cluster, "delete", "namespace", unprotected, "--wait=false")
        follow(cluster, message)
        await until_deletion(cluster, "namespace", protected, allowed=True)
        succeeds(cluster, "delete", "namespace", protected, unprotected, "--ignore-not-found", "--timeout=120s")
    for name in (protected, unprotected):
        assert not succeeds(cluster, "get", "ccf,pvc", "-n", name, "-oname")


async def test_crd_is_deleted_only_after_the_command_in_the_refusal(cluster, protected) -> None:
    delete = ("delete", "crd", "--dry-run=server")
    succeeds(cluster, *delete, "ccfbackups.ccf.dev")
    refusal(cluster, "delete", "--raw", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions?dryRun=All")
    follow(cluster, refusal(cluster, *delete, CRD))
    succeeds(cluster, *delete, CRD)
    succeeds(cluster, "annotate", "crd", CRD, "ccf.dev/allow-deletion-")


@pytest.mark.parametrize(
    ("labels", "spec", "is_protected"),
    [
        pytest.param({}, {}, True, id="default"),
        pytest.param({}, {"deletionProtection": True}, True, id="true"),
        pytest.param({}, {"deletionProtection": False}, False, id="false"),
        pytest.param({DEVELOPMENT: "true"}, {}, False, id="development network of 0.8.0"),
        pytest.param({DEVELOPMENT: "true"}, {"deletionProtection": True}, True, id="protected development network"),
        pytest.param({DEVELOPMENT: "false"}, {}, True, id="other value"),
        pytest.param({DRILL: "mill"}, {}, False, id="drill of 0.8.0"),
        pytest.param({DRILL: "ccf-drill-0123abcd"}, {}, True, id="label copied from a drill"),
    ],
)
async def test_policies_and_the_operator_agree_on_what_is_protected(cluster, protected, labels, spec, is_protected):
    namespace = new_namespace(cluster, deletionProtection=False)
    network = minimal(**spec) | {"metadata": {"name": "mill", "labels": labels}}
    stored = json.loads(succeeds(cluster, "create", "-n", namespace, "-f-", "-ojson", manifest=network))
    add_claim(cluster, namespace, "mill-data-0", {NETWORK: "mill"})
    # The API server caches networks in order. It therefore knows this one when it knows a later one.
    await until_deletion(cluster, "namespace", new_namespace(cluster), allowed=False)

    assert spec_of(stored).is_deletion_protected is is_protected
    for target in (("ccf", "mill", "-n", namespace), ("namespace", namespace), ("pvc", "mill-data-0", "-n", namespace)):
        assert (cluster.kubectl("delete", *target, "--dry-run=server").returncode != 0) is is_protected


async def test_drill_deletes_a_twin_that_release_0_8_left(cluster, protected, monkeypatch, tmp_path) -> None:
    monkeypatch.setenv("KUBECTL", str(cluster.binaries / "kubectl"))
    inventory = Inventory(Kubectl(str(cluster.kubeconfig), namespace=protected), new_name(), 60)
    await inventory.create(inventory.manifest("ConfigMap", inventory.name))
    await inventory.create(inventory.manifest("CCFNetwork", inventory.name, spec=minimal()["spec"]))
    add_claim(cluster, protected, f"{inventory.name}-data-0", {NETWORK: inventory.name, MANAGED_BY: FIELD_MANAGER})
    with controlled(cluster, tmp_path):
        await inventory.delete_all()
    assert inventory.name not in succeeds(cluster, "get", "ccf,configmaps,pvc", "-n", protected, "-oname")


async def test_demo_and_scenarios_delete_a_network_without_the_field(cluster, protected) -> None:
    kubectl = HarnessKubectl(str(cluster.binaries / "kubectl"), str(cluster.kubeconfig), protected)
    kubectl.delete_networks(["bank", "missing"])
    assert "bank" not in succeeds(cluster, "get", "ccf", "-n", protected, "-oname")


async def test_demo_removes_a_network_that_release_0_8_left(cluster, protected, tmp_path) -> None:
    """That network has neither the field nor a label that marks it as disposable."""
    succeeds(cluster, "label", "namespace", protected, f"{existing_cluster.LABEL}={existing_cluster.OWNER}")
    kubectl = HarnessKubectl(str(cluster.binaries / "kubectl"), str(cluster.kubeconfig), protected)
    add_claim(cluster, protected, LEDGER)
    screen = Screen(Console(file=io.StringIO()))
    with controlled(cluster, tmp_path):
        existing_cluster.remove(Target(kubectl, "test", "test"), {"CONFIRM_CONTEXT": "test"}, screen)
    assert not kubectl.exists("namespace", protected)


@pytest.mark.parametrize("flags", [(), ("--reuse-values",)], ids=["new values", "reused values"])
async def test_upgrade_from_0_8_protects_by_default(binaries, helm, tmp_path, monkeypatch, flags) -> None:
    """It creates no policy, which its installer may not be allowed to. Before it, `check` reports the old policies."""
    released = unpack("4b484d2e", tmp_path, "charts") / "charts/ccf-operator"
    (tmp_path / "plane").mkdir()
    with running(binaries, tmp_path / "plane", OPERATOR_USER) as plane:
        plane.install_crds(REPOSITORY / "crds")
        options = ("--set=crd.install=false", f"--kubeconfig={plane.kubeconfig}")
        helm("install", "release", str(released), *options)
        namespace = new_namespace(plane)
        await until_deletion(plane, "namespace", new_namespace(plane, deletionProtection=True), allowed=False)
        monkeypatch.setenv("PATH", str(plane.binaries), prepend=os.pathsep)
        reads = Cluster(Kubectl(str(plane.kubeconfig)))

        async def results(**spec) -> list[str]:
            new = {**minimal(**spec), "metadata": {"name": "new", "namespace": namespace}}
            return [one.result for one in await check_protection(reads, new, None)]

        assert (await results(), await results(deletionProtection=True)) == (["warning"], ["pass"])
        stated = new_namespace(plane, deletionProtection=True)
        add_claim(plane, stated, LEDGER)
        await until_deletion(plane, "namespace", stated, allowed=False)
        stored = await reads.get("ccf", stated, "bank")
        assert [one.result for one in await check_protection(reads, stored, stored)] == ["pass", "pass", "warning"]
        policies = succeeds(plane, "get", "validatingadmissionpolicies", "-oname")

        helm("upgrade", "release", str(CHART), *options, *flags)

        for target in (("crd", CRD), ("ccf", "bank", "-n", namespace), ("namespace", namespace)):
            await until_deletion(plane, *target, allowed=False)
        await until_deletion(plane, "pvc", LEDGER, "-n", stated, allowed=False)
        assert await results() == ["pass"]
        assert succeeds(plane, "get", "validatingadmissionpolicies", "-oname") == policies
        helm("uninstall", "release", options[1], "--no-hooks")
        assert succeeds(plane, "get", "validatingadmissionpolicies", "-oname") == policies


@pytest.mark.usefixtures("ledger_claim")
async def test_documented_commands_delete_a_pvc_and_a_network(cluster, protected, tmp_path) -> None:
    page, namespace = Reading("operate/deletion-protection.md", __file__), protected

    def run(heading: str) -> None:
        [block] = page.section(heading)
        for line in block.text.replace("NAME", LEDGER).strip().splitlines():
            succeeds(cluster, *shlex.split(line)[1:], "-n", namespace)

    refusal(cluster, "delete", "ccf", "bank", "-n", namespace)
    with controlled(cluster, tmp_path):
        run("Delete a PVC of a protected network")
    assert remaining(cluster, namespace) == {"ledger"}
    run("Delete a protected network")
    page.finish()


@pytest.mark.parametrize("enforced", [True, False])
async def test_check_and_the_operator_report_missing_policies(cluster, control_plane, monkeypatch, enforced) -> None:
    plane = cluster if enforced else control_plane
    namespace = new_namespace(plane)
    add_claim(plane, namespace, LEDGER)
    await until_deletion(plane, "namespace", namespace, allowed=not enforced)
    monkeypatch.setenv("PATH", str(plane.binaries))
    reads = Cluster(Kubectl(str(plane.kubeconfig)))
    stored = await reads.get("ccf", namespace, "bank")
    new = {**minimal(), "metadata": {"name": "new", "namespace": namespace}}

    findings = [*await check_protection(reads, stored, stored), *await check_protection(reads, new, None)]
    assert [one.result for one in findings] == ["pass" if enforced else "warning"] * 4, findings
    assert await reads.get("ccf", namespace, "bank") == stored

    async with await Gateway.connect(str(plane.kubeconfig)) as gateway:
        await reconciler_of(gateway, await with_finalizer(gateway, stored), planning(NetworkStatus())).reconcile()
        assert not await gateway.is_namespace_terminating(namespace)
    after = succeeds(plane, "get", "events,ccf", "-n", namespace, "-ojson")
    assert ("DeletionProtectionNotEnforced" not in after) is enforced
    assert deletion_policy.DEFAULT_PROBE not in after


@pytest.fixture
def ledger_claim(cluster, protected) -> None:
    """Give the protected network the PVC `LEDGER`."""
    add_claim(cluster, protected, LEDGER)


def remaining(cluster, namespace: str) -> set[str]:
    found = json.loads(succeeds(cluster, "get", "pvc", "-n", namespace, "-ojson"))["items"]
    return {one["metadata"]["name"] for one in found if "deletionTimestamp" not in one["metadata"]}


def patch_network(cluster, namespace: str, patch: dict, *options: str) -> None:
    arguments = ("patch", "ccf", "bank", "-n", namespace, "--type=merge", "--patch-file=/dev/stdin", *options)
    succeeds(cluster, *arguments, manifest=patch)


def list_in_status(cluster, namespace: str, field: str, claims: list[str]) -> None:
    patch_network(cluster, namespace, {"status": {field: {"names": claims, "command": ""}}}, "--subresource=status")


def paste(cluster, command: str) -> None:
    """Run a printed command in a shell."""
    environment = {"PATH": f"{cluster.binaries}{os.pathsep}{os.defpath}", "KUBECONFIG": str(cluster.kubeconfig)}
    environment["HOME"] = str(cluster.kubeconfig.parent)  # kubectl writes its cache there.
    done = subprocess.run(command, shell=True, env=environment, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(
    "arguments",
    [
        f"pvc {LEDGER} --wait=false",
        f"pvc {LEDGER} --wait=false --force --grace-period=0",
        "pvc --all --wait=false",
        "pvc --selector=ccf.dev/network=bank --wait=false",
        "--raw /api/v1/namespaces/{namespace}/persistentvolumeclaims",
    ],
    ids=["name", "force", "all", "selector", "collection"],
)
@pytest.mark.usefixtures("ledger_claim")
async def test_pvc_of_a_protected_network_is_not_deleted(cluster, protected, arguments) -> None:
    message = refusal(cluster, "delete", *arguments.format(namespace=protected).split(), "-n", protected)
    assert f"kubectl annotate pvc {LEDGER} -n {protected} " in message
    assert LEDGER in remaining(cluster, protected)


@pytest.mark.usefixtures("ledger_claim")
async def test_command_in_the_refusal_allows_the_deletion_of_one_pvc(cluster, protected) -> None:
    add_claim(cluster, protected, "bank-data-1")
    succeeds(cluster, "annotate", "pvc", "--all", "-n", protected, "ccf.dev/allow-deletion=false")
    delete = ("delete", "pvc", LEDGER, "bank-data-1", "-n", protected, "--wait=false")
    follow(cluster, refusal(cluster, *delete).splitlines()[0])
    refusal(cluster, *delete)
    assert remaining(cluster, protected) == {"ledger", "bank-data-1"}


@pytest.mark.parametrize(
    ("claim_labels", "is_protected"),
    [
        pytest.param({NETWORK: "bank", NETWORK_UID: "other"}, True, id="earlier network with this name"),
        pytest.param({NETWORK: "bank"}, True, id="imported ledger"),
        pytest.param({NETWORK: "another"}, False, id="unprotected network"),
        pytest.param({NETWORK: "gone"}, False, id="deleted network"),
        pytest.param({MANAGED_BY: FIELD_MANAGER}, False, id="unfinished restore"),
        pytest.param({}, False, id="no labels"),
    ],
)
async def test_network_label_decides_whether_a_pvc_is_protected(cluster, protected, claim_labels, is_protected) -> None:
    add_claim(cluster, protected, "data", claim_labels)
    done = cluster.kubectl("delete", "pvc", "data", "-n", protected, "--dry-run=server")
    assert (done.returncode != 0) is is_protected, done.stderr


async def test_network_protects_no_pvc_in_another_namespace(cluster, protected) -> None:
    other = new_namespace(cluster, deletionProtection=False)
    add_claim(cluster, other, LEDGER)
    succeeds(cluster, "delete", "pvc", LEDGER, "-n", other, "--wait=false")


@pytest.mark.parametrize("field", ["surplusClaims", "unusedClaims"])
@pytest.mark.usefixtures("ledger_claim")
async def test_listed_pvc_needs_no_annotation(cluster, protected, field) -> None:
    """The list is long, because the API server would allow every deletion if the policy exceeded its cost limit."""
    add_claim(cluster, protected, "bank-spare")
    list_in_status(cluster, protected, field, [*(f"bank-data-{n}" for n in range(1, 20_000)), "bank-spare"])
    await until_deletion(cluster, "pvc", "bank-spare", "-n", protected, allowed=True)
    refusal(cluster, "delete", "pvc", LEDGER, "-n", protected, "--dry-run=server")


@pytest.mark.usefixtures("ledger_claim")
async def test_pvcs_stay_protected_until_a_terminating_network_is_gone(cluster, protected) -> None:
    """A GitOps tool can turn the protection on again while the operator stops the nodes."""
    unprotect = {"metadata": {"finalizers": [NETWORK_FINALIZER]}, "spec": {"deletionProtection": False}}
    patch_network(cluster, protected, unprotect)
    succeeds(cluster, "delete", "ccf", "bank", "-n", protected, "--wait=false")
    await until_deletion(cluster, "pvc", LEDGER, "-n", protected, allowed=True)
    patch_network(cluster, protected, {"spec": {"deletionProtection": True}})
    await until_deletion(cluster, "pvc", LEDGER, "-n", protected, allowed=False)
    patch_network(cluster, protected, {"metadata": {"finalizers": None}})
    await until_deletion(cluster, "pvc", LEDGER, "-n", protected, allowed=True)


async def test_terminating_namespace_keeps_the_pvcs_until_the_network_is_unprotected(cluster, tmp_path) -> None:
    namespace = new_namespace(cluster, deletionProtection=False)
    add_claim(cluster, namespace, LEDGER)
    succeeds(cluster, "delete", "namespace", namespace, "--wait=false")
    patch_network(cluster, namespace, {"spec": {"deletionProtection": True}})
    await until_deletion(cluster, "pvc", LEDGER, "-n", namespace, allowed=False)

    async def refused_controller():
        status = json.loads(succeeds(cluster, "get", "namespace", namespace, "-ojson"))["status"]
        return f"PVC {LEDGER} " in json.dumps(status) or None

    with controlled(cluster, tmp_path):
        await until("the namespace controller reports the refusal", refused_controller)
        assert LEDGER in remaining(cluster, namespace)
        patch_network(cluster, namespace, {"spec": {"deletionProtection": False}})
        succeeds(cluster, "wait", "namespace", namespace, "--for=delete", "--timeout=120s")


@pytest.mark.usefixtures("ledger_claim")
async def test_printed_commands_delete_their_pvcs(cluster, protected, tmp_path) -> None:
    context = given.context(given.status(), namespace=protected, name="bank")
    network = names.NetworkRef(namespace=protected, name="bank", uid=context.uid)
    retained = given.claim("retained", reclaim_policy="Retain", volume_name=protected)
    disk = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "hostPath": {"path": str(tmp_path)}}
    disk["storageClassName"] = "unused"  # A PVC that stays would otherwise bind to the volume, and keep it.
    volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": protected}, "spec": disk}
    succeeds(cluster, "create", "-f-", manifest=volume)
    with pytest.raises(NotRenderable) as other_source:
        check_restore_source(network, {"spec": {"dataSource": {}}}, {"metadata": {"name": "restored"}, "spec": {}})
    drill = offers.delete_drill(context).command.partition(" && ")[2]  # This network's status does not advise it.
    commands = {
        ("lost-0", "lost-1"): offers.delete_claims(context, iter(["lost-0", "lost-1"])).command,
        ("damaged",): offers.delete_volume(context, given.claim("damaged", reclaim_policy="Delete")).command,
        ("retained",): offers.delete_volume(context, retained).command,
        ("unbound",): offers.delete_unbound_claims(context, ["unbound"]).command,
        ("restored",): str(other_source.value).partition("Delete it with: ")[2],
        (names.restored_volume("bank", context.uid),): drill,
    }
    with controlled(cluster, tmp_path):
        for claims, command in commands.items():
            for name in claims:
                add_claim(cluster, protected, name)
            paste(cluster, command)
            assert remaining(cluster, protected) == {"ledger", LEDGER}, command
        succeeds(cluster, "wait", "pv", protected, "--for=delete", "--timeout=60s")


async def test_check_tests_only_a_pvc_that_the_policy_must_protect(cluster, protected, monkeypatch) -> None:
    monkeypatch.setenv("PATH", str(cluster.binaries))

    async def results() -> list[str]:
        reads = Cluster(Kubectl(str(cluster.kubeconfig)))
        stored = await reads.get("ccf", protected, "bank")
        return [one.result for one in await check_protection(reads, stored, stored) if one.id == "deletion.pvc"]

    for name in ("a-surplus", "a-unused", "a-annotated"):
        add_claim(cluster, protected, name)
    list_in_status(cluster, protected, "surplusClaims", ["a-surplus"])
    list_in_status(cluster, protected, "unusedClaims", ["a-unused"])
    succeeds(cluster, "annotate", "pvc", "a-annotated", "-n", protected, "ccf.dev/allow-deletion=true")
    await until_deletion(cluster, "pvc", "a-unused", "-n", protected, allowed=True)
    assert await results() == []

    add_claim(cluster, protected, LEDGER)
    assert await results() == ["pass"]
