"""An unreachable Kubernetes node is not proof that its CCF node has terminated."""

from datetime import UTC, datetime

import pytest

from e2e.harness.kubectl import Object
from e2e.harness.network import INTACT_RESULTS, Network
from e2e.harness.running_agents import running_agents
from e2e.harness.waiting import eventually, throughout
from support.required_actions import required

pytestmark = [pytest.mark.extended, pytest.mark.alone]

SHORT_DEADLINES = {"quorumLossWindow": "3s", "startDeadline": "10s"}


def test_standing_approval_reopens_the_service_after_two_hosts_are_declared_out_of_service(network, setting, measured):
    spec = {
        "storage": {"storageClassName": setting.faults.ext4_volumes()},
        "pods": {"hostSpread": "Preferred"},  # All new nodes must fit on the one Kubernetes node that is left.
        "recovery": SHORT_DEADLINES | {"standingApproval": {"outOfService": {"rpo": "10m"}}},
    }
    bank = network(spec=spec).open_with_writer()
    survivor = bank.primary()  # A backup can lack the last commits, which this approval would accept.
    volume = bank.volume_of(survivor)
    destroyed = [bank.machine_of(name) for name in bank.trusted() if name != survivor]
    with running_agents(bank):
        before = bank.uids()
        setting.faults.power_off(*destroyed)
        suspected = bank.wait_for("the status asks for the taint", lambda s: required(s) == "ReleaseMachines")
        assert (suspected["quorum"]["verdict"], suspected.get("attempt")) == ("Suspected", None)
        assert before <= bank.uids()

        tainted = datetime.now(UTC)
        for machine in destroyed:
            setting.faults.put_out_of_service(bank.kubectl, machine)
        [attempt] = bank.wait_for_unattended_recovery()["history"]
    measured("open after the taint", bank.open_after(tainted))
    assert (attempt["winnerVolume"], attempt["approval"]["standing"]) == (volume, "OutOfService")
    bank.check_nothing_is_missing()


def test_disconnected_kubelets_cause_no_recovery_and_do_not_block_one(network):
    """If the operator's pod is on a disconnected Kubernetes node, a second operator starts while the first runs."""
    bank = network(spec={"recovery": SHORT_DEADLINES}).open_with_writer()
    faults, before = bank.setting.faults, bank.uids()
    one, two, survivor = bank.trusted()
    volume = bank.volume_of(survivor)
    bank.kubectl.apply(_pod_that_tolerates_nothing(bank, bank.machine_of(one)))
    eventually("the control pod runs", lambda: _runs(bank, CONTROL), within=60)
    for name in (one, survivor):
        faults.cut_api(bank.machine_of(name))
    eventually("a pod that tolerates nothing is evicted", lambda: _is_deleted(bank, CONTROL), within=120)
    bank.writer.wait_for_more()
    throughout("no CCF pod is evicted, and no recovery starts", lambda: _untouched(bank, before), during=5)

    faults.restore_api(bank.machine_of(one))
    bank.kill(one, two)
    results = {c["volume"]: c["result"] for c in bank.wait_for_winner(within=120)["candidates"]}
    assert results.pop(volume) == "Unreachable"
    assert set(results.values()) <= INTACT_RESULTS
    faults.restore_api()
    bank.let_members_recover()  # The vote does not wait for the joiner on the returning Kubernetes node.
    eventually("the survivor's pod is deleted", lambda: not bank.kubectl.exists("pod", survivor), within=60)
    bank.check_nothing_is_missing()


CONTROL = "control"


def _pod_that_tolerates_nothing(bank: Network, machine: str) -> Object:
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": CONTROL},
        "spec": {
            "nodeName": machine,
            "containers": [
                {
                    "name": "sleep",
                    "image": bank.setting.image,
                    "command": ["sleep", "3600"],
                    "imagePullPolicy": "IfNotPresent",
                }
            ],
        },
    }


def _runs(bank: Network, pod: str) -> bool:
    return bool(bank.kubectl.get("pod", pod)["status"]["phase"] == "Running")


def _is_deleted(bank: Network, pod: str) -> bool:
    return "deletionTimestamp" in bank.kubectl.get("pod", pod)["metadata"]


def _untouched(bank: Network, before: set[str]) -> bool:
    deleted = [pod["metadata"]["name"] for pod in bank.pods() if pod["metadata"].get("deletionTimestamp")]
    return bank.uids() == before and not deleted and not bank.status().get("attempt")
