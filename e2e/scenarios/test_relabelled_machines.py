"""A restarted kubelet rejects running pods, because its Kubernetes node no longer matches their node selector."""

from collections.abc import Callable, Iterator
from typing import Any

import pytest

from e2e.harness.network import Network, Setting
from e2e.harness.waiting import eventually
from support.required_actions import required

NewNetwork = Callable[..., Network]

LABEL = "ccf.dev/e2e-pool"


@pytest.fixture
def pool(setting: Setting) -> Iterator[str]:
    """Add a label to all Kubernetes nodes, and yield its value, which is unique to this scenario."""
    value = setting.kubectl.namespace[-20:].strip("-")
    setting.kubectl.run("label", "node", "--all", f"{LABEL}={value}", "--overwrite")
    yield value
    setting.kubectl.run("label", "node", "--all", f"{LABEL}-")


@pytest.mark.extended
@pytest.mark.alone
def test_network_recovers_after_restarted_kubelets_reject_running_pods(network: NewNetwork, pool: str) -> None:
    bank = network(spec={"pods": {"nodeSelector": {LABEL: pool}}}).open_with_writer()
    lost = bank.trusted()[:2]
    machines = [bank.machine_of(node) for node in lost]
    for machine in machines:
        bank.kubectl.run("label", "node", machine, f"{LABEL}-")
    bank.writer.wait_for_more()
    for node in lost:
        bank.setting.faults.freeze(bank.kubectl, node)
    for machine in machines:
        bank.setting.faults.restart_kubelet(machine)
    eventually("both are rejected", lambda: {_reason(bank, node) for node in lost} == {"NodeAffinity"}, within=60)
    status = _wait_for_proven_loss(bank, lost)
    ended = [record["ended"] for record in status["nodes"] if record["name"] in lost and record.get("ended")]
    assert {end["evidence"] for end in ended} == {"ContainerTerminated"}
    assert "NeverStarted" not in bank.status_text()
    eventually(
        "the status explains the rejection",
        lambda: LABEL in bank.status_text() or "affinity" in bank.status_text(),
        within=90,
    )
    bank.kubectl.run("label", "node", "--all", f"{LABEL}={pool}", "--overwrite")
    bank.approve_if_required()
    bank.let_members_recover()
    bank.check_nothing_is_missing()


def _wait_for_proven_loss(bank: Network, rejected: list[str]) -> dict[str, Any]:
    """Wait until both nodes are proven to have terminated, and return the status.

    Depending on a race in the kubelet (observed in 1.34), it reports a termination either automatically or only after
    the pod is deleted. In the second case, the status requires an administrator to delete the pod.
    """
    deleted: set[str] = set()

    def act(status: dict[str, Any]) -> bool:
        if required(status) == "ReleaseMachines":
            pods = set(required(status, "targets")).intersection(rejected) - deleted
            deleted.update(pods)
            bank.kubectl.delete("pod", pods, "--wait=false")
        return bool(status["quorum"]["verdict"] == "Lost")

    return bank.wait_for("both terminations are proven", act)


def _reason(bank: Network, node: str) -> str:
    if not bank.kubectl.exists("pod", node):
        return "NodeAffinity"  # The pod was already rejected, terminated and removed.
    return str(bank.kubectl.get("pod", node)["status"].get("reason", ""))
