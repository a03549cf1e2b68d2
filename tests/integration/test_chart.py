"""Tests what the operator's chart renders, and what its RBAC permissions allow and deny."""

import asyncio
import json
import os
import shutil
import subprocess
import sys
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
import yaml

from ccf_operator.kube.errors import Forbidden
from ccf_operator.kube.gateway import Gateway, Outcome
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.uninstall import remaining
from hack import crds
from integration.conftest import CHART, OPERATOR_NAMESPACE, REPOSITORY, Helm
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from support.docs.pages import blocks

Create = Callable[..., dict[str, Any]]


def _render(helm: Helm, *arguments: str) -> list[dict[str, Any]]:
    text = helm("template", "ccf-operator", str(CHART), "--namespace", OPERATOR_NAMESPACE, *arguments)
    return [document for document in yaml.load_all(text, yaml.CSafeLoader) if document]


def _one(documents: list[dict[str, Any]], kind: str) -> dict[str, Any]:
    (found,) = (document for document in documents if document["kind"] == kind)
    return found


@pytest.mark.quick
def test_chart_passes_helm_lint(helm: Helm) -> None:
    assert "0 chart(s) failed" in helm("lint", "--strict", str(CHART))


@pytest.mark.quick
def test_chart_crds_match_the_models_and_have_the_keep_policy(helm: Helm) -> None:
    rendered = [document for document in _render(helm) if document["kind"] == "CustomResourceDefinition"]
    assert all(one["metadata"]["annotations"]["helm.sh/resource-policy"] == "keep" for one in rendered)
    made = list(map(yaml.safe_load, crds.files().values()))
    assert {one["metadata"]["name"]: one["spec"] for one in rendered} == {
        one["metadata"]["name"]: one["spec"] for one in made
    }
    without = _render(helm, "--set", "crd.install=false")
    assert all(document["kind"] != "CustomResourceDefinition" for document in without)


@pytest.mark.quick
def test_pods_pass_the_restricted_standard(helm: Helm, control_plane: ControlPlane) -> None:
    """The real API server admits the pods in a namespace that enforces `restricted`."""
    labels_of_namespace = {"pod-security.kubernetes.io/enforce": "restricted"}
    namespace = {
        "apiVersion": "v1",
        "kind": "Namespace",
        "metadata": {"name": "restricted", "labels": labels_of_namespace},
    }
    assert control_plane.kubectl("create", "-f", "-", stdin=json.dumps(namespace)).returncode == 0
    documents = _render(helm)
    for kind in ("Deployment", "Job"):
        template = _one(documents, kind)["spec"]["template"]
        pod = {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {**template["metadata"], "name": kind.lower(), "namespace": "restricted"},
            "spec": template["spec"],
        }
        done = control_plane.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(pod))
        assert done.returncode == 0, done.stderr


def test_the_uninstall_hook_follows_the_settings_of_the_operator(helm: Helm) -> None:
    values = "priorityClassName=high,resources.limits.cpu=1,podLabels.team=a,nodeSelector.pool=b,imagePullSecrets={c}"
    documents = _render(helm, "--set", values)
    hook, operator = (_one(documents, kind)["spec"]["template"] for kind in ("Job", "Deployment"))
    for field in ("priorityClassName", "nodeSelector", "imagePullSecrets", "securityContext"):
        assert hook["spec"][field] == operator["spec"][field]
    assert hook["metadata"]["labels"]["team"] == "a"
    assert hook["spec"]["containers"][0]["resources"] == operator["spec"]["containers"][0]["resources"]
    own = _one(_render(helm, "--set", "uninstallGuard.resources.limits.cpu=1"), "Job")["spec"]["template"]
    assert own["spec"]["containers"][0]["resources"] == {"limits": {"cpu": 1}}


def test_the_deployment_runs_one_operator_and_cannot_write_its_file_system(helm: Helm) -> None:
    deployment = _one(_render(helm), "Deployment")["spec"]
    (container,) = deployment["template"]["spec"]["containers"]
    assert deployment["replicas"] == 1
    assert deployment["strategy"]["rollingUpdate"]["maxSurge"] == 0
    assert container["securityContext"]["readOnlyRootFilesystem"] is True
    assert "CCF_OPERATOR_LEASE" not in {variable["name"] for variable in container["env"]}


def test_operator_gets_its_pod_labels_only_if_network_policies_are_enabled(helm: Helm) -> None:
    def rendered(*arguments: str) -> tuple[dict[str, Any], str | None, list[str]]:
        documents = _render(helm, *arguments)
        template = _one(documents, "Deployment")["spec"]["template"]
        variables = {one["name"]: one.get("value") for one in template["spec"]["containers"][0]["env"]}
        rules = [rule for one in documents if one["kind"] == "ClusterRole" for rule in one["rules"]]
        [verbs] = [rule["verbs"] for rule in rules if rule["resources"] == ["networkpolicies"]]
        return template["metadata"]["labels"], variables.get("CCF_OPERATOR_POD_LABELS"), verbs

    pod_labels, selector, verbs = rendered()
    assert selector is not None
    assert dict(pair.split("=") for pair in selector.split(",")).items() <= pod_labels.items()
    assert "delete" not in verbs
    assert rendered("--set", "networkPolicies=null") == (pod_labels, selector, verbs), (
        "as `helm upgrade --reuse-values` does"
    )
    assert rendered("--set", "networkPolicies.enabled=false")[1:] == (None, ["get", "list", "watch", "delete"])


def _switches(values: dict[str, Any], prefix: str = "") -> list[str]:
    """`--set` arguments that enable every optional feature."""
    nested = (_switches(value, f"{prefix}{key}.") for key, value in values.items() if isinstance(value, dict))
    own = [f"{prefix}{key}=true" for key, value in values.items() if value is False]
    return own + [switch for found in nested for switch in found]


@pytest.mark.quick
@pytest.mark.parametrize("release", sorted((REPOSITORY / "tests/fixtures/releases").glob("*/")), ids=lambda it: it.name)
def test_the_values_of_each_release_render_like_the_defaults(helm: Helm, tmp_path: Path, release: Path) -> None:
    """`helm upgrade --reuse-values` uses the previous chart's values.yaml in place of this chart's."""
    chart = shutil.copytree(CHART, tmp_path / "chart")
    shutil.copy(release / "values.yaml", chart / "values.yaml")
    features = _switches(yaml.safe_load((CHART / "values.yaml").read_text()))
    assert "metrics.podMonitor.enabled=true" in features
    for switches in ([], [*features, "replicas=2", "shards=2"], ["replicas=0"]):
        arguments = ("template", "ccf-operator", "--set", ",".join(["crd.install=false", *switches]))
        assert helm(*arguments, str(chart)) == helm(*arguments, str(CHART))


@pytest.mark.quick
def test_the_chart_installs_upgrades_and_leaves_the_crd_behind(
    helm: Helm, control_plane: ControlPlane, namespace: str
) -> None:
    release = ["ccf-operator", "--namespace", namespace, "--kubeconfig", str(control_plane.kubeconfig)]
    # Helm did not create the CRD that the tests share.
    helm("install", *release[:1], str(CHART), *release[1:], "--take-ownership", "--force-conflicts", "--wait=hookOnly")
    helm("upgrade", *release[:1], str(CHART), *release[1:], "--set", "logLevel=debug", "--wait=hookOnly")
    shown = control_plane.kubectl("get", "--namespace", namespace, "deployment/ccf-operator", "-o", "json").stdout
    (container,) = json.loads(shown)["spec"]["template"]["spec"]["containers"]
    assert {"name": "CCF_OPERATOR_LOG_LEVEL", "value": "debug"} in container["env"]
    own = {one["name"]: one["valueFrom"]["fieldRef"]["fieldPath"] for one in container["env"] if "valueFrom" in one}
    assert own == {
        "POD_NAME": "metadata.name",
        "POD_NAMESPACE": "metadata.namespace",
        "POD_IP": "status.podIP",
        "NODE_NAME": "spec.nodeName",
    }
    helm("uninstall", *release, "--no-hooks", "--wait=hookOnly")
    kept = control_plane.kubectl(
        "delete", "validatingadmissionpolicy,validatingadmissionpolicybinding", "--all", "-oname"
    )
    assert [name.rpartition("-")[2] for name in kept.stdout.split()] == ["guard", "namespaces", "networks"] * 2
    assert control_plane.kubectl("get", "crd", "ccfnetworks.ccf.dev").returncode == 0
    assert control_plane.kubectl("get", "--namespace", namespace, "deployment/ccf-operator").returncode != 0


@pytest.fixture
def granted_namespace(helm: Helm, control_plane: ControlPlane, namespace: str) -> str:
    """Grant the chart's RBAC permissions in only the test's namespace, and return that namespace."""
    _grant(control_plane, _render(helm, "--set", f"watchNamespaces={{{namespace}}},crd.install=false"))
    return namespace


def _grant(control_plane: ControlPlane, documents: list[dict[str, Any]]) -> None:
    kinds = ("Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding")
    rights = [document for document in documents if document["kind"] in kinds]
    done = control_plane.kubectl("apply", "-f", "-", stdin=yaml.safe_dump_all(rights))
    assert done.returncode == 0, done.stderr


@pytest_asyncio.fixture
async def operator_gateway(control_plane: ControlPlane) -> AsyncIterator[Gateway]:
    """A gateway that uses the operator's ServiceAccount."""
    async with await Gateway.connect(str(control_plane.operator_kubeconfig)) as connected:
        yield connected


@pytest.mark.quick
async def test_chart_permissions_allow_the_api_calls_of_the_operator(
    operator_gateway: Gateway, granted_namespace: str, create_network: Create
) -> None:
    gateway, namespace = operator_gateway, granted_namespace
    network = create_network(minimal())
    uid = network["metadata"]["uid"]
    ref = NetworkRef("bank", namespace, uid)

    def manifest(api_version: str, kind: str, name: str, spec: dict[str, Any]) -> dict[str, Any]:
        metadata = {
            "name": name,
            "namespace": namespace,
            "labels": labels.network_labels(ref),
            "ownerReferences": [labels.owner_reference(ref)],
        }
        return {"apiVersion": api_version, "kind": kind, "metadata": metadata, **spec}

    assert [n["metadata"]["name"] for n in await gateway.list_networks(namespace)] == ["bank"]
    await gateway.add_network_finalizer(namespace, "bank", uid)
    read = await gateway.get_network(namespace, "bank")
    assert read is not None
    await gateway.replace_status(namespace, "bank", read["metadata"]["resourceVersion"], {"phase": "Creating"})

    pod = manifest("v1", "Pod", "bank-0", {"spec": {"containers": [{"name": "ccf", "image": "none"}]}})
    pod["metadata"]["finalizers"] = [labels.POD_FINALIZER]
    claim_spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = manifest("v1", "PersistentVolumeClaim", "bank-ledger-0", {"spec": claim_spec})
    for created in (pod, claim, manifest("v1", "ConfigMap", "bank-0", {"data": {"config.json": "{}"}})):
        assert await gateway.create(created) == "created"
        assert await gateway.create(created) == "exists"
    applied = (
        manifest("v1", "Service", "bank", {"spec": {"ports": [{"port": 443}], "selector": {"a": "b"}}}),
        manifest("v1", "ConfigMap", "bank-service-identity", {"data": {"bundle.pem": "x"}}),
        manifest("policy/v1", "PodDisruptionBudget", "bank-trusted", {"spec": {"minAvailable": 2}}),
        manifest("networking.k8s.io/v1", "NetworkPolicy", "bank-access", {"spec": {"podSelector": {}}}),
    )
    for wanted in applied:
        await gateway.apply(wanted, ref)
        await gateway.apply(wanted, ref)

    (listed,) = await gateway.list_pods(namespace, "bank")
    pod_uid = listed["metadata"]["uid"]
    await gateway.patch_pod(namespace, "bank-0", pod_uid, {labels.TRAFFIC: "yes"})
    await gateway.delete_pod(namespace, "bank-0", pod_uid, grace_seconds=0)
    assert await gateway.remove_pod_finalizer(namespace, "bank-0", pod_uid) is Outcome.DONE
    (volume,) = await gateway.list_claims(namespace, "bank")
    await gateway.annotate_claim(namespace, "bank-ledger-0", volume["metadata"]["uid"], None, {"a": "b"})
    assert len(await gateway.list_config_maps(namespace, "bank")) == 2
    await gateway.delete("ConfigMap", namespace, "bank-0", uid=None)
    assert await gateway.get_pv("none") is None
    assert await gateway.get_machines(["none"]) == {}
    assert await gateway.list_decisions(namespace, "bank") == []
    assert await gateway.list_events_about(namespace, pod_uid) == []
    assert await gateway.answer_decision(namespace, "none", "none", {"state": "Refused"}) is Outcome.GONE
    assert await gateway.publish_event(network, reason="Created", note="Seen.") == "created"
    await gateway.remove_network_finalizer(namespace, "bank", uid)


@pytest.mark.parametrize(
    ("verb", "resource"),
    [
        ("delete", "persistentvolumeclaims"),
        ("deletecollection", "pods"),
        ("get", "secrets"),
        ("list", "secrets"),
        ("create", "pods --subresource=exec"),
        ("delete", "ccfnetworks.ccf.dev"),
        ("create", "ccfnetworks.ccf.dev"),
        ("patch", "ccfnetworks.ccf.dev --subresource=status"),
        ("create", "events"),
        ("patch", "events.events.k8s.io"),
        ("create", "ccfrecoverydecisions.ccf.dev"),
        ("patch", "ccfrecoverydecisions.ccf.dev"),
        ("delete", "ccfrecoverydecisions.ccf.dev"),
        ("update", "nodes"),
        ("delete", "persistentvolumes"),
        ("create", "serviceaccounts --subresource=token"),
        ("create", "roles.rbac.authorization.k8s.io"),
        ("patch", "rolebindings.rbac.authorization.k8s.io"),
        ("delete", "namespaces"),
        ("delete", "networkpolicies.networking.k8s.io"),
    ],
)
def test_operator_has_no_unnecessary_permissions(
    control_plane: ControlPlane, granted_namespace: str, verb: str, resource: str
) -> None:
    done = control_plane.kubectl(
        "auth",
        "can-i",
        verb,
        *resource.split(),
        "--namespace",
        granted_namespace,
        f"--as={control_plane.operator_user}",
    )
    assert done.stdout.strip() == "no"


@pytest.mark.quick
async def test_operator_can_read_only_the_secrets_of_operator_members(
    operator_gateway: Gateway, granted_namespace: str, control_plane: ControlPlane, helm: Helm
) -> None:
    for name in ("bank-operator", "other"):
        done = control_plane.kubectl(
            "create", "secret", "generic", name, "--from-literal=a=b", "--namespace", granted_namespace
        )
        assert done.returncode == 0, done.stderr
    with pytest.raises(Forbidden):
        await operator_gateway.get_secret(granted_namespace, "bank-operator")

    members = json.dumps([{"namespace": granted_namespace, "secret": "bank-operator"}])
    namespaces = f"watchNamespaces={{{granted_namespace}}}"
    _grant(control_plane, _render(helm, "--set", namespaces, "--set-json", f"operatorMembers={members}"))

    assert await operator_gateway.get_secret(granted_namespace, "bank-operator") is not None
    with pytest.raises(Forbidden):
        await operator_gateway.get_secret(granted_namespace, "other")
    for verb in ("list", "watch", "create", "update", "patch", "delete"):
        asked = ("auth", "can-i", verb, "secrets", "--namespace", granted_namespace)
        said = control_plane.kubectl(*asked, f"--as={control_plane.operator_user}")
        assert said.stdout.strip() == "no", verb


def test_operator_member_without_a_secret_name_is_refused(binaries: Path, tmp_path: Path) -> None:
    done = subprocess.run(
        [str(binaries / "helm"), "template", "x", str(CHART), "--set-json", 'operatorMembers=[{"namespace": "a"}]'],
        text=True,
        capture_output=True,
        check=False,
        env={"PATH": os.environ["PATH"], "HOME": str(tmp_path)},
    )
    assert done.returncode != 0
    assert "secret" in done.stderr


@pytest.mark.quick
async def test_permissions_apply_only_in_the_watched_namespaces(
    operator_gateway: Gateway, granted_namespace: str, control_plane: ControlPlane
) -> None:
    assert await operator_gateway.list_pods(granted_namespace, "bank") == []
    other = f"{granted_namespace}-other"
    assert control_plane.kubectl("create", "namespace", other).returncode == 0
    with pytest.raises(Forbidden):
        await operator_gateway.list_pods(other, "bank")
    with pytest.raises(Forbidden):
        await operator_gateway.list_networks()


async def test_uninstall_guard_finds_networks_with_the_operator_permissions(
    operator_gateway: Gateway, granted_namespace: str, control_plane: ControlPlane, create_network: Create
) -> None:
    assert await remaining(operator_gateway, [granted_namespace]) == []
    create_network(minimal())
    assert await remaining(operator_gateway, [granted_namespace]) == [f"{granted_namespace}/bank"]
    guard = await asyncio.create_subprocess_exec(
        sys.executable,
        "-m",
        "ccf_operator.uninstall",
        stderr=asyncio.subprocess.PIPE,
        env={
            "KUBECONFIG": str(control_plane.operator_kubeconfig),
            "CCF_OPERATOR_WATCH_NAMESPACES": granted_namespace,
            "PYTHONPATH": str(REPOSITORY / "operator"),
        },
    )
    _, said = await guard.communicate()
    assert guard.returncode == 1
    assert f"{granted_namespace}/bank" in said.decode()


def test_pod_monitor_and_alert_rules_are_rendered_only_if_enabled(helm: Helm) -> None:
    assert not {"PodMonitor", "ServiceMonitor", "Service", "PrometheusRule"} & {
        document["kind"] for document in _render(helm)
    }
    wanted = ("metrics.podMonitor.enabled=true", "metrics.prometheusRule.enabled=true", "metrics.labels.release=main")
    rendered = _render(helm, "--set", ",".join(wanted))
    monitor, rule = _one(rendered, "PodMonitor"), _one(rendered, "PrometheusRule")
    assert {one["metadata"]["labels"]["release"] for one in (monitor, rule)} == {"main"}
    assert rule["spec"] == yaml.safe_load((CHART / "alerts.yaml").read_text())
    pod = _one(rendered, "Deployment")["spec"]["template"]
    assert monitor["spec"]["selector"]["matchLabels"].items() <= pod["metadata"]["labels"].items()
    [endpoint] = monitor["spec"]["podMetricsEndpoints"]
    assert endpoint["port"] in {port["name"] for port in pod["spec"]["containers"][0]["ports"]}


def test_a_service_monitor_finds_the_operators_pods_through_a_service(helm: Helm) -> None:
    rendered = _render(helm, "--set", "metrics.serviceMonitor.enabled=true,metrics.labels.release=main")
    monitor, service = _one(rendered, "ServiceMonitor"), _one(rendered, "Service")
    pod = _one(rendered, "Deployment")["spec"]["template"]
    assert monitor["metadata"]["labels"]["release"] == "main"
    assert monitor["spec"]["selector"]["matchLabels"].items() <= service["metadata"]["labels"].items()
    assert service["spec"]["selector"].items() <= pod["metadata"]["labels"].items()
    [endpoint], [port] = monitor["spec"]["endpoints"], service["spec"]["ports"]
    assert (endpoint["port"], endpoint["honorLabels"]) == (port["name"], True)
    assert port["targetPort"] in {one["name"] for one in pod["spec"]["containers"][0]["ports"]}


def test_documented_monitoring_values_render_the_monitor_dashboard_and_alerts(helm: Helm, tmp_path: Path) -> None:
    [values] = [block.text for block in blocks("get-started/create-a-network.md") if "podMonitor" in block.text]
    (tmp_path / "values.yaml").write_text(values)
    rendered = _render(helm, "--values", str(tmp_path / "values.yaml"))
    assert _one(rendered, "PodMonitor")["metadata"]["labels"]["release"] == "prometheus"
    assert [one for one in rendered if "grafana_dashboard" in one["metadata"].get("labels", {})]
    assert all(link.startswith("https://") for link in _runbook_links(rendered).values())


def _runbook_links(rendered: list[dict[str, Any]]) -> dict[str, str]:
    rules = [rule for group in _one(rendered, "PrometheusRule")["spec"]["groups"] for rule in group["rules"]]
    return {rule["alert"]: rule["annotations"]["runbook_url"] for rule in rules}


@pytest.mark.parametrize(
    ("values", "expected"),
    [
        ([], "docs/runbooks/{page}"),
        (["runbookBaseUrl=https://git.example/runbooks"], "https://git.example/runbooks/{page}"),
        (["runbookBaseUrl=https://git.example/runbooks/"], "https://git.example/runbooks/{page}"),
        (["runbookUrl=https://wiki.example/ccf"], "https://wiki.example/ccf#{anchor}"),
        (["runbookUrl=https://wiki.example/ccf", "runbookBaseUrl=https://git.example"], "https://git.example/{page}"),
    ],
)
def test_alerts_link_to_the_configured_runbooks(helm: Helm, values: list[str], expected: str) -> None:
    settings = ",".join(f"metrics.prometheusRule.{value}" for value in ["enabled=true", *values])
    rules = [rule for group in yaml.safe_load((CHART / "alerts.yaml").read_text())["groups"] for rule in group["rules"]]
    assert _runbook_links(_render(helm, "--set", settings)) == {
        rule["alert"]: expected.format(page=Path(rule["annotations"]["runbook_url"]).name, anchor=rule["alert"].lower())
        for rule in rules
    }


def test_enabled_dashboard_is_rendered_with_the_grafana_label(helm: Helm) -> None:
    rendered = _render(helm, "--set", "metrics.dashboard.enabled=true")
    [found] = [one for one in rendered if one["metadata"].get("labels", {}).get("grafana_dashboard") == "1"]
    assert json.loads(found["data"]["ccf-networks.json"]) == json.loads((CHART / "dashboard.json").read_text())


@pytest.mark.parametrize("shards", [1, 2])
def test_each_shard_has_its_own_deployment_and_lease(helm: Helm, shards: int) -> None:
    rendered = _render(helm, "--set", f"replicas=2,shards={shards}")
    deployments = [document["spec"] for document in rendered if document["kind"] == "Deployment"]
    containers = [one["template"]["spec"]["containers"][0] for one in deployments]
    variables = [{variable["name"]: variable.get("value") for variable in one["env"]} for one in containers]
    leases = [one["CCF_OPERATOR_LEASE"] for one in variables]
    [renewed] = [rule for rule in _one(rendered, "Role")["rules"] if "update" in rule["verbs"]]
    assert renewed["resourceNames"] == leases
    assert len(set(leases)) == shards
    assert len({one.get("CCF_OPERATOR_SHARD") for one in variables}) == shards
    assert [one["replicas"] for one in deployments] == [2] * shards


def test_replicas_prefer_separate_hosts_and_tolerate_a_failed_host_only_briefly(helm: Helm) -> None:
    rendered = _render(helm, "--set", "replicas=2,shards=2,priorityClassName=high,tolerations[0].key=ours")
    deployments = [one["spec"] for one in rendered if one["kind"] == "Deployment"]
    budgets = [one["spec"] for one in rendered if one["kind"] == "PodDisruptionBudget"]
    assert budgets == [{"maxUnavailable": 1, "selector": one["selector"]} for one in deployments]
    for deployment in deployments:
        pod, own = deployment["template"]["spec"], deployment["selector"]
        apart = {"weight": 100, "podAffinityTerm": {"topologyKey": "kubernetes.io/hostname", "labelSelector": own}}
        assert pod["affinity"] == {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [apart]}}
        assert pod["topologySpreadConstraints"] == [
            {"topologyKey": key, "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": own}
            for key in ("kubernetes.io/hostname", "topology.kubernetes.io/zone")
        ]
        assert {one["key"]: one.get("tolerationSeconds") for one in pod["tolerations"]} == {
            "ours": None,
            "node.kubernetes.io/not-ready": 10,
            "node.kubernetes.io/unreachable": 10,
        }
        assert pod["priorityClassName"] == "high"


@pytest.mark.parametrize("kind", ["podAffinity", "podAntiAffinity"])
def test_an_affinity_in_the_values_is_kept(helm: Helm, kind: str) -> None:
    given = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "rack"}]}
    rendered = _render(helm, "--set", "replicas=2", "--set-json", f"affinity={json.dumps({kind: given})}")
    affinity = _one(rendered, "Deployment")["spec"]["template"]["spec"]["affinity"]
    assert affinity[kind] == given
    assert affinity.keys() == {kind, "podAntiAffinity"}


def test_traces_endpoint_value_sets_the_otlp_variable(helm: Helm) -> None:
    rendered = _render(helm, "--set", "tracesEndpoint=http://collector:4318")
    [container] = _one(rendered, "Deployment")["spec"]["template"]["spec"]["containers"]
    assert {"name": "OTEL_EXPORTER_OTLP_ENDPOINT", "value": "http://collector:4318"} in container["env"]
