"""Nodes stop responding without exiting, in a network that is configured for unattended operation."""

import time
from collections.abc import Callable
from typing import Any

import pytest

from e2e.harness.agents import kill_all
from e2e.harness.cli_user import prepare_cli_user
from e2e.harness.client import status_code
from e2e.harness.connection_leak import leaking_connections
from e2e.harness.governance_address import record_endpoints
from e2e.harness.network import Network, Setting
from e2e.harness.operator import Operator
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed
from e2e.harness.running_agents import running_agents, wait_until_witnessed
from e2e.harness.waiting import eventually, throughout

pytestmark = pytest.mark.ccf_release

Measured = Callable[[str, object], None]

REPLACE_SECONDS, FENCE_SECONDS = 30, 15
"""How long the operator waits before it replaces a node, and before it fences a quorum. Both are the minimum."""
OBSERVATION_SECONDS = REPLACE_SECONDS + 15
"""How long a scenario checks that the operator does not act, after the status has reported the fault."""
SESSION_LIMIT = 20
"""The soft limit. CCF closes further sessions after their TLS handshake, so this leak stays below the hard limit."""

UNATTENDED = {
    "rollout": {"replaceUnresponsiveAfter": f"{REPLACE_SECONDS}s"},
    "recovery": {
        "fenceStuckQuorumAfter": f"{FENCE_SECONDS}s",
        "quorumLossWindow": "5s",
        "standingApproval": {"allVolumesVerified": True, "outOfService": {"rpo": "10m"}},
    },
}


@pytest.fixture
def unattended(governed: NewNetwork) -> NewNetwork:
    """A factory for open networks with an operator member, both waits, both standing approvals and a writer."""
    return lambda **spec: governed(**UNATTENDED, **spec)


def test_service_is_recovered_after_one_node_hangs_and_another_crashes(unattended, measured):
    bank = unattended()
    with running_agents(bank):
        hung, crashed = bank.primary(), bank.backups()[0]
        bank.freeze(hung)
        bank.kill(crashed)
        _check_recovery(bank, measured, "the wait", time.monotonic() + FENCE_SECONDS)


@pytest.mark.extended
@pytest.mark.parametrize("host_spread", ["Preferred", "Required"])
def test_primary_whose_process_hangs_is_replaced(unattended, measured, host_spread):
    """With `Required`, the replacement fits only on the Kubernetes node of the hung one, which must stop first.

    Before CCF 7.0.19, only a `sync` container shows that the disk is not the cause.
    """
    bank = unattended(pods={"hostSpread": host_spread}, storage={"durability": "Periodic"})
    hung = bank.primary()
    bank.freeze(hung)
    _wait_for_replacement(bank, hung, measured)
    _wait_until_deleted(bank, hung)
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.parametrize("durability", ["Periodic", "Synchronous"])
def test_primary_whose_disk_hangs_is_replaced_on_another_volume(unattended, setting, measured, durability):
    bank = unattended(storage=_freezable_storage(setting, durability))
    hung = bank.primary()
    volume = bank.volume_of(hung)
    setting.faults.freeze_disk(bank.kubectl, volume)
    replacement = _wait_for_replacement(bank, hung, measured)
    assert bank.volume_of(replacement) != volume
    _assert_not_considered_terminated(bank, hung)

    setting.faults.thaw_disk(bank.kubectl, volume)
    _wait_until_deleted(bank, hung)
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_backup_whose_pod_stays_terminating_is_replaced_on_another_volume(unattended, setting, measured):
    bank = unattended(storage=_freezable_storage(setting))
    hung = bank.backups()[0]
    volume = bank.volume_of(hung)
    setting.faults.freeze_disk(bank.kubectl, volume)
    bank.writer.wait_for_more(5)  # The process becomes unkillable only when it writes.
    bank.kubectl.delete("pod", [hung], "--wait=false")
    replacement = _wait_for_replacement(bank, hung, measured)
    assert bank.volume_of(replacement) != volume
    _assert_not_considered_terminated(bank, hung)

    setting.faults.thaw_disk(bank.kubectl, volume)
    _wait_until_deleted(bank, hung)
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_backup_that_is_cut_off_from_its_peers_is_replaced(unattended, measured):
    bank = unattended()
    isolated = bank.backups()[0]
    _wait_for_condition(bank, "FailureTolerant", "True")
    bank.isolate(isolated)
    failed_at = time.monotonic()
    _wait_for_condition(bank, "FailureTolerant", "False")
    _wait_for_replacement(bank, isolated, measured, failed_at)
    _wait_until_deleted(bank, isolated)
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_node_on_a_dead_untainted_host_is_replaced_on_another_host(unattended, setting, operator, measured):
    bank = unattended()
    lost, machine = _node_with_its_own_host(bank, operator)
    setting.faults.power_off(machine)
    replacement = _wait_for_replacement(bank, lost, measured)
    assert bank.machine_of(replacement) != machine
    _assert_not_considered_terminated(bank, lost)

    setting.faults.power_on(machine)
    _wait_until_deleted(bank, lost)
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_two_hung_processes_are_recovered_only_on_request(unattended, measured, tmp_path):
    bank = unattended()
    cli, before = prepare_cli_user(bank, tmp_path), bank.running_pod_uids()
    with running_agents(bank):
        bank.freeze(*bank.backups())
        _wait_for_condition(bank, "Ready", "False")
        _assert_no_node_is_stopped(bank, before)
        assert "kubectl ccf recovery start bank" in bank.status()["nextStep"]

        cli.ccf("recovery", "start", "bank", "--yes")
        _check_recovery(bank, measured, "the command", time.monotonic())


@pytest.mark.extended
def test_network_is_not_ready_while_every_node_is_at_its_connection_limit(unattended, measured):
    bank = unattended(clientInterface={"maxOpenSessionsSoft": SESSION_LIMIT, "maxOpenSessionsHard": SESSION_LIMIT + 5})
    before, serving = bank.running_pod_uids(), bank.serving()
    with leaking_connections(bank.interfaces(), SESSION_LIMIT):
        leaked_at = time.monotonic()
        ready = _wait_for_condition(bank, "Ready", "False", within=180)
        measured("not Ready after the leak began", f"{time.monotonic() - leaked_at:.1f} s")
        assert ready["reason"] == "ConnectionLimitReached"
        _assert_no_node_is_stopped(bank, before)
        assert bank.serving() == serving
        bank.writer.wait_for_more()  # Its connection is older than the leak.
    _wait_until_healthy_with(bank, before)
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_service_is_recovered_after_one_disk_hangs_and_the_other_nodes_crash(unattended, setting, measured):
    bank = unattended(storage=_freezable_storage(setting))
    with running_agents(bank):
        primary, (hung, backup) = bank.primary(), bank.backups()
        setting.faults.freeze_disk(bank.kubectl, bank.volume_of(hung))
        bank.writer.wait_for_more(5)
        bank.kill(primary, backup)
        _check_recovery(bank, measured, "the crashes", time.monotonic())


@pytest.mark.extended
@pytest.mark.alone
def test_replaced_node_that_returns_disturbs_neither_a_recovery_nor_the_agents(unattended, setting, operator, measured):
    bank = unattended()
    replaced, machine = _node_with_its_own_host(bank, operator)
    old_interface = bank.interface(replaced)
    with running_agents(bank) as agents:
        setting.faults.cut_api(machine)  # Otherwise, the kubelet kills the process after its removal.
        bank.freeze(replaced)
        _wait_for_replacement(bank, replaced, measured)
        eventually("its pod is Terminating", lambda: _is_terminating(bank, replaced), within=60)
        wait_until_witnessed(bank, agents)

        with record_endpoints(bank) as endpoints:
            kill_all(agents[1:])  # One agent cannot open the service, so the recovery lasts until the node is back.
            bank.kill(*bank.serving()[:2])
            bank.wait_for("a recovery starts", lambda status: status.get("attempt"))
            setting.faults.thaw(bank.kubectl, replaced)
            eventually("the old node responds", lambda: status_code(old_interface, "GET", "/node/state"), within=30)
            for agent in agents[1:]:
                agent.start()
            _wait_for_recovery_without_approval(bank)
        assert replaced not in endpoints
        _assert_not_considered_terminated(bank, replaced)

        bank.writer.wait_for_more()
        wait_until_witnessed(bank, agents)
        for agent in agents:
            assert [entry for entry in agent.audit("Decision") if entry["verdict"] == "Refused"] == []
            assert agent.metrics()["needs_member"] == 0

    recovered = {bank.kubectl.get("pod", node)["metadata"]["uid"] for node in bank.serving()}
    setting.faults.restore_api()
    _wait_until_deleted(bank, replaced)
    _wait_until_healthy_with(bank, recovered, recoveries=1)
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_operator_that_is_cut_off_from_all_nodes_stops_no_node(unattended, operator):
    bank = unattended()
    before = bank.running_pod_uids()
    operator.cut_off_from(bank.kubectl, bank.trusted())
    bank.wait_for("the operator reports the fault", lambda status: status["phase"] != "Running")
    _assert_no_node_is_stopped(bank, before)
    bank.writer.wait_for_more()

    bank.setting.faults.heal_partitions()
    _wait_until_healthy_with(bank, before)
    bank.check_nothing_is_missing()


@pytest.mark.extended
def test_outage_of_the_network_between_all_nodes_stops_no_node(unattended):
    bank = unattended()
    before = bank.running_pod_uids()
    bank.isolate(*bank.trusted())
    _wait_for_condition(bank, "Ready", "False")
    _assert_no_node_is_stopped(bank, before)

    bank.setting.faults.heal_partitions()
    # On some CCF versions, a backup never follows again. The operator may replace that node from now on.
    bank.wait_for_recovered(recoveries=0)
    bank.check_nothing_is_missing()


def _freezable_storage(setting: Setting, durability: str = "Periodic") -> dict[str, str]:
    return {"storageClassName": setting.faults.ext4_volumes(), "durability": durability}


def _node_with_its_own_host(bank: Network, operator: Operator) -> tuple[str, str]:
    """Return a CCF node and its Kubernetes node, which runs neither another CCF node nor the operator."""
    machines = {node: bank.machine_of(node) for node in bank.trusted()}
    used = [*machines.values(), *operator.machines()]
    suitable = [(node, machine) for node, machine in machines.items() if used.count(machine) == 1]
    assert suitable, f"the scheduler did not spread the nodes: {machines}"
    return suitable[0]


def _wait_for_condition(bank: Network, kind: str, value: str, within: float = 120) -> dict[str, Any]:
    def matching(status: dict[str, Any]) -> list[dict[str, Any]]:
        return [one for one in status["conditions"] if (one["type"], one["status"]) == (kind, value)]

    return matching(bank.wait_for(f"{kind} is {value}", matching, within))[0]


def _wait_for_replacement(bank: Network, failed: str, measured: Measured, failed_at: float | None = None) -> str:
    """Wait until one new node has replaced `failed` in CCF's configuration, and return it. The default time is now."""
    due_at = (failed_at or time.monotonic()) + REPLACE_SECONDS
    founders = sorted(bank.pods(), key=lambda pod: pod["metadata"]["creationTimestamp"])[: bank.nodes]
    survivors = {pod["metadata"]["name"] for pod in founders} - {failed}

    def others_serving(status: dict[str, Any]) -> set[str]:
        return {record["name"] for record in status["nodes"] if record.get("serving")} - {failed}

    status = bank.wait_for("a third node serves", lambda status: len(others_serving(status)) == bank.nodes)
    measured("a third node serves after the wait", f"{time.monotonic() - due_at:.1f} s")
    [replacement] = others_serving(status) - survivors
    node_ids = {bank.record(node)["nodeId"] for node in (*survivors, replacement)}
    eventually("the removal is committed", lambda: _configurations(bank, replacement) == [node_ids], within=60)
    bank.wait_for_recovered(recoveries=0)
    assert failed not in bank.serving()
    return replacement


def _configurations(bank: Network, node: str) -> list[set[str]]:
    """Return the node IDs in each consensus configuration that is active on a node."""
    consensus = bank.interface(node).ask(lambda client: client.get("/node/consensus"))
    return [set(configuration["nodes"]) for configuration in consensus["details"]["configs"]]


def _check_recovery(bank: Network, measured: Measured, since: str, since_at: float) -> None:
    """Check that the service reopens with nothing lost, and record how long after `since_at` a client committed."""
    _wait_for_recovery_without_approval(bank)
    bank.check_nothing_is_missing()
    measured(f"a client commits after {since}", f"{bank.writer.resumed_at() - since_at:.1f} s")


def _wait_for_recovery_without_approval(bank: Network) -> None:
    [attempt] = bank.wait_for_recovered(within=180)["history"]
    assert (attempt["result"], attempt.get("approval")) == ("Succeeded", None)


def _assert_no_node_is_stopped(bank: Network, pod_uids: set[str]) -> None:
    def is_untouched() -> bool:
        return bank.running_pod_uids() == pod_uids and not bank.status().get("attempt")

    throughout("the same nodes run, and no recovery starts", is_untouched, during=OBSERVATION_SECONDS)


def _wait_until_healthy_with(bank: Network, pod_uids: set[str], recoveries: int = 0) -> None:
    bank.wait_for_recovered(recoveries)
    _wait_for_condition(bank, "Ready", "True")
    assert bank.running_pod_uids() == pod_uids


def _assert_not_considered_terminated(bank: Network, node: str) -> None:
    """The process may still run, so its pod and its record must remain."""
    assert bank.kubectl.exists("pod", node)
    assert not bank.record(node).get("ended")


def _is_terminating(bank: Network, node: str) -> bool:
    return "deletionTimestamp" in bank.kubectl.get("pod", node)["metadata"]


def _wait_until_deleted(bank: Network, node: str) -> None:
    eventually(f"the pod {node} is deleted", lambda: not bank.kubectl.exists("pod", node), within=120)
