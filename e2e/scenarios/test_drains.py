"""Machines are drained one after the other, as for an upgrade of the cluster, and clients go on."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from e2e.harness.environment import Environment
from e2e.harness.network import Network
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed
from required_actions import required


@pytest.fixture(autouse=True)
def uncordoned(environment: Environment) -> Iterator[None]:
    """All machines take pods again afterwards."""
    yield
    kubectl = environment.setting.kubectl
    kubectl.run("uncordon", *kubectl.names("nodes"))


@pytest.mark.extended
@pytest.mark.alone
def test_each_machine_is_drained_twice_and_nobody_touches_anything(
    governed: NewNetwork, measured: Callable[[str, object], None]
) -> None:
    bank = governed()
    _hold_evictions(bank)
    before = set(bank.serving())
    machines = sorted({bank.machine_of(node) for node in before})
    assert len(machines) == 3
    asked: list[str] = []

    for machine in machines * 2:
        _drain(bank, machine)
        asked += filter(None, [required(bank.status())])
        assert machine not in {bank.machine_of(node) for node in bank.trusted()}
        bank.kubectl.run("uncordon", machine)
        bank.write()

    bank.wait_for("all nodes serve", lambda status: status["readyNodes"] == "3/3")
    assert not before & set(bank.serving())
    assert asked == []
    unplanned = [it["message"] for it in bank.events() if (it["reason"], it["type"]) == ("NodeEnded", "Warning")]
    assert unplanned == [], "no node is evicted before it is retired"
    measured("longest pause of commits", f"{bank.writer.longest_pause():.1f} s")
    assert bank.status()["recoveries"] == 0
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_a_machine_can_be_drained_though_no_other_can_take_its_node(governed: NewNetwork) -> None:
    bank = governed()
    _hold_evictions(bank)
    apart = '{"spec": {"pods": {"hostSpread": "Required"}}}'
    bank.kubectl.run("patch", "ccf", bank.name, "--type=merge", "--patch", apart)
    [node, *_] = bank.serving()
    machine = bank.machine_of(node)

    with ThreadPoolExecutor(1) as beside:
        drained = beside.submit(_drain, bank, machine)
        bank.wait_for("the rollout waits for a pod that cannot be scheduled", _waits_for_scheduling)
        assert node in bank.serving()
        drained.result()
    bank.write()

    bank.kubectl.run("uncordon", machine)
    bank.wait_for("three nodes serve again", lambda status: status["readyNodes"] == "3/3")
    assert machine in {bank.machine_of(one) for one in bank.serving()}
    assert bank.status()["recoveries"] == 0
    bank.check_nothing_is_missing()


def _waits_for_scheduling(status: dict[str, Any]) -> bool:
    is_unscheduled = any(record.get("state") == "Unscheduled" for record in status["nodes"])
    return is_unscheduled and (status.get("rollout") or {}).get("phase") == "Waiting"


def _hold_evictions(bank: Network) -> None:
    """Else kubectl evicts sooner than anybody can see that the machine is cordoned."""
    # Without Manual, a rebalance onto each uncordoned Kubernetes node would overlap with the next drain.
    bank.kubectl.apply(bank.manifest(rollout={"evictions": "AfterReplacement", "rebalance": "Manual"}))
    bank.kubectl.run("wait", f"pdb/{bank.name}-trusted", "--for=jsonpath={.status.disruptionsAllowed}=0")


def _drain(bank: Network, machine: str) -> None:
    command = ("drain", machine, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=300s")
    bank.kubectl.run(*command, timeout=310)
