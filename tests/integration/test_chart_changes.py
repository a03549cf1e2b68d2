"""Tests routine changes to a release, and names that YAML would not read as strings, with Helm and an API server."""

import json
import re

import pytest
import yaml

from ccf_operator.controller.namespace_rights import RoleBindingFinalizers
from ccf_operator.inputs.kubectl_yaml import load_all
from ccf_operator.kube.gateway import Gateway
from ccf_operator.uninstall import release_role_bindings
from integration.agent_chart import AGENT_CHART, options
from integration.conftest import CHART, REPOSITORY

PLAIN = ("--set=crd.install=false", "--set=deletionProtection.policies=Never")
WITH_CLUSTER = "--api-versions=apps/v1/Deployment"
"""Helm lists kinds only if it has a cluster. Argo CD passes its cluster's kinds with this option."""
BOTH_CHARTS = pytest.mark.parametrize(
    "chart", [(str(CHART), *PLAIN), (str(AGENT_CHART), *options({}))], ids=["operator", "agent"]
)


@pytest.fixture
def deploy(helm, control_plane, namespace):
    target = ("-n", namespace, f"--kubeconfig={control_plane.kubeconfig}")
    return lambda *flags: helm("upgrade", "--install", "ccf-operator", str(CHART), *target, *PLAIN, *flags)


@pytest.fixture
async def operator_gateway(control_plane, deploy, namespace, tmp_path):
    """A gateway with the ServiceAccount of a release that watches the test's namespace and a second one."""
    control_plane.kubectl("create", "namespace", f"{namespace}-b").check_returncode()
    deploy(f"--set=watchNamespaces={{{namespace},{namespace}-b}}")
    config = yaml.safe_load(control_plane.kubeconfig.read_text())
    token = control_plane.kubectl("create", "token", "ccf-operator", "-n", namespace).stdout.strip()
    config["users"][0]["user"] = {"token": token}
    (tmp_path / "kubeconfig").write_text(yaml.safe_dump(config))
    async with await Gateway.connect(str(tmp_path / "kubeconfig")) as gateway:
        yield gateway


def bound_namespaces(control_plane, binding):
    listed = control_plane.kubectl("get", "rolebindings", "-A", f"--field-selector=metadata.name={binding}", "-ojson")
    return {one["metadata"]["namespace"] for one in json.loads(listed.stdout)["items"]}


@pytest.mark.parametrize("kept", [2, 1, 0], ids=["unchanged", "one removed", "all namespaces"])
async def test_namespace_that_is_no_longer_listed_keeps_no_role_binding(
    deploy, control_plane, operator_gateway, namespace, kept
):
    watched = (namespace, f"{namespace}-b")[:kept]
    deploy(f"--set-json=watchNamespaces={json.dumps(watched)}")
    variable = "-ojsonpath={..env[?(@.name=='CCF_OPERATOR_ROLE_BINDING')].value}"
    binding = control_plane.kubectl("get", "deployment/ccf-operator", "-n", namespace, variable).stdout
    assert len(bound_namespaces(control_plane, binding)) == 2

    await RoleBindingFinalizers(operator_gateway, binding, watched).release_unneeded()

    assert bound_namespaces(control_plane, binding) == set(watched)


async def test_role_binding_that_is_pruned_after_the_operator_started_is_released(
    deploy, control_plane, operator_gateway, namespace
):
    binding = f"{namespace}-ccf-operator-networks"
    finalizers = RoleBindingFinalizers(operator_gateway, binding, (namespace,))
    await finalizers.release_unneeded()
    deploy(f"--set=watchNamespaces={{{namespace}}}")
    await finalizers.release_unneeded()
    assert bound_namespaces(control_plane, binding) == {namespace}


async def test_uninstall_guard_also_releases_a_namespace_that_is_no_longer_listed(
    deploy, control_plane, operator_gateway, namespace
):
    binding = f"{namespace}-ccf-operator-networks"
    deploy(f"--set=watchNamespaces={{{namespace}}}")
    await release_role_bindings(operator_gateway, binding)
    assert bound_namespaces(control_plane, binding) == {namespace}


@pytest.mark.parametrize(
    ("installed", "tag"),
    [
        pytest.param("image.tag=0.7.0", "0.8.0", id="tag"),
        pytest.param(f"image.digest=sha256:{'a' * 64}", "0.8.0", id="digest"),
        pytest.param("image.tag=0.7.0", "7", id="numeric tag"),
    ],
)
def test_documented_upgrade_changes_the_image(deploy, control_plane, namespace, installed, tag):
    page = (REPOSITORY / "docs/operate/upgrade-the-operator.md").read_text()
    flags = re.search(r"helm upgrade .* --namespace ccf-operator (.*) --wait", page)[1].replace("$TAG", tag).split()
    deploy(f"--set={installed}")
    deploy(*flags)
    image = control_plane.kubectl("get", "deployment/ccf-operator", "-n", namespace, "-ojsonpath={..image}").stdout
    assert image.endswith(f":{tag}")


@BOTH_CHARTS
@pytest.mark.parametrize("option", ["--set", "--set-json"])  # Values files and --reuse-values also give a float.
def test_tag_that_helm_reads_as_a_number_keeps_its_digits(helm, chart, option):
    assert 'ccf-operator:20270104"' in helm("template", "a", *chart, f"{option}=image.tag=20270104")


@BOTH_CHARTS
@pytest.mark.parametrize("tag", ["1.0", "1.10"])
def test_unquoted_version_that_has_lost_a_digit_is_refused(helm, chart, tag):
    with pytest.raises(AssertionError, match="image/tag"):
        helm("template", "a", *chart, f"--set-json=image.tag={tag}")


@BOTH_CHARTS
@pytest.mark.parametrize("flags", [(), (WITH_CLUSTER,)], ids=["no cluster", "cluster"])
def test_rendered_chart_can_be_upgraded(helm, control_plane, namespace, chart, flags):
    for change in ("image.tag=0.7.0", "image.tag=0.8.0", "priorityClassName=high"):
        text = helm("template", "ccf-operator", *chart, "-n", namespace, f"--set={change}", *flags)
        done = control_plane.kubectl("apply", "--server-side", "-f-", stdin=text)
        assert done.returncode == 0, done.stderr[:300]


@pytest.mark.parametrize(("flags", "pods"), [((), 0), ((WITH_CLUSTER,), 1)], ids=["no cluster", "cluster"])
def test_uninstall_guard_runs_no_pod_if_it_is_rendered_without_a_cluster(helm, flags, pods):
    [job] = filter(None, load_all(helm("template", "a", str(CHART), "-s=templates/uninstall-guard.yaml", *flags)))
    assert job["spec"]["completions"] == pods


def retyped(value, expected):
    """Return the parts of `value` that have another type than the same part of `expected`."""
    if type(value) is not type(expected):
        return [value]
    if isinstance(value, dict):
        return retyped(list(value.values()), list(expected.values()))
    if isinstance(value, list):
        return [found for pair in zip(value, expected, strict=True) for found in retyped(*pair)]
    return []


@BOTH_CHARTS
@pytest.mark.parametrize("name", ["2024", "no", "1e3", "null"])
def test_name_that_looks_like_another_type_stays_a_string(helm, chart, name):
    def render(name):
        values = dict.fromkeys(("nameOverride", "fullnameOverride", "serviceAccount.name", "priorityClassName"), name)
        values |= {"imagePullSecrets": [name], "metrics.serviceMonitor.enabled": True}
        values |= {"metrics.prometheusRule.enabled": True}
        if chart[0] == str(CHART):
            values |= {"watchNamespaces": [name], "operatorMembers": [{"namespace": name, "secret": name}]}
            values |= {"replicas": 2, "deletionProtection.policies": "Always", "metrics.podMonitor.enabled": True}
            values |= {"networkPolicies.operator.enabled": True, "metrics.dashboard.enabled": True}
        else:
            values |= dict.fromkeys(("member.existingSecret", "state.storageClassName"), name)
        flags = (f"--set-json={path}={json.dumps(value)}" for path, value in values.items())
        return load_all(helm("template", name, chart[0], "-n", name, *options_of(chart), *flags))

    assert retyped(render(name), render("team")) == []


def options_of(chart):
    return [flag for flag in chart[1:] if "deletionProtection" not in flag]


@pytest.mark.parametrize("values", ["--set=watchNamespaces={20270104}", "--set-json=watchNamespaces=[20270104]"])
def test_watched_namespace_that_helm_reads_as_a_number_keeps_its_digits(helm, values):
    member = '--set-json=operatorMembers=[{"namespace": 20270104, "secret": "a"}]'
    text = helm("template", "a", str(CHART), *PLAIN, values, member, "--set=networkPolicies.operator.enabled=true")
    assert set(re.findall(r".2\.?0270104.", text)) == {'"20270104"'}


def test_installed_release_has_an_uninstall_guard_that_runs(deploy, helm, control_plane, namespace):
    deploy()
    hooks = helm("get", "hooks", "ccf-operator", "-n", namespace, f"--kubeconfig={control_plane.kubeconfig}")
    [job] = filter(None, load_all(hooks))
    assert (job["metadata"]["annotations"]["helm.sh/hook"], job["spec"]["completions"]) == ("pre-delete", 1)
