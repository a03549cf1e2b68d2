"""Kubernetes nodes are drained, as during a cluster upgrade, while a client writes."""

import re
from collections.abc import Callable, Iterator

import pytest

from e2e.harness.environment import Environment, install
from e2e.harness.network import Network
from e2e.harness.operator_member import NewNetwork
from e2e.harness.operator_member import governed as governed
from support.required_actions import required


@pytest.fixture(autouse=True)
def uncordoned(environment: Environment) -> Iterator[None]:
    """Uncordon all Kubernetes nodes after the scenario."""
    yield
    kubectl = environment.setting.kubectl
    kubectl.run("uncordon", *kubectl.names("nodes"))


@pytest.mark.extended
@pytest.mark.alone
def test_a_network_survives_a_drain_and_an_attempt_to_uninstall_the_operator(
    governed: NewNetwork, environment: Environment
) -> None:
    bank = governed()
    _drain_in_turn(bank, [bank.machine_of(bank.primary())])
    pods = bank.running_pod_uids()
    _try_to_uninstall(bank, environment)
    bank.wait_for_recovered(recoveries=0)
    serving = {pod["metadata"]["uid"] for pod in bank.pods() if pod["metadata"]["name"] in bank.serving()}
    assert serving <= pods
    bank.check_nothing_is_missing()


@pytest.mark.extended
@pytest.mark.alone
def test_service_keeps_committing_while_each_host_is_drained_twice(
    governed: NewNetwork, measured: Callable[[str, object], None]
) -> None:
    bank = governed()
    before = set(bank.serving())
    machines = sorted({bank.machine_of(node) for node in before})
    assert len(machines) == 3
    _drain_in_turn(bank, machines * 2)
    assert not before & set(bank.serving())
    measured("longest pause of commits", f"{bank.writer.longest_pause():.1f} s")
    bank.check_nothing_is_missing()


def _drain_in_turn(bank: Network, machines: list[str]) -> None:
    """Drain and uncordon each Kubernetes node. The operator must replace its CCF nodes without a manual step."""
    _hold_evictions(bank)
    for machine in machines:
        _drain(bank, machine)
        assert not required(bank.status())
        assert machine not in {bank.machine_of(node) for node in bank.trusted()}
        bank.kubectl.run("uncordon", machine)
        bank.write()

    bank.wait_for("all nodes serve", lambda status: status["readyNodes"] == "3/3")
    unplanned = [it["message"] for it in bank.events() if (it["reason"], it["type"]) == ("NodeEnded", "Warning")]
    assert unplanned == [], "no node is evicted before it is retired"
    assert bank.status()["recoveries"] == 0


def _try_to_uninstall(bank: Network, environment: Environment) -> None:
    """Check that `helm uninstall` fails and names the network. Then run the rollback that it suggests."""
    refused = environment.uninstall()
    output = refused.stdout + refused.stderr
    assert refused.returncode != 0
    assert f"{bank.kubectl.namespace}/{bank.name}" in output
    rollback = re.search(r"helm (rollback [\w-]+ \d+ --namespace [\w-]+)", output)
    assert rollback is not None, output
    environment.setting.kubectl.shell(f"{environment.helm} {rollback.group(1)}")
    install(environment)


def _hold_evictions(bank: Network) -> None:
    """Block evictions. Otherwise, kubectl evicts the pod before the operator sees the cordon."""
    # Without Manual, a rebalance onto each uncordoned Kubernetes node would overlap with the next drain.
    bank.kubectl.apply(bank.manifest(rollout={"evictions": "AfterReplacement", "rebalance": "Manual"}))
    bank.kubectl.run("wait", f"pdb/{bank.name}-trusted", "--for=jsonpath={.status.disruptionsAllowed}=0")


def _drain(bank: Network, machine: str) -> None:
    command = ("drain", machine, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=300s")
    bank.kubectl.run(*command, timeout=310)
