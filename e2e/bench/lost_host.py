"""`python -m e2e.bench.lost_host [--runs 3]`: compare an ordinary recovery with one while a host stays down.

The network has default settings. In each run, two CCF processes are killed and leave complete ledgers. The third node
still runs, or its host has lost power before. It needs the local test cluster.
"""

import argparse
import sys
from collections.abc import Iterator
from enum import StrEnum
from pathlib import Path
from statistics import median

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from e2e.bench import by_operator
from e2e.bench.filled_network import new_network, report
from e2e.bench.milestones import Milestone
from e2e.bench.recorder import Recorder
from e2e.bench.setup import Marks, Setup
from e2e.harness.environment import OPERATOR_NAMESPACE, Environment
from e2e.harness.network import Network


class Host(StrEnum):
    """The state of the third node's host."""

    UP = "up"
    DOWN = "down"
    OUT_OF_SERVICE = "out of service"


def measure(environment: Environment, runs: int) -> Iterator[str]:
    """Yield a line for each recovery, and then the differences between the medians."""
    opened: dict[Host, list[float]] = {host: [] for host in Host}
    for host in [*Host] * runs:
        with new_network(environment) as network:
            try:
                took = _recover(network.open(), host)
            finally:
                network.setting.faults.heal()
        opened[host].append(took[Milestone.OPEN])
        steps = ", ".join(f"{milestone} {took[milestone]:.1f}" for milestone in Milestone if milestone in took)
        yield f"third host {host}, seconds after the loss: {steps}"
    for host in (Host.DOWN, Host.OUT_OF_SERVICE):
        delay = median(opened[host]) - median(opened[Host.UP])
        yield f"third host {host}: {delay:+.1f} s compared with an ordinary recovery (aim: at most +15)"


def operator_hosts(network: Network) -> set[str]:
    """Return the Kubernetes nodes that run the operator."""
    return {pod["spec"].get("nodeName") for pod in network.kubectl.within(OPERATOR_NAMESPACE).list("pods")}


def lose_host(network: Network, machine: str) -> None:
    """Cut the power of a Kubernetes node, and wait until Kubernetes has noticed."""
    network.setting.faults.power_off(machine)
    network.kubectl.run("wait", f"node/{machine}", "--for=condition=Ready=Unknown", "--timeout=60s", timeout=90)


def _recover(network: Network, host: Host) -> Marks:
    operators = operator_hosts(network)
    third, *others = sorted(network.trusted(), key=lambda node: network.machine_of(node) in operators)
    machine = network.machine_of(third)
    network.write(5)
    if host is not Host.UP:
        lose_host(network, machine)
    if host is Host.OUT_OF_SERVICE:
        network.setting.faults.put_out_of_service(network.kubectl, machine)
    with Recorder(network.kubectl) as recorder:
        setup = Setup(network, recorder, network.object(), killed=others, survivor=third)
        zero = setup.kill()
        _, marks = by_operator.recover(setup)
    return {milestone: at - zero for milestone, at in marks.items()}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, choices=range(1, 10), default=3, help="recoveries of each kind")
    given = parser.parse_args()
    sys.exit(report(lambda environment: measure(environment, given.runs), enforces_policies=True))
