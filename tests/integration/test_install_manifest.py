"""install.yaml matches the chart, a real API server accepts it, and the demo leaves such an installation alone."""

import io
import json

import pytest
from rich.console import Console

from e2e.demo import existing_cluster, manifests
from e2e.demo.agent_pods import AgentPods
from e2e.demo.consent import select_target
from e2e.demo.screen import Screen
from e2e.harness.environment import NotReady, existing_setting
from e2e.harness.recommended_setup import operator_member_objects, recommended_network
from hack import install_manifest
from integration.conftest import OPERATOR_USER
from integration.control_plane import running


@pytest.mark.quick
def test_the_committed_objects_match_the_chart(binaries) -> None:
    rendered = install_manifest.render(binaries / "helm")
    assert install_manifest.RENDERED.read_text() == rendered, "run: make install-manifest"


def test_manifest_installs_on_an_empty_cluster_and_the_demo_does_not_remove_it(binaries, tmp_path, monkeypatch) -> None:
    with running(binaries, tmp_path, OPERATOR_USER) as cluster:
        monkeypatch.setenv("KUBECONFIG", str(cluster.kubeconfig))
        monkeypatch.setenv("PATH", str(binaries))
        target = select_target({}, "ccf-demo")
        kubectl, screen = target.kubectl.within("ccf-operator"), Screen(Console(file=io.StringIO()))
        manifest = install_manifest.build("example.test/operator:1")
        installed = kubectl.run("apply", "--server-side", "-f", "-", "-o", "name", stdin=manifest).split()
        account = "--as=system:serviceaccount:ccf-operator:ccf-operator"
        assert cluster.kubectl("auth", "can-i", "create", "pods", "-A", account).returncode == 0
        assert cluster.kubectl("auth", "can-i", "get", "secrets", "-A", account).returncode != 0

        variables = {"CONFIRM_CONTEXT": target.context, "CCF_IMAGE": "ccf:1", "STORAGE_CLASS": "disk"}
        storage = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "example.test/disk"}
        kubectl.run("create", "-f", "-", stdin=json.dumps({**storage, "metadata": {"name": "disk"}}))
        with pytest.raises(NotReady, match="not ready"):
            existing_cluster.install(target, variables, screen, print)
        kubectl.run("create", "namespace", "ccf-demo")
        with pytest.raises(NotReady, match=existing_cluster.LABEL):
            existing_cluster.install(target, variables, screen, print)

        # The operator also needs a CRD that the demo created.
        kubectl.run("label", "crd", "ccfbackups.ccf.dev", f"{existing_cluster.LABEL}={existing_cluster.OWNER}")
        existing_cluster.remove(target, variables, screen)
        remaining = json.loads(kubectl.run("get", *installed, "namespace/ccf-demo", "-o", "json"))["items"]
        assert [one["metadata"].get("deletionTimestamp") for one in remaining] == [None] * (len(installed) + 1)

        # The API server accepts the demo's agents, and each of their objects has the demo's label.
        network = recommended_network(existing_setting(target.kubectl, "ccf:1"))
        agents = AgentPods(network, manifests.find_helm(), "example.test/operator:1", "disk")
        certificate = network.consortium.members[0].certificate_pem
        with pytest.raises(NotReady, match="Virtual"):
            agents.objects(certificate, {"virtual": {"hostData": []}})
        objects = agents.objects(certificate, {"virtual": {"hostData": ["1" * 64]}})
        manifests.create(target.kubectl, objects)
        kinds = "statefulsets,pvc,configmaps,services,serviceaccounts,secrets"  # the kinds that the prompt lists
        assert len(target.kubectl.run("get", kinds, existing_cluster.OWNED, "-o", "name").split()) == len(objects) == 18

        # An operator that was already installed can read the demo's operator member, and no other Secret.
        manifests.create(target.kubectl, operator_member_objects(network, ("ccf-operator", "ccf-operator")))
        for secret, code in (("bank-operator", 0), ("alice-agent", 1)):
            answer = cluster.kubectl("auth", "can-i", "get", f"secret/{secret}", "-n", "ccf-demo", account)
            assert answer.returncode == code
        target.kubectl.run("create", "--dry-run=server", "-f", "-", stdin=json.dumps(network.manifest()))

        # The demo refuses the CRD of a release without `allowUnenforced`.
        kubectl.run("label", "namespace", "ccf-demo", f"{manifests.LABEL}={manifests.OWNER}")
        kubectl.run("delete", "deployment", "ccf-operator")
        spec = "/spec/versions/0/schema/openAPIV3Schema/properties/spec"
        patch = json.dumps([{"op": "remove", "path": f"{spec}/properties/networkPolicy/properties/allowUnenforced"}])
        kubectl.run("patch", "crd", existing_cluster.NETWORKS, "--type=json", "--patch", patch)
        with pytest.raises(NotReady, match=existing_cluster.NETWORKS):
            existing_cluster.install(target, variables, screen, print)
