"""A user with the documented permissions runs drills."""

import json
import signal
import subprocess
import sys
import tarfile
from dataclasses import dataclass
from pathlib import Path

import pytest

from e2e.harness.cli_user import documented_kubeconfig
from e2e.harness.faults import LocalCluster
from e2e.harness.kubectl import Kubectl
from e2e.harness.network import command_with_prelude
from e2e.harness.shared_bucket import READ, WRITE, SharedBucket
from e2e.harness.strict_namespace import QUOTA, namespaced_object
from e2e.harness.strict_namespace import strict_namespace as strict_namespace
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually

pytestmark = pytest.mark.extended

ONE_NODE = {"pods": {"hostSpread": "Preferred"}}
KINDS = "ccfnetworks,ccfbackups,ccfarchives,ccfrecoverydecisions,configmaps,services,pods,pvc"


@dataclass
class User:
    kubectl: Kubectl
    directory: Path

    def start(self, *words):
        command = [sys.executable, "-m", "ccf_operator.cli", "drill", *words, "--yes", "--output=json"]
        command += ["--namespace", self.kubectl.namespace, "--kubeconfig", str(self.directory / "kubeconfig")]
        variables = {**self.kubectl.environment(), "KUBECTL": self.kubectl.program}
        return subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=variables, cwd=self.directory)

    def finish(self, process, code):
        try:
            output, _ = process.communicate(timeout=1200)
        finally:
            process.kill()
        assert process.returncode == code, output
        eventually("the drill's objects are gone", lambda: not self.leftovers(), within=60)
        return json.loads(output)

    def drill(self, *words, code=0):
        return self.finish(self.start(*words), code)

    def failure(self, *words, code=10):
        result = self.drill(*words, code=code)
        [step] = [step for step in result["steps"] if step["result"] == "failure"]
        with tarfile.open(self.directory / result["report"]) as report:
            assert any(name.endswith("network.yaml") for name in report.getnames()) == (step["id"] != "check")
        return step

    def leftovers(self, kinds=KINDS):
        return [name for name in self.kubectl.run("get", kinds, "--output=name").split() if "/ccf-drill-" in name]

    def manifest(self, *objects):
        file = self.directory / "bank.json"
        file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        return f"--filename={file}"


@pytest.fixture
def user(setting, tmp_path):
    documented_kubeconfig(setting.kubectl, "run-a-drill.md", tmp_path / "kubeconfig")
    return User(setting.kubectl, tmp_path)


@pytest.fixture
def bucket(setting, tmp_path):
    if not isinstance(setting.faults, LocalCluster):
        pytest.skip("only the pods of the local test cluster can reach a server on this machine")
    with SharedBucket(tmp_path) as server:
        server.allow("bank", WRITE)
        yield server


def stored(kind, bank, bucket, **spec):
    spec |= {"network": bank.name, "destination": bucket.destination(bank.kubectl, "bank")}
    return namespaced_object(kind, "bank", spec, "ccf.dev/v1alpha1")


def back_up(bank, bucket):
    bank.kubectl.apply(stored("CCFBackup", bank, bucket))
    bank.kubectl.run("wait", "ccfbackup/bank", "--for=condition=Verified", "--timeout=180s", timeout=200)


@pytest.mark.extended(minutes=5)
@pytest.mark.alone
@pytest.mark.usefixtures("strict_namespace")
def test_both_drills_pass_next_to_a_busy_network_in_a_strict_namespace(network, user, bucket, measured):
    bank = network(spec={"pods": {"userAssignment": "Platform"}}).open_with_writer()
    back_up(bank, bucket)
    bank.kubectl.apply(stored("CCFArchive", bank, bucket, site="east"))
    nodes, committed = bank.serving(), bank.committed()[-1]
    assert "quota that a recovery of network bank needs" in user.failure("bank", code=3)["message"]
    larger = QUOTA | {"pods": "24", "limits.cpu": "24", "limits.memory": "24Gi", "persistentvolumeclaims": "10"}
    bank.kubectl.apply(namespaced_object("ResourceQuota", "strict", {"hard": larger}))

    twin = user.drill("bank", "--connectivity=forward")
    copy = user.drill("bank", "--from-backup")

    for result in (twin, copy):
        measured("seconds", [(step["id"], step["seconds"]) for step in result["steps"]])
    passed = {step["id"] for step in twin["steps"] if step["result"] == "pass"}
    assert passed >= {"check-original", "replace", "lose-majority", "lose-all", "restore-backup", "restore-archive"}
    assert sum(f"/bank-{twin['drill']}-" in item for item in twin["remaining"]) == 2
    assert [tested["recovered"]["backup"] for tested in copy["copies"]] == ["archive/", "bank"]
    assert "holds this service" not in str(copy["untested"])
    measured("not tested", twin["untested"] + copy["untested"])
    measured("remaining", twin["remaining"])
    assert tx_id(copy["recovered"]["txID"]) > tx_id(committed.tx_id)
    assert (bank.serving(), bank.status()["recoveries"]) == (nodes, 0)
    bank.kubectl.run("wait", "ccfarchive/bank", "--for=condition=Ready")
    bank.check_nothing_is_missing()


def test_a_drill_reports_a_damaged_backup(network, user, bucket, tmp_path):
    bank = network(nodes=1).open()
    back_up(bank, bucket)
    end = bank.kubectl.run("get", "ccfbackup/bank", "--output=jsonpath={.status.txID}")
    assert user.drill("bank", "--from-backup")["recovered"]["txID"] == end
    files = (file for file in tmp_path.glob("**/bank/**/*") if file.is_file())
    largest = max(files, key=lambda file: file.stat().st_size)
    largest.write_bytes(largest.read_bytes()[::-1])
    assert "A stored file is corrupted" in user.failure("bank", "--from-backup")["message"]


def test_a_drill_reports_an_image_that_cannot_recover(network, user, setting):
    script = """if grep -qs '"Recover"' /config/*.json; then echo "Recovery is not built in" >&2; exit 1; fi"""
    bank = network(nodes=1, spec={**ONE_NODE, "command": command_with_prelude(setting, script)})
    step = user.failure(user.manifest(bank.manifest()))
    assert step["id"] == "lose-all"
    assert "Recovery is not built in" in step["message"]
    assert "spec.image" in step["fix"]


def test_a_drill_reports_a_bucket_that_refuses_writes(network, user, bucket):
    bank = network(nodes=1, spec=ONE_NODE)
    bucket.allow("bank", READ)
    schedule = stored("CCFBackupSchedule", bank, bucket, schedule="0 2 * * *", retention={"keepLast": 1})
    step = user.failure(user.manifest(bank.manifest(), schedule))
    assert (step["id"], step["message"].partition(":")[0]) == ("backup", "AccessDenied")


def test_interrupted_and_killed_drills_are_cleaned_up_but_a_running_one_is_not(network, user):
    manifest = user.manifest(network(nodes=1, spec=ONE_NODE).manifest())
    with user.start(manifest) as killed:
        try:
            first = eventually("the twin has a volume", lambda: user.leftovers("pvc"), within=180)
            with user.start("--clean-up") as second:
                assert second.wait(120) == 8
        finally:
            killed.kill()
    assert set(first) <= set(user.leftovers("pvc"))
    earlier = first[0].partition("-ledger-")[0]
    with user.start(manifest) as interrupted:
        try:
            eventually(
                "the next twin has a volume",
                lambda: [name for name in user.leftovers("pvc") if not name.startswith(earlier)],
                within=300,
            )
        finally:
            interrupted.send_signal(signal.SIGTERM)
        assert not user.finish(interrupted, 128 + signal.SIGTERM)["passed"]
