"""`python -m e2e.bench.plugin`: time the plugin's commands on a healthy network, and with one or two hosts off.

It needs the local test cluster. If `EARLIER_PLUGIN` is the command of another plugin, the runs alternate between both.
"""

import itertools
import os
import shlex
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from e2e.bench.filled_network import new_network, report
from e2e.harness.cli_user import CliUser, prepare_cli_user
from e2e.harness.environment import OPERATOR_NAMESPACE, Environment
from e2e.harness.network import Network
from e2e.harness.recommended_setup import open_recommended

RUNS = 5
PLUGINS = {"current": [sys.executable, "-m", "ccf_operator.cli"]}
if earlier := os.environ.get("EARLIER_PLUGIN"):
    PLUGINS["earlier"] = shlex.split(earlier)


def measure(environment: Environment) -> Iterator[str]:
    """Yield the time of each command."""
    with new_network(environment) as unused, tempfile.TemporaryDirectory() as keys:
        network = open_recommended(unused.setting)
        user = prepare_cli_user(network, Path(keys))
        network.write()
        yield from _time("healthy", user, RUNS, ["status"], ["check"], ["members"])

        faults, (first, second, *_) = network.setting.faults, _hosts_without_operator(network)
        crashing = [node for node in network.serving() if network.machine_of(node) != first]
        try:
            faults.power_off(first)
            network.kill(*crashing)
            network.wait_for_phase("AwaitingMembers")
            yield from _time(
                "recovery with one host off", user, 3, ["status"], ["recovery", "plan"], *_member_commands(user)
            )
            faults.power_off(second)
            yield from _time("two hosts off", user, 3, ["status"])
        finally:
            faults.heal()


def _member_commands(user: CliUser) -> list[list[str]]:
    """Return commands that leave the service closed. `prepare open` has the checks of `open`."""
    cert = ["--cert", user.file(user.bank.consortium.members[0].name, "cert")]
    return [
        ["members"],
        ["proposals"],
        ["prepare", "open", *cert, "--out", "request"],
        ["share", *cert, "--out", "share"],
    ]


def _hosts_without_operator(network: Network) -> list[str]:
    pods = network.kubectl.within(OPERATOR_NAMESPACE).list("pods")
    return sorted({network.machine_of(node) for node in network.serving()} - {pod["spec"]["nodeName"] for pod in pods})


def _time(state: str, user: CliUser, runs: int, *commands: list[str]) -> Iterator[str]:
    for words in commands:
        rounds = [{name: _run(plugin, user, words) for name, plugin in PLUGINS.items()} for _ in range(runs)]
        title = " ".join(itertools.takewhile(lambda word: not word.startswith("-"), words))
        for name in PLUGINS:
            seconds, codes = zip(*(one[name] for one in rounds), strict=True)
            yield (
                f"{state}, {title}, {name}: median {statistics.median(seconds):.2f} s "
                f"({min(seconds):.2f} to {max(seconds):.2f}), exit code {max(codes)}"
            )


def _run(plugin: list[str], user: CliUser, words: list[str]) -> tuple[float, int]:
    """Return the seconds and the exit code. Each run has its own directory, and no record of the service."""
    kubectl = user.bank.kubectl
    with tempfile.TemporaryDirectory() as directory:
        variables = kubectl.environment() | {"KUBECTL": kubectl.program, "XDG_CONFIG_HOME": directory}
        command = [*plugin, *words, user.bank.name, "--namespace", kubectl.namespace]
        began = time.monotonic()
        done = subprocess.run(command, cwd=directory, env=variables, stdin=subprocess.DEVNULL, capture_output=True)
        return time.monotonic() - began, done.returncode


if __name__ == "__main__":
    sys.exit(report(measure, enforces_policies=True))
