"""The operator is killed, frozen or lost with its Kubernetes node, and the recovery continues."""

import time
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from e2e.harness.environment import Environment, install
from e2e.harness.network import INTACT_RESULTS, Network
from e2e.harness.operator import Operator
from e2e.harness.tx_ids import TxID, tx_id
from e2e.harness.waiting import eventually

NewNetwork = Callable[..., Network]
Measured = Callable[[str, object], None]


@pytest.mark.extended
@pytest.mark.alone
def test_operator_killed_at_each_step_recovers_and_a_later_loss_requires_approval(
    network: NewNetwork, operator: Operator
) -> None:
    bank = network().open_with_writer()
    _recover_while_the_operator_is_killed(bank, operator)
    _lose_only_the_announced_entries(bank, operator)


def _recover_while_the_operator_is_killed(bank: Network, operator: Operator) -> None:
    bank.kill(*bank.trusted()[:2])
    killed_at = _kill_at_each_step_until(bank, operator, ("AwaitingMembers", "AcceptService"))
    winner = bank.status()["attempt"]["winner"]
    bank.accept_recovery()
    killed_at += _kill_at_each_step_until(bank, operator, ("Running", "Running"))
    status = bank.wait_for_recovered()
    assert len(killed_at) >= 4
    assert ("AwaitingMembers", "AcceptService") in killed_at
    assert [past["number"] for past in status["history"]] == [1], "the operator must continue the same attempt"
    assert status["history"][0]["winnerVolume"] == winner["volume"]
    assert status["history"][0]["txID"] == winner["txID"]
    bank.writer.wait_for_more()
    assert bank.missing() == []


def _lose_only_the_announced_entries(bank: Network, operator: Operator) -> None:
    """Destroy all volumes but a lagging one while the operator is stopped, and approve the recovery."""
    lagging = next(name for name in bank.trusted() if name != bank.primary())
    volume = bank.volume_of(lagging)
    bank.kill(lagging)
    bank.wait_for("the node's exit is noticed", lambda s: s["reason"] == "NodesEnded")
    beyond = tx_id(bank.writer.wait_for_more(10).committed[-1].tx_id)
    bank.wait_for("the high-water mark is beyond the lagging ledger", lambda s: _high_water_mark(s) >= beyond)
    mark = bank.status()["highWaterMark"]["txID"]
    with operator.stopped():
        bank.lose_all_volumes_but(volume)
    blocked = bank.wait_for_phase("Blocked")
    assert blocked["reason"] == "ApprovalRequired"
    assert any(blocked["attempt"]["baseHighWaterMark"] in reported for reported in blocked["attempt"]["possibleLoss"])
    before, approved = bank.committed(), bank.run_approval_command()
    status = bank.let_members_recover(recoveries=2)
    recovered = max(status["history"], key=lambda past: past["number"])["txID"]
    assert tx_id(recovered) < tx_id(mark)
    assert any(recovered in reported for reported in approved["possibleLoss"])
    lost = bank.assert_only_approved_loss(before, recovered)
    assert lost, "the scenario is meant to lose something"


def _high_water_mark(status: dict[str, Any]) -> TxID:
    return tx_id(status["highWaterMark"]["txID"])


def _kill_at_each_step_until(bank: Network, operator: Operator, last: tuple[str, str]) -> list[tuple[str, str]]:
    """Kill the operator each time that the status reaches a new step, up to and including `last`."""
    killed_at: list[tuple[str, str]] = []
    deadline = time.monotonic() + 120
    while last not in killed_at:
        step = _step(bank.status())
        if step is not None and step not in killed_at:
            operator.kill()
            killed_at.append(step)
        assert time.monotonic() < deadline, f"killed at {killed_at}, and no further step followed"
    return killed_at


def _step(status: dict[str, Any]) -> tuple[str, str] | None:
    if not status.get("attempt") and not status.get("history"):
        return None
    return status["phase"], status["reason"]


@pytest.fixture
def two_operators(environment: Environment) -> Iterator[Operator]:
    """A leader and a passive replica, on different Kubernetes nodes."""
    environment.set_chart_value("replicas", 2)
    yield environment.operator
    install(environment)


@pytest.mark.extended
@pytest.mark.alone
def test_passive_replica_recovers_the_network_after_the_leader_host_is_lost(
    network: NewNetwork, two_operators: Operator, measured: Measured
) -> None:
    bank = network(spec={"recovery": {"quorumLossWindow": "3s", "startDeadline": "10s"}}).open_with_writer()
    machine = bank.machine_of(bank.primary())
    leader, primary = two_operators.move_leader_to(machine), bank.primary()
    assert bank.machine_of(primary) == machine
    volume, another = bank.volume_of(primary), next(name for name in bank.trusted() if name != primary)
    before = bank.uids()
    lost = time.monotonic()
    bank.setting.faults.power_off(machine)
    bank.setting.faults.put_out_of_service(bank.kubectl, machine)
    bank.kill(another)
    proven = time.monotonic()
    eventually("another operator leads", lambda: two_operators.leader() not in ("", leader), within=60, every=0.1)
    measured("new leader, after the host was lost", f"{time.monotonic() - lost:.1f} s")
    eventually("a candidate is created", lambda: bank.uids() - before, within=60, every=0.1)
    measured("first candidate created, after the proof", f"{time.monotonic() - proven:.1f} s")
    measured("first candidate created, after the host was lost", f"{time.monotonic() - lost:.1f} s")
    attempt = bank.wait_for_winner()
    results = {candidate["volume"]: candidate["result"] for candidate in attempt["candidates"]}
    assert results.pop(volume) not in INTACT_RESULTS
    assert set(results.values()) <= INTACT_RESULTS
    bank.setting.faults.power_on(machine)
    bank.let_members_recover()  # The vote does not wait for the joiner on the returning Kubernetes node.
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_leader_frozen_past_its_lease_does_not_disrupt_the_recovery_when_it_resumes(
    network: NewNetwork, two_operators: Operator, measured: Measured
) -> None:
    bank = network().open_with_writer()
    leader = two_operators.leader()
    with two_operators.frozen(leader):
        bank.kill(*bank.trusted()[:2])
        bank.wait_for("another operator has begun the recovery", lambda s: (s.get("attempt") or {}).get("candidates"))
        assert two_operators.leader() not in ("", leader)
    attempt = bank.wait_for_winner()
    assert two_operators.leader() != leader
    nodes = [candidate["node"] for candidate in attempt["candidates"]]
    assert len(set(nodes)) == len(nodes) == 3
    bank.accept_recovery()
    status = bank.wait_for_recovered()
    assert [past["number"] for past in status["history"]] == [1]
    assert len(bank.volumes()) == 3
    eventually("three pods are left", lambda: len(bank.pods()) == 3, within=30)
    assert two_operators.count_ready_without_restarts() == 2
    bank.check_nothing_is_missing()

    leader = two_operators.leader()
    deleted_at = time.monotonic()
    two_operators.kubectl.delete("pod", [leader], "--wait=false")
    eventually("another operator leads", lambda: two_operators.leader() not in ("", leader), within=60, every=0.1)
    measured("new leader, after the leader's pod was deleted", f"{time.monotonic() - deleted_at:.1f} s")
