"""One network's life under a real GitOps tool, from the first commit to a restore.

`make e2e-gitops` passes this file to pytest. Its name does not start with `test_`, so no other suite collects it.
"""

import json
import re
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

import pytest
import yaml

from ccf_operator.ccf.governance.actions import trigger_ledger_chunk
from ccf_operator.cli.arguments.key_files import key_directory
from e2e.cluster.layout import SMALL_CLOUD_SHAPE
from e2e.conftest import FAST_SPEC
from e2e.gitops.repository import BASE, MANIFEST
from e2e.gitops.tool import App, Report, Tool
from e2e.harness.cli_user import CliUser
from e2e.harness.client_events import is_settled
from e2e.harness.consortium import Consortium, retry
from e2e.harness.environment import Environment
from e2e.harness.kubectl import KubectlFailed, Object
from e2e.harness.network import Network
from e2e.harness.production_setup import edit_for_production
from e2e.harness.waiting import eventually, throughout
from integration.bucket import KEYS
from support.consortium.members import GeneratedMember
from support.required_actions import nodes_to_trust

NAMESPACE = App.NETWORK.value
MEMBERS = ("alice", "bob", "carol")
REFUSAL = "deletionProtection"
"""A word from the admission policy's message."""


@pytest.mark.alone
def test_network_managed_from_git_keeps_every_committed_write(
    environment: Environment, tool: Tool, bank: Network, measured: Callable[[str, object], None]
) -> None:
    steps = (
        write_repository,
        install_and_open,
        check_no_drift,
        commit_unrelated_change,
        stop_installing_crds,
        pause_and_abort_rollout,
        roll_out,
        lose_quorum_and_recover,
        survive_prune,
        survive_forced_typo,
        restore_into_empty_namespace,
        check_no_drift,
    )
    _follow(steps, User(environment, tool, bank), measured)


@pytest.fixture
def small_cloud(environment: Environment) -> Iterator[None]:
    setting = environment.setting
    with setting.faults.cloud_hosts(environment.operator_image, setting.image, shape=SMALL_CLOUD_SHAPE):
        yield


@pytest.mark.alone
@pytest.mark.usefixtures("small_cloud")
@pytest.mark.parametrize("tool", ["flux"], indirect=True)
def test_production_network_is_managed_from_git(
    environment: Environment, tool: Tool, bank: Network, measured: Callable[[str, object], None]
) -> None:
    steps = (
        write_repository,
        install_and_open,
        check_no_drift,
        roll_out_without_votes,
        lose_quorum_and_recover,
        survive_prune,
        restore_into_empty_namespace,
        check_no_drift,
    )
    _follow(steps, User(environment, tool, bank, is_production=True), measured)


def _follow(steps: Sequence[Callable[[User], None]], user: User, measured: Callable[[str, object], None]) -> None:
    for step in steps:
        print(f"{time.strftime('%X')} {step.__name__}", flush=True)
        started = time.monotonic()
        step(user)
        measured(step.__name__, f"{time.monotonic() - started:.0f} s")


@dataclass(frozen=True)
class User:
    """An administrator who commits changes and reads the tool's status."""

    environment: Environment
    tool: Tool
    bank: Network
    is_production: bool = False
    """Whether the network is that of the production page. Otherwise, the members vote on every new node."""

    @property
    def cli(self) -> CliUser:
        return CliUser(self.bank, key_directory(self.bank.name), self.tool.directory / "unused")

    def edit_spec(self, **fields: object) -> None:
        """Replace fields of the spec in the work tree. None removes a field."""
        with self.tool.repository.editing(MANIFEST) as network:
            network["spec"] = {name: value for name, value in (network["spec"] | fields).items() if value is not None}

    def commit(self, message: str, app: App = App.NETWORK) -> None:
        self.tool.repository.commit(message)
        self.tool.refresh(app)

    def wait_for_report(self, what: str, check: Callable[[Report], bool], app: App = App.NETWORK) -> None:
        """Wait until the tool's report is about the last commit and passes the check."""
        head = self.tool.repository.head()

        def checked() -> Report:
            report = self.tool.report(app)
            if report.revision != head or not check(report):
                raise AssertionError(report)
            return report

        print(eventually(f"{app} at {head[:7]} {what}", checked, within=120, every=1))

    def wait_until_healthy(self, app: App = App.NETWORK) -> None:
        self.wait_for_report("is synced and healthy", lambda report: report.synced and report.healthy, app)

    def check_not_healthy(self) -> None:
        """Check that the tool has applied the network, and that its health check does not pass afterwards."""
        self.wait_for_report("is synced but not healthy", lambda report: report.synced and not report.healthy)
        throughout("the network is not healthy", lambda: not self.tool.report(App.NETWORK).healthy, during=6, every=1)

    def provoke_self_heal(self) -> None:
        """Change a field that Git sets, and wait until the tool has applied the CCFNetwork again."""
        in_git = self.spec()["deletionProtection"]
        self.patch_spec(deletionProtection=not in_git)
        self.tool.refresh(App.NETWORK)
        eventually("the tool undoes the change", lambda: self.spec()["deletionProtection"] == in_git, within=120)

    def spec(self) -> Object:
        return dict(self.bank.object()["spec"])

    def patch_spec(self, **fields: object) -> None:
        self.bank.kubectl.run("patch", "ccf/bank", "--type=merge", "--patch", json.dumps({"spec": fields}))

    def create_secrets(self) -> None:
        kubectl = self.bank.kubectl
        eventually("the tool creates the namespace", lambda: kubectl.exists("namespace", NAMESPACE), within=120)
        kubectl.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "backup-keys"}, "stringData": KEYS})
        if self.is_production:
            keys = f"--cert={self.cli.file('operator', 'cert')}", f"--key={self.cli.file('operator', 'privk')}"
            kubectl.run("create", "secret", "tls", "bank-operator", *keys)

    def serving_uids(self) -> set[str]:
        """Check that the service commits writes, and return the UIDs of the CCFNetwork and its running pods."""
        self.bank.writer.wait_for_more()
        metadata = self.bank.object()["metadata"]
        assert "deletionTimestamp" not in metadata
        return {metadata["uid"], *self.bank.running_pod_uids()}


def write_repository(user: User) -> None:
    setting, repository = user.bank.setting, user.tool.repository
    options = [*(f"--member={name}" for name in MEMBERS), *(f"--command={word}" for word in setting.command)]
    options += ["--unattended"] if user.is_production else []
    user.cli.ccf("init", "bank", "--image", setting.image, "--directory", str(repository.path / BASE), *options)

    def member(name: str) -> GeneratedMember:
        files = (user.cli.keys / f"{name}_{kind}.pem" for kind in ("cert", "privk", "enc_privk"))
        certificate, key, encryption_key = (file.read_text() for file in files)
        return GeneratedMember(certificate, key, encryption_key, name)

    user.bank.consortium = Consortium(members=[member(name) for name in MEMBERS])
    if user.is_production:
        with repository.editing(MANIFEST) as network:
            edit_for_production(network["spec"], setting.faults.zonal_disks())
    else:  # The default cluster has neither a spare Kubernetes node for a rollout nor a CPU for each CCF node.
        user.edit_spec(pods={"hostSpread": "Preferred"}, **FAST_SPEC)
    image, _, tag = user.environment.operator_image.rpartition(":")
    user.tool.set_chart_values({"image": {"repository": image, "tag": tag}})
    repository.commit("Add the operator and a network")


def install_and_open(user: User) -> None:
    bank = user.bank
    user.tool.bootstrap()
    user.wait_until_healthy(App.OPERATOR)
    user.tool.refresh(App.NETWORK)
    user.create_secrets()
    bank.wait_for_phase("AwaitingOpen", within=240)
    user.check_not_healthy()
    retry("the members open the service", lambda: bank.consortium.open(bank.interface()))
    bank.wait_for("every node serves", lambda status: (status["phase"], status["readyNodes"]) == ("Running", "3/3"))
    retry("the journal is installed", lambda: bank.consortium.install_app(bank.interface()))
    bank.writer.start()


def check_no_drift(user: User) -> None:
    for app in App:
        user.tool.refresh(app)
        user.wait_until_healthy(app)
        assert user.tool.drift(app) == []


def commit_unrelated_change(user: User) -> None:
    kubectl = user.environment.operator.kubectl
    before = kubectl.get("deployment", "ccf-operator")["spec"], kubectl.names("pods")
    (user.tool.repository.path / "NOTES.md").write_text("This file is not deployed.\n")
    with user.tool.rendering_every_commit():
        user.commit("Add notes", App.OPERATOR)
        user.wait_until_healthy(App.OPERATOR)
    assert (kubectl.get("deployment", "ccf-operator")["spec"], kubectl.names("pods")) == before


def stop_installing_crds(user: User) -> None:
    kubectl, before = user.environment.operator.kubectl, user.serving_uids()
    # The annotation shows that the tool has applied these values.
    user.tool.set_chart_values({"crd": {"install": False}, "serviceAccount": {"annotations": {"crds": "external"}}})
    user.commit("Stop installing the CRDs", App.OPERATOR)
    applied = "--for=jsonpath={.metadata.annotations.crds}=external"
    kubectl.run("wait", "serviceaccount/ccf-operator", applied, "--timeout=120s", timeout=150)
    user.wait_until_healthy(App.OPERATOR)
    kubectl.run("get", "ccfa,ccfnetworks,ccfbackups,ccfbackupschedules,ccfrecoverydecisions")  # Fails without a CRD.
    assert user.serving_uids() == before

    user.tool.set_chart_values({"crd": {"install": True}})
    user.commit("Install the CRDs again", App.OPERATOR)
    user.wait_until_healthy(App.OPERATOR)


def pause_and_abort_rollout(user: User) -> None:
    bank, before = user.bank, user.serving_uids()
    user.edit_spec(env=[{"name": "RELEASE", "value": "bad"}])
    user.commit("Roll out a bad release")
    bank.wait_for("the rollout waits for a vote", nodes_to_trust)
    user.wait_until_healthy()

    user.cli.ccf("rollout", "pause", "bank")
    user.provoke_self_heal()
    assert user.spec()["rollout"]["paused"]

    aborted = user.cli.run("rollout", "abort", "bank")
    print(aborted.stderr)
    assert aborted.returncode == 0
    assert "It will undo this change" in aborted.stderr
    user.provoke_self_heal()
    assert user.spec()["env"]
    assert user.spec()["rollout"]["paused"]

    [change] = re.findall(r"^spec:\n(?:  .*\n)+", aborted.stderr, re.MULTILINE)
    user.edit_spec(**yaml.safe_load(change)["spec"])
    user.commit("Abort the rollout")
    user.wait_for_report("is synced", lambda report: report.synced)
    user.cli.ccf("rollout", "resume", "bank")
    user.provoke_self_heal()
    user.wait_until_healthy()
    assert not user.spec().get("env")
    eventually("only the original nodes run", lambda: user.serving_uids() == before, within=60)


def roll_out(user: User) -> None:
    bank, old = user.bank, set(user.bank.serving())
    user.edit_spec(env=[{"name": "RELEASE", "value": "good"}])
    user.commit("Roll out a good release")
    bank.wait_for("the rollout waits for a vote", nodes_to_trust)
    user.wait_until_healthy()

    with user.tool.repository.editing(MANIFEST) as network:
        network["metadata"]["labels"] = {"team": "payments"}
    user.commit("Label the network while it waits for the vote")
    user.wait_until_healthy()
    assert bank.object()["metadata"]["labels"]["team"] == "payments"
    assert nodes_to_trust(bank.status())

    bank.let_members_act_until("the rollout is complete", lambda status: status["rollout"]["phase"] == "Complete", 240)
    assert old.isdisjoint(bank.serving())
    user.wait_until_healthy()
    assert bank.missing() == []


def roll_out_without_votes(user: User) -> None:
    bank, old = user.bank, set(user.bank.serving())
    user.edit_spec(env=[{"name": "RELEASE", "value": "good"}])
    user.commit("Roll out a good release")
    bank.wait_for("every node is new", lambda status: is_settled(status) and old.isdisjoint(bank.trusted()), 480)
    user.tool.refresh(App.NETWORK)
    user.wait_until_healthy()
    assert bank.missing() == []


def lose_quorum_and_recover(user: User) -> None:
    bank = user.bank
    bank.kill(*bank.serving()[:2])
    bank.wait_for_phase("AwaitingMembers")
    user.provoke_self_heal()
    user.check_not_healthy()
    bank.let_members_recover()
    user.tool.refresh(App.NETWORK)
    user.wait_until_healthy()
    bank.writer.wait_for_more()
    assert bank.missing() == []


def survive_prune(user: User) -> None:
    repository, before = user.tool.repository, user.serving_uids()
    with repository.editing(f"{BASE}/kustomization.yaml") as kustomization:
        kustomization["resources"].remove("network.yaml")
    user.commit("Remove the network by mistake")
    user.wait_for_report("cannot be pruned", lambda report: not report.synced and REFUSAL in report.message)
    assert user.serving_uids() == before

    with repository.editing(f"{BASE}/kustomization.yaml") as kustomization:
        kustomization["resources"].append("network.yaml")
    user.commit("Add the network again")
    user.wait_until_healthy()


def survive_forced_typo(user: User) -> None:
    repository, before = user.tool.repository, user.serving_uids()
    with user.tool.forcing():
        with repository.editing(MANIFEST) as network:
            size, network["spec"]["storage"]["size"] = network["spec"]["storage"]["size"], "20GB"
        user.commit("Expand the volumes, with a typo")
        user.wait_for_report("cannot be replaced", lambda report: not report.synced and REFUSAL in report.message)
        assert user.serving_uids() == before

    with repository.editing(MANIFEST) as network:
        network["spec"]["storage"]["size"] = size
    user.commit("Revert the typo")
    user.wait_until_healthy()


def restore_into_empty_namespace(user: User) -> None:
    bank = user.bank
    bank.check_nothing_is_missing()
    first_key = bank.status()["service"]["firstPublicKey"]
    _back_up(bank)
    with pytest.raises(KubectlFailed, match=REFUSAL):
        bank.kubectl.delete("namespace", [NAMESPACE])
    with user.tool.suspended():
        user.patch_spec(deletionProtection=False)
        retry("the namespace is deleted", lambda: bank.kubectl.delete("namespace", [NAMESPACE]))
        bank.setting.faults.recycle_volumes()

    user.tool.refresh(App.NETWORK)
    user.create_secrets()
    bank.adopt()
    bank.wait_for("approval is required", lambda status: status["reason"] == "ApprovalRequired")
    user.check_not_healthy()
    bank.run_approval_command()
    bank.let_members_act_until("it runs", lambda it: (it["phase"], it["readyNodes"]) == ("Running", "3/3"), 240)
    assert bank.status()["service"]["firstPublicKey"] == first_key
    bank.write()
    assert bank.missing() == []
    print(f"All {len(bank.committed())} committed entries are readable.")


def _back_up(bank: Network) -> None:
    """Back up every committed entry to the destination of the example's schedule."""
    # Before CCF 7.0.0, only a member can close the open ledger chunk.
    bank.consortium.pass_actions(bank.interface(), [trigger_ledger_chunk()])
    [schedule] = bank.kubectl.list("ccfbackupschedules")
    spec = {"network": bank.name, "destination": schedule["spec"]["destination"]}
    bank.kubectl.apply(
        {"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFBackup", "metadata": {"name": "last"}, "spec": spec}
    )
    bank.kubectl.run("wait", "ccfbackup/last", "--for=condition=Complete", "--timeout=120s", timeout=150)
