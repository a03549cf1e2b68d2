"""Tests what the member agent's chart renders, with the real Helm and the real API server."""

import json
import shutil

import pytest
import yaml

from ccf_operator.attestation.policy import parse_policy
from integration.agent_chart import ACT, AGENT_CHART, REQUIRED, VIRTUAL, options, pod_template, render
from support.attestation import generated_uvm
from support.releases.released import FIXTURES
from support.releases.released_checkouts import unpack

EXCLUDED = "velero.io/exclude-from-backup"
MONITORING = {"metrics.serviceMonitor.enabled": True, "metrics.prometheusRule.enabled": True}
HSM_TOOLS = {
    "extraInitContainers": [{"name": "tools", "image": "registry.example/hsm"}],
    "extraVolumes": [{"name": "hsm", "emptyDir": {}}],
    "extraVolumeMounts": [{"name": "hsm", "mountPath": "/hsm"}],
    "extraEnv": [{"name": "PKCS11_MODULE_PATH", "value": "/hsm/module.so"}],
}


@pytest.fixture(scope="module")
def default(helm):
    return render(helm, {})


def mounted_entries(objects):
    volumes = pod_template(objects)["spec"]["volumes"]
    return [item["key"] for volume in volumes if "secret" in volume for item in volume["secret"]["items"]]


@pytest.mark.quick
def test_the_chart_passes_helm_lint(helm):
    assert "0 chart(s) failed" in helm("lint", "--strict", str(AGENT_CHART), *options(ACT | MONITORING | HSM_TOOLS))


@pytest.mark.quick
@pytest.mark.parametrize("values", sorted(FIXTURES.glob("*/agent/values.yaml")), ids=lambda path: path.parts[-3])
def test_the_values_of_each_release_render_like_the_defaults(helm, tmp_path, values):
    """`helm upgrade --reuse-values` uses the previous chart's values.yaml in place of this chart's."""
    chart = shutil.copytree(AGENT_CHART, tmp_path / "chart")
    shutil.copy(values, chart)
    arguments = ("template", "bank", *options(ACT), "--set=policy.pollInterval=5s")  # Its default has changed.
    assert helm(*arguments, str(chart)) == helm(*arguments, str(AGENT_CHART))


@pytest.mark.quick
def test_the_default_is_one_observing_pod_without_keys_or_permissions(default):
    pod = pod_template(default)["spec"]
    assert default.keys() == {"StatefulSet", "PersistentVolumeClaim", "ConfigMap", "Service", "ServiceAccount"}
    assert default["StatefulSet"]["spec"]["replicas"] == 1
    assert "volumeClaimTemplates" not in default["StatefulSet"]["spec"]
    assert yaml.safe_load(default["ConfigMap"]["data"]["policy.yaml"])["mode"] == "Observe"
    assert pod["automountServiceAccountToken"] is False
    assert pod["containers"][0]["securityContext"]["readOnlyRootFilesystem"] is True
    assert "env" not in pod["containers"][0]
    assert mounted_entries(default) == []


@pytest.mark.parametrize(
    ("values", "entries"),
    [
        ({"policy.mode": "Observe"}, ["cert.pem"]),
        ({"member.secretKeys.signingKey": "tls.key"}, ["cert.pem", "tls.key", "enc-key.pem"]),
        ({"member.signCommand": "sign"}, ["cert.pem", "enc-key.pem"]),
        ({"member.decryptCommand": "decrypt"}, ["cert.pem", "key.pem"]),
        ({"member.hasShare": False}, ["cert.pem", "key.pem"]),
    ],
)
def test_the_pod_mounts_only_the_keys_that_it_uses(helm, values, entries):
    assert mounted_entries(render(helm, ACT | values)) == entries


def test_the_member_settings_reach_the_pod(helm):
    member = {"signCommand": "sign", "commandTimeoutSeconds": 90, "tmpSize": "64Mi", "previousId": "ab" * 32}
    pod = pod_template(render(helm, ACT | {f"member.{key}": value for key, value in member.items()}))["spec"]
    assert {"--command-timeout=90", f"--previous-member={'ab' * 32}"} <= set(pod["containers"][0]["args"])
    assert {"name": "tmp", "emptyDir": {"medium": "Memory", "sizeLimit": "64Mi"}} in pod["volumes"]


def test_a_policy_can_name_utility_vms_instead_of_measurements(helm):
    values = yaml.safe_load(generated_uvm.policy()) | {"hostData": ["a" * 64]}
    rendered = render(helm, {"policy.attestation": values})["ConfigMap"]["data"]["policy.yaml"]
    [vm] = parse_policy(rendered.encode(), "policy.yaml").utility_vms
    assert (vm.issuer, vm.version) == (generated_uvm.did(), 101)


def test_kubernetes_does_not_expand_a_command(helm):
    objects = render(helm, ACT | {"member.signCommand": """sh -c 'sign "$(cat /pin)" # $$'"""})
    assert (
        """--sign-command=sh -c 'sign "$$(cat /pin)" # $$$$'"""
        in pod_template(objects)["spec"]["containers"][0]["args"]
    )


def test_the_pod_restarts_when_the_policy_or_the_certificate_changes(helm, default):
    renewed = {"serviceCertificate": REQUIRED["serviceCertificate"].replace("AAAA", "BBBB")}
    for change in ({"policy.oldServiceDownFor": "0s"}, renewed):
        assert pod_template(render(helm, change)) != pod_template(default)
    assert pod_template(render(helm, MONITORING)) == pod_template(default)


def test_pvc_name_does_not_depend_on_the_name_overrides(helm, default):
    def claim(objects):
        return pod_template(objects)["spec"]["volumes"][0]["persistentVolumeClaim"]["claimName"]

    renamed = render(helm, {"nameOverride": "a", "fullnameOverride": "b"})
    assert claim(renamed) == claim(default) == default["PersistentVolumeClaim"]["metadata"]["name"]
    existing = render(helm, {"state.existingClaim": "mine"})
    assert claim(existing) == "mine"
    assert "PersistentVolumeClaim" not in existing


def test_velero_backs_up_neither_the_pvc_nor_the_files_of_the_pod(helm, default):
    """Velero copies a pod's volumes whenever it backs up the pod, and then ignores the labels of their PVCs."""
    assert default["PersistentVolumeClaim"]["metadata"]["labels"][EXCLUDED] == "true"
    for objects in (default, render(helm, {"state.existingClaim": "mine", "podLabels": {EXCLUDED: "false"}})):
        assert pod_template(objects)["metadata"]["labels"][EXCLUDED] == "true"
        assert EXCLUDED not in objects["StatefulSet"]["metadata"]["labels"]


def test_upgrade_from_0_8_excludes_the_existing_state_from_velero(helm, control_plane, namespace, tmp_path):
    def installed():
        done = control_plane.kubectl(f"--namespace={namespace}", "get", "statefulsets,pvc", "-o", "json")
        stateful_set, claim = json.loads(done.stdout)["items"]
        return stateful_set["spec"]["template"]["metadata"], claim["metadata"]

    released = unpack("4b484d2e", tmp_path, "charts") / "charts/ccf-member-agent"
    cluster = [f"--kubeconfig={control_plane.kubeconfig}", f"--namespace={namespace}"]
    helm("install", "bank", str(released), *cluster, *options(ACT))
    _, before = installed()
    helm("upgrade", "bank", str(AGENT_CHART), *cluster, "--reuse-values")
    pod, claim = installed()
    assert claim["uid"] == before["uid"]
    assert pod["labels"][EXCLUDED] == claim["labels"][EXCLUDED] == "true"


def test_upgrade_recreates_the_pvc_that_a_restore_left_out(helm, control_plane, namespace):
    def kubectl(*arguments):
        done = control_plane.kubectl(f"--namespace={namespace}", *arguments)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    release = ["bank", str(AGENT_CHART), f"--kubeconfig={control_plane.kubeconfig}", f"--namespace={namespace}"]
    helm("install", *release, *options(ACT))
    claim = kubectl("get", "pvc", "-o", "name")
    kubectl("patch", claim, "--type=merge", '--patch={"metadata":{"finalizers":null}}')
    kubectl("delete", claim)
    helm("upgrade", *release, "--reuse-values")
    assert kubectl("get", "pvc", "-o", "name") == claim


def test_prometheus_finds_the_agent_even_if_it_is_not_ready(helm):
    base_url = {"metrics.prometheusRule.runbookBaseUrl": "https://git.example/runbooks/"}
    objects = render(helm, MONITORING | base_url | {"metrics.labels": {"release": "prometheus"}})
    service, monitor, pod = objects["Service"], objects["ServiceMonitor"], pod_template(objects)
    assert service["spec"]["publishNotReadyAddresses"] is True
    assert service["spec"]["selector"].items() <= pod["metadata"]["labels"].items()
    assert monitor["spec"]["selector"]["matchLabels"].items() <= service["metadata"]["labels"].items()
    [port] = service["spec"]["ports"]
    assert monitor["spec"]["endpoints"][0]["port"] == port["name"]
    assert port["targetPort"] == pod["spec"]["containers"][0]["ports"][0]["name"]
    for kind in ("ServiceMonitor", "PrometheusRule"):
        assert objects[kind]["metadata"]["labels"]["release"] == "prometheus"
    rules = objects["PrometheusRule"]["spec"]["groups"][0]["rules"]
    assert {rule["annotations"]["runbook_url"] for rule in rules} == {"https://git.example/runbooks/agent-refused.md"}


def test_the_platform_can_assign_the_user(helm):
    context = pod_template(render(helm, {"userAssignment": "Platform"}))["spec"]["securityContext"]
    assert context.keys() == {"runAsNonRoot", "seccompProfile", "fsGroupChangePolicy"}


@pytest.mark.parametrize(
    ("values", "named"),
    [
        (
            {"url": "", "serviceCertificate": "service_cert.pem", "policy.attestation": {}, "policy.mode": "Act"},
            ["- url", "- serviceCertificate", ".hostData", ".measurements", ".minimumTcb", "- member.existingSecret"],
        ),
        ({"serviceCertificate": REQUIRED["serviceCertificate"] + "-----BEGIN EC PRIVATE KEY-----"}, ["private key"]),
        ({"member.hasShare": False, "member.decryptCommand": "decrypt"}, ["- member.decryptCommand"]),
        ({"policy.attestation": VIRTUAL | {"measurements": ["2" * 96]}}, [".minimumTcb"]),
        (
            {
                "url": "http://127.0.0.1",
                "replicas": 2,
                "member.signingKey": "x",
                "policy.mode": "act",
                "policy.oldServiceDownFor": 120,
                "policy.attestation": {"hostData": ["ab"], "acceptVirtual": "false", "minimumTcb": {"Milan": {}}},
            },
            ["url", "replicas", "signingKey", "mode", "oldServiceDownFor", "hostData", "acceptVirtual", "Milan"],
        ),
    ],
)
def test_helm_names_every_missing_or_invalid_value(helm, values, named):
    with pytest.raises(AssertionError) as failure:
        render(helm, values)
    error = str(failure.value).partition("\nassert ")[0]
    assert [name for name in named if name not in error] == []


def test_the_pod_is_restricted_and_its_state_survives_a_reinstallation(helm, control_plane, namespace):
    def kubectl(*arguments, stdin=None):
        done = control_plane.kubectl(f"--namespace={namespace}", *arguments, stdin=stdin)
        assert done.returncode == 0, done.stderr
        return done.stdout

    release = "r" * 53  # The longest name that Helm allows.
    cluster = [f"--kubeconfig={control_plane.kubeconfig}", f"--namespace={namespace}"]
    install = ["install", release, str(AGENT_CHART), *cluster, *options(ACT | HSM_TOOLS)]
    kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
    helm(*install)
    stateful_set, claim = json.loads(kubectl("get", "statefulsets,pvc", "-o", "json"))["items"]
    name, pod = stateful_set["metadata"]["name"], stateful_set["spec"]["template"]
    pod["metadata"]["labels"]["controller-revision-hash"] = f"{name}-0123456789"
    pod["metadata"]["name"] = f"{name}-0"
    kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "Pod", **pod}))

    helm("uninstall", release, *cluster)
    helm(*install)
    [kept] = json.loads(kubectl("get", "pvc", "-o", "json"))["items"]
    assert kept["metadata"]["uid"] == claim["metadata"]["uid"]
    assert "deletionTimestamp" not in kept["metadata"]
