"""The charts render what Flux and Argo CD need: no drift, no needless restart, and no dangerous prune."""

import json
import shutil

import pytest
import yaml

from hack import install_manifest
from integration.agent_chart import AGENT_CHART, options
from integration.conftest import CHART

POLICY = "ValidatingAdmissionPolicy"


def parse(text: str) -> list[dict]:
    return [one for one in yaml.load_all(text, yaml.CSafeLoader) if one]


def test_crds_and_the_policies_for_networks_and_nodes_are_never_pruned(helm) -> None:
    without_helm = install_manifest.build("example.test/operator:1") + install_manifest.deletion_policies()
    for text in (helm("template", str(CHART)), without_helm):
        kept = [
            one["metadata"]["annotations"]
            for one in parse(text)
            if one["metadata"]["name"].endswith(
                (".ccf.dev", "-protect-networks", "-protect-namespaces", "-patch-guard")
            )
        ]
        assert [one["argocd.argoproj.io/sync-options"] for one in kept] == ["Prune=false,Delete=false"] * 11
        assert [one["kustomize.toolkit.fluxcd.io/prune"] for one in kept] == ["disabled"] * 11


def dropped(wanted, live, path: str = "") -> set[str]:
    if isinstance(wanted, dict) and isinstance(live, dict):
        return {one for key in wanted for one in dropped(wanted[key], live.get(key), f"{path}.{key}")}
    if isinstance(wanted, list) and isinstance(live, list):
        return {one for pair in zip(wanted, live, strict=True) for one in dropped(*pair, f"{path}[]")}
    return set() if wanted == live else {f"{path}={wanted}"}


def test_api_server_drops_no_field_of_the_crds_or_the_policies(helm, control_plane) -> None:
    """Argo CD would report such a field as drift forever."""
    files = ("crd", "deletion-protection", "patch-guard")
    text = helm("template", str(CHART), *(f"--show-only=templates/{name}.yaml" for name in files))
    apply = ("apply", "--server-side", "--force-conflicts", "--dry-run=server", "-f-", "-ojson")
    live = json.loads(control_plane.kubectl(*apply, stdin=text).stdout)["items"]
    assert not dropped(parse(text), live)


@pytest.mark.parametrize(("chart", "values"), [(CHART, ["--set=crd.install=false"]), (AGENT_CHART, options({}))])
def test_commit_in_the_chart_version_changes_no_pod(helm, tmp_path, chart, values) -> None:
    """With `reconcileStrategy: Revision`, Flux adds the commit to the version."""
    copy = shutil.copytree(chart, tmp_path / "chart")
    about = yaml.safe_load((chart / "Chart.yaml").read_text())
    (copy / "Chart.yaml").write_text(json.dumps({**about, "version": f"{about['version']}+0123456789ab.1"}))
    before, after = (
        one["spec"]
        for source in (chart, copy)
        for one in parse(helm("template", str(source), *values))
        if one["kind"] in ("Deployment", "StatefulSet")
    )
    assert before == after
    assert after["template"]["metadata"]["labels"]["helm.sh/chart"] == f"{about['name']}-{about['version']}"


@pytest.mark.parametrize(
    ("flag", "installed"),
    [
        ("--kube-version=1.30.2-eks-1", True),
        ("--kube-version=1.29.9", False),
        ("--api-versions=apps/v1/Deployment", False),
        (f"--api-versions=apps/v1/Deployment,admissionregistration.k8s.io/v1/{POLICY}", True),
        ("--set=watchNamespaces={a}", False),
        ("--set=watchNamespaces={a},deletionProtection.policies=Always", True),
        ("--set=deletionProtection.policies=Never", False),
    ],
)
def test_policies_are_rendered_only_where_they_can_be_installed(helm, flag: str, installed: bool) -> None:
    objects = parse(helm("template", str(CHART), "--set=crd.install=false", flag))
    assert any(one["kind"] == POLICY for one in objects) is installed
    assert has_patch_guard(objects) is installed
    assert relies_on_patch_guard(objects) == [installed]


def has_patch_guard(objects: list[dict]) -> bool:
    kinds = {one["kind"] for one in objects if one["metadata"]["name"].endswith("-patch-guard")}
    return kinds == {POLICY, f"{POLICY}Binding"}


def relies_on_patch_guard(objects: list[dict]) -> list[bool]:
    """Return whether each Deployment's operator skips its own dry runs."""
    pods = (one["spec"]["template"]["spec"] for one in objects if one["kind"] == "Deployment")
    return [{"name": "CCF_OPERATOR_PATCH_GUARD", "value": "true"} in pod["containers"][0]["env"] for pod in pods]


def test_every_shard_relies_on_the_patch_guard(helm) -> None:
    assert relies_on_patch_guard(parse(helm("template", str(CHART), "--set=crd.install=false,shards=2"))) == [True] * 2


def test_operator_without_helm_does_not_rely_on_the_optional_patch_guard() -> None:
    assert relies_on_patch_guard(parse(install_manifest.build("example.test/operator:1"))) == [False]
    assert has_patch_guard(parse(install_manifest.deletion_policies()))


def test_policies_without_helm_protect_the_crd() -> None:
    assert "ccf.dev/allow-deletion" in install_manifest.deletion_policies()


def test_install_yaml_has_no_kind_that_kubernetes_1_29_lacks() -> None:
    assert POLICY not in {one["kind"] for one in parse(install_manifest.build("example.test/operator:1"))}
