"""The oldest supported API server accepts both charts, an upgrade and every kind of pod.

Its fields and its estimates of CEL costs differ from those of newer ones. KUBERNETES_VERSION selects another version.
"""

import json
import os
import re
import shutil

import pytest
import yaml

from ccf_operator.api.backup_location import BackupLocation, Destination
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.cli.preflight import sample_objects
from ccf_operator.model import labels
from ccf_operator.render.listing_pod import ListingPod, listing_pod
from e2e.cluster.binaries import cluster_binaries
from hack import install_manifest
from integration import agent_chart
from integration.conftest import CHART, OPERATOR_USER
from integration.control_plane import running
from integration.manifests import minimal
from support.releases.released_checkouts import LATEST_RELEASE, unpack
from support.specs import orders
from support.specs.additions import ADDITIONS, AGENT

OLDEST = re.search(r"1\.\d+", yaml.safe_load((CHART / "Chart.yaml").read_text())["kubeVersion"])[0]
VERSION = os.environ.get("KUBERNETES_VERSION") or OLDEST
COSTLIEST = os.environ.get("KUBERNETES_VERSION") or "1.33"
"""It charges for CEL's quantity functions, unlike 1.29, and ignores the maxLength of a quantity, unlike 1.34."""

IMAGE = "example.test/operator:1"
BUCKET = {"s3": {"bucket": "ledgers", "credentialsSecretRef": {"name": "keys"}}}
DESTINATIONS = (BUCKET, {"persistentVolumeClaim": {"claimName": "kept"}}, {"volumeSnapshot": {}})
SPECS = (
    {"storage": {"durability": "Periodic"}, **ADDITIONS},
    {"storage": {"durability": "Synchronous"}, "pods": {"runtimeClassName": "sandbox"}},
    {"confidential": orders.confidential(), "command": ["/app"]},
)


@pytest.fixture
def cluster(request, tmp_path):
    version = getattr(request, "param", VERSION)
    if shutil.which("micromamba") is None:
        pytest.skip(f"micromamba is not installed, so the tests cannot install Kubernetes {version} from conda-forge")
    with running(cluster_binaries(version), tmp_path / "cluster", OPERATOR_USER) as started:
        assert version in json.loads(kubectl(started, "get", "--raw=/version"))["gitVersion"]
        yield started


def kubectl(cluster, *arguments, stdin=None):
    done = cluster.kubectl(*arguments, stdin=stdin)
    assert done.returncode == 0, done.stderr
    return done.stdout


def create(cluster, objects, *options):
    """Create objects, and return the API server's responses. An unknown field is an error."""
    documents = "\n".join(map(json.dumps, objects))
    output = '--output=jsonpath={@}{"\\n"}'
    responses = kubectl(cluster, "create", "--validate=strict", output, *options, "-f", "-", stdin=documents)
    return [json.loads(line) for line in responses.splitlines()]


def dropped_fields(sent, stored, path=""):
    """Yield the fields that the API server removed, as it does silently if their feature gate is off."""
    if sent and stored is None:
        yield path
    elif sent and isinstance(sent, dict):
        for name, value in sent.items():
            yield from dropped_fields(value, stored.get(name), f"{path}.{name}")
    elif sent and isinstance(sent, list):
        for sent_item, stored_item in zip(sent, stored, strict=False):  # Admission appends tolerations.
            yield from dropped_fields(sent_item, stored_item, f"{path}[]")


def leaves(value, path=""):
    """Yield the path and the value of each field that has no fields of its own."""
    if not isinstance(value, dict):
        yield path, value
        return
    for name, item in value.items():
        yield from leaves(item, f"{path}.{name}")


def install_charts(cluster, helm, charts, *options):
    command = ("upgrade", "--install", f"--kubeconfig={cluster.kubeconfig}", *options)
    helm(*command, "operator", str(charts / "ccf-operator"))
    helm(*command, "agent", str(charts / "ccf-member-agent"), *agent_chart.options(agent_chart.ACT))
    cluster.wait_for_resources(labels.PLURAL)


def operator_objects():
    """Yield each kind of pod, PVC and Service that the operator and the plugin create."""
    network = sample_objects.network_ref("bank", "default", None)
    bucket = BackupLocation.model_validate(BUCKET)
    destinations = [Destination.model_validate(fields) for fields in DESTINATIONS]
    for fields in SPECS:
        spec = orders.spec(**fields)
        policy = orders.order_of(orders.Command.START, **fields).inputs.policy
        for sample in (
            *sample_objects.samples(spec, network, IMAGE, destinations, orders.NOW, policy),
            *sample_objects.archive_samples(spec, network, IMAGE, bucket),
            *sample_objects.service_samples(spec, network),
        ):
            yield sample_objects.fit(sample, spec, ()).manifest
    yield listing_pod(bucket, ListingPod("listing", IMAGE, 1000))


def chart_pods(cluster, helm):
    """Yield the pods of the installed charts. Only pods, and not their templates, get the complete validation."""
    for release, part in ("operator", "manifest"), ("operator", "hooks"), ("agent", "manifest"):
        text = helm("get", part, release, f"--kubeconfig={cluster.kubeconfig}")
        for rendered in filter(None, yaml.load_all(text, yaml.CSafeLoader)):
            if template := rendered.get("spec", {}).get("template"):
                yield {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": release}, "spec": template["spec"]}


def test_charts_install_and_every_kind_of_pod_is_admitted_with_all_its_fields(cluster, helm):
    install_charts(cluster, helm, CHART.parent)
    runtime = {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "sandbox"}, "handler": "a"}
    create(cluster, [runtime, minimal(**ADDITIONS)])
    objects = list(operator_objects())
    assert {manifest["metadata"]["labels"].get(labels.ROLE) for manifest in objects} >= set(labels.Role)
    operator, uninstall_hook, agent = chart_pods(cluster, helm)
    objects += [operator, uninstall_hook, agent]

    admitted = create(cluster, objects, "--dry-run=server")

    assert len(admitted) == len(objects)
    assert set(dropped_fields(objects, admitted)) == set()


def test_upgrade_from_the_latest_release_keeps_a_network_editable(cluster, helm, tmp_path):
    install_charts(cluster, helm, unpack(LATEST_RELEASE, tmp_path, "charts") / "charts")
    resources = {"requests": {"cpu": ".5", "memory": "1e8"}, "limits": {"cpu": 1}}
    [before] = create(cluster, [minimal(pods={"helperResources": resources})])

    install_charts(cluster, helm, CHART.parent, "--reuse-values")

    patch = ("patch", "ccfnetwork", before["metadata"]["name"], "--type=merge", "--output=json")
    after = json.loads(kubectl(cluster, *patch, '--patch={"spec": {"nodes": 5}}'))
    assert after["spec"]["nodes"] == 5
    assert after["spec"]["pods"]["helperResources"] == resources
    # Compare the stored values too, because the model would fill in a default that the new CRD prunes.
    assert dict(leaves(before["spec"] | {"nodes": 5})).items() <= dict(leaves(after["spec"])).items()
    assert CCFNetworkSpec.model_validate(after["spec"]) == CCFNetworkSpec.model_validate(before["spec"] | {"nodes": 5})


@pytest.mark.parametrize("cluster", sorted({VERSION, COSTLIEST}), indirect=True)
def test_install_manifest_is_accepted_and_its_crd_validates_quantities(cluster):
    kubectl(cluster, "apply", "--server-side", "-f", "-", stdin=install_manifest.build(IMAGE))
    cluster.wait_for_resources(labels.PLURAL)

    def network(amount):
        return minimal(**ADDITIONS | {"pods": ADDITIONS["pods"] | {"sidecars": [sidecar(amount)]}})

    def sidecar(amount):
        return AGENT | {"resources": {"requests": {"memory": amount}, "limits": {"memory": amount}}}

    valid = (0, 2, "0", "007", "1.", "1.Gi", ".5", "500m", "1.5Ei", "9E", "1e99", "1E3", "9" * 32)
    create(cluster, map(network, valid), "--dry-run=server")
    for amount in (-1, "-1", "+1", "", "1GB", "1u", "1 Gi", "1e100"):
        refused = cluster.kubectl("create", "--dry-run=server", "-f", "-", stdin=json.dumps(network(amount)))
        assert "sidecars[0].resources.limits.memory" in refused.stderr, amount
