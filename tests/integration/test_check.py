"""Runs `kubectl ccf check` against the real API server, as docs/operate/check-a-cluster.md shows it."""

import json
import subprocess

import pytest
import yaml

from ccf_operator import __version__
from ccf_operator.cli.errors import Exit
from ccf_operator.model import labels
from integration.manifests import minimal
from support.consortium.voting_rules import MAJORITY
from support.docs.pages import Reading

RESOURCES = {"requests": {"cpu": "1", "memory": "256Mi"}}
STORED = (
    "pods,pvc,pdb,networkpolicies,services,configmaps,resourcequotas,events,ccfnetworks,ccfbackups,ccfbackupschedules"
)


@pytest.fixture
def cluster(administrator, namespace):
    """A restricted namespace with a LimitRange and a quota, and the nodes, storage and operator for a network."""
    created = []

    def create(path, name, status=None, metadata=None, **fields):
        body = {"metadata": {"name": name, **(metadata or {})}, **fields}
        administrator.post(path, json=body).raise_for_status()
        created.append(f"{path}/{name}")
        if status is not None:
            patch(f"{path}/{name}/status", {"status": status})

    def patch(path, body):
        headers = {"content-type": "application/merge-patch+json"}
        administrator.patch(path, content=json.dumps(body), headers=headers).raise_for_status()

    here, ready = f"/api/v1/namespaces/{namespace}", [{"type": "Ready", "status": "True"}]
    env = [{"name": "CCF_OPERATOR_WATCH_NAMESPACES", "value": namespace}]
    env += [{"name": "CCF_OPERATOR_POD_LABELS", "value": f"{labels.NAME}=ccf-operator"}]
    create(
        f"{here}/pods",
        "operator",
        {"phase": "Running", "conditions": ready},
        {"labels": {labels.NAME: "ccf-operator"}},
        spec={"containers": [{"name": "operator", "image": f"operator:{__version__}", "env": env}]},
    )
    patch(here, {"metadata": {"labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
    create(f"{here}/limitranges", "limits", spec={"limits": [{"type": "Container", "max": {"cpu": "1"}}]})
    counted = {"hard": {"limits.cpu": "2500m"}, "used": {"limits.cpu": "0"}}
    create(f"{here}/resourcequotas", "quota", counted, spec={"hard": counted["hard"]})
    for index, zone in enumerate("aabc"):
        marks = {"labels": {labels.ZONE: zone, "pool": namespace}}
        create("/api/v1/nodes", f"{namespace}-{index}", {"conditions": ready}, marks)
        patch(f"/api/v1/nodes/{namespace}-{index}", {"spec": {"taints": None}})
    retained = {"provisioner": "example.com/disks", "reclaimPolicy": "Retain"}
    create("/apis/storage.k8s.io/v1/storageclasses", namespace, **retained, volumeBindingMode="WaitForFirstConsumer")
    yield
    for path in created:
        administrator.delete(path)


def objects(namespace, member, **pods):
    pods = {"resources": RESOURCES, "nodeSelector": {"pool": namespace}, **pods}
    files = {"alice_cert.pem": member.certificate_pem, "alice_enc_pubk.pem": member.encryption_public_key_pem}
    config_maps = {"bank-members": files, "bank-constitution": {"rules.js": MAJORITY}}
    return [
        minimal(pods=pods, storage={"storageClassName": namespace}),
        *(
            {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data}
            for name, data in config_maps.items()
        ),
    ]


def results(done):
    assert done.stdout, done.stderr
    found = {one["id"]: one["result"] for one in json.loads(done.stdout)["findings"]}
    found.pop("admission.speed", None)  # It depends on the load of this computer.
    return found


def not_passed(done):
    return {check: result for check, result in results(done).items() if result != "pass"}


def test_check_reports_policy_and_quota_failures_without_changing_the_cluster(
    cluster, namespace, members, personal_environment, tmp_path
):
    def shell(command):
        words = ["sh", "-c", command]
        return subprocess.run(
            words, env=personal_environment, cwd=tmp_path, capture_output=True, text=True, check=False
        )

    def stored():
        listed = json.loads(shell(f"kubectl get {STORED} -o json").stdout)["items"]
        return {(one["kind"], one["metadata"]["name"]): one["metadata"]["resourceVersion"] for one in listed}

    page, manifest = Reading("operate/check-a-cluster.md", __file__), tmp_path / "bank.yaml"
    manifest.write_text(yaml.safe_dump_all(objects(namespace, members[0])))
    assert shell("kubectl apply -f bank.yaml").returncode == 0
    before = stored()
    new = {"members.shares": "warning", "backup.verified": "skipped", "backup.schedule": "warning"}
    new |= {"deletion.network": "warning", "deletion.namespace": "warning", "operator.guard": "warning"}

    # The LimitRange refuses the changed nodes, but the operator would fit the helper pods to it.
    changed = objects(namespace, members[0], resources={"requests": {"cpu": "500m"}, "limits": {"cpu": "1500m"}})
    changed[1]["data"]["alice_cert.pem"] = "not a certificate"
    store = {"s3": {"bucket": "ledgers", "credentialsSecretRef": {"name": "keys"}}}
    archive = {"kind": "CCFArchive", "metadata": {"name": "bank"}, "spec": {"network": "bank", "destination": store}}
    manifest.write_text(yaml.safe_dump_all([*changed, {"apiVersion": labels.API_VERSION, **archive}]))
    [block] = page.section("Check a manifest")
    found = results(shell(f"{block.text.strip()} -o json"))
    assert {found[check] for check in ("pod.candidate", "pod.joiner", "members.files")} == {"failure"}
    assert {found[check] for check in ("manifest.network", "manifest.config-map", "pod.copier")} == {"pass"}
    assert (found["manifest.archive"], found["pod.archive"], found["archive.ready"]) == ("pass", "pass", "skipped")
    assert found["manifest.references"] == "warning"  # The Secret does not exist.

    archive["spec"]["network"] = "bnak"
    manifest.write_text(yaml.safe_dump({"apiVersion": labels.API_VERSION, **archive}))
    assert "CCFNetwork bnak, which is neither" in shell(f"{block.text.strip()} -o json").stdout

    # Each pod fits the quota alone. Three nodes do not, because the LimitRange gives each a limit of one CPU.
    [block] = page.section("Check a network")
    done = shell(block.text)
    assert results(done)["object.network-policy"] == "pass"
    without_operator = {"network.status": "warning"}
    assert not_passed(done) == new | without_operator | {"quota.recovery": "failure"}, done.stdout
    assert done.returncode == Exit.CHECK_FAILED
    assert stored() == before
    page.finish()


def test_missing_permissions_skip_checks(control_plane, namespace, members, personal_environment, tmp_path):
    config = yaml.safe_load(control_plane.kubeconfig.read_text())
    config["users"][0]["user"]["as"] = "unprivileged"
    (tmp_path / "unprivileged").write_text(yaml.safe_dump(config))
    command = [
        "kubectl",
        "ccf",
        "check",
        "-f",
        "-",
        "-o",
        "json",
        "-n",
        namespace,
        "--kubeconfig",
        tmp_path / "unprivileged",
    ]
    volumes = [{"name": "keys", "secret": {"secretName": "keys"}}]
    manifest = yaml.safe_dump_all(objects(namespace, members[0], volumes=volumes))
    done = subprocess.run(
        command, input=manifest, env=personal_environment, capture_output=True, text=True, check=False
    )
    judged = {check for check, result in results(done).items() if result != "skipped"}
    assert judged == {
        "crds.installed",
        "crds.plugin",
        "storage.access-mode",
        "storage.durability",
        "members.files",
        "members.shares",
        "members.votes",
    }
    assert done.returncode == Exit.DONE


def test_check_fails_for_values_that_only_the_operator_rejects(namespace, members, personal_environment):
    network, *config_maps = objects(namespace, members[0])
    network["spec"] |= {"ccfVersion": "6.0.28", "ledger": {"maxTransactionSize": "1MB"}, "pods": None}
    network["spec"]["extraInterfaces"] = [{"name": "debug", "port": 9000, "acceptedEndpoints": ["a{0999999}"]}]
    spec = {"network": "bank", "schedule": "0 24 * * *", "retention": {"keepLast": 1}, "suspend": None}
    spec["destination"] = {"persistentVolumeClaim": {"claimName": "kept"}}
    manifest = yaml.safe_dump_all([network, *config_maps, {**network, "kind": "CCFBackupSchedule", "spec": spec}])
    command = ["kubectl", "ccf", "check", "-f", "-", "-o", "json"]
    done = subprocess.run(
        command, input=manifest, env=personal_environment, capture_output=True, text=True, check=False
    )
    found = results(done)
    assert found["manifest.network"] == "pass"
    assert found["manifest.schedule"] == found["network.settings"] == found["network.endpoints"] == "failure"
    assert "not a valid cron expression" in done.stdout


@pytest.mark.extended
def test_mixed_architectures_are_reported_until_the_fix_is_applied(cluster, namespace, members, personal_environment):
    def kubectl(*words, stdin=None):
        command = ["kubectl", *words]
        return subprocess.run(command, input=stdin, env=personal_environment, capture_output=True, text=True)

    def check(**pods):
        manifest = yaml.safe_dump_all(objects(namespace, members[0], **pods))
        return results(kubectl("ccf", "check", "-f", "-", "-o", "json", stdin=manifest))

    for index, architecture in enumerate(("arm64", "amd64", "amd64", "amd64")):
        kubectl("label", "node", f"{namespace}-{index}", f"kubernetes.io/arch={architecture}").check_returncode()

    found = check()
    assert found["placement.architecture"] == found["operator.architecture"] == "warning"
    assert "placement.architecture" not in check(nodeSelector={"kubernetes.io/arch": "amd64"})


def test_check_fails_until_the_operator_may_read_the_secret_of_its_member(
    cluster, namespace, personal_environment, tmp_path
):
    def shell(command):
        words, environment = ["sh", "-c", command], personal_environment | {"XDG_CONFIG_HOME": str(tmp_path / "config")}
        return subprocess.run(words, env=environment, cwd=tmp_path, capture_output=True, text=True, check=False)

    def access():
        done = shell("kubectl kustomize bank | kubectl ccf check -f - -o json")
        assert "manifest.other-objects" not in results(done)
        return next(one for one in json.loads(done.stdout)["findings"] if one["id"] == "members.operator-access")

    shell("kubectl ccf init bank --image=app --operator-member").check_returncode()
    refused = access()  # This operator has another ServiceAccount than the one in the directory.
    assert refused["result"] == "failure"

    file = tmp_path / "bank/operator-access.yaml"
    written = file.read_text()
    subject = "namespace: ccf-operator\n  name: ccf-operator"
    file.write_text(written.replace(subject, f"namespace: {namespace}\n  name: default"))
    assert access()["result"] == "pass"

    file.write_text(written)
    shell("kubectl apply -k bank").check_returncode()
    assert results(shell("kubectl ccf check bank -o json"))["members.operator-access"] == "failure"
    shell(refused["fix"].splitlines()[-1]).check_returncode()
    assert access()["result"] == "pass"
