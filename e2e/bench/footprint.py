"""Measures the memory and the CPU time of agents that only witness a healthy service. It reads Linux's /proc."""

import os
import time
from collections.abc import Sequence
from pathlib import Path

from e2e.bench.result import Footprint, Load
from e2e.harness.agents import Agent
from e2e.harness.network import Network
from e2e.harness.running_agents import wait_until_witnessed

SECONDS = 20.0
"""The length of each measurement. It is a multiple of the default poll interval."""


def footprints(network: Network, agents: Sequence[Agent]) -> list[Footprint]:
    """Measure the agents of a recovered network, first without a client and then with one that writes continuously."""
    network.wait_for_recovered()
    network.write(1)
    wait_until_witnessed(network, agents)
    processes = [agent.process.pid for agent in agents if agent.process is not None]
    idle = measure(Load.IDLE, processes, SECONDS)
    with network.writer:
        return [idle, measure(Load.COMMITTING, processes, SECONDS)]


def measure(load: Load, processes: Sequence[int], seconds: float) -> Footprint:
    """Return the highest peak memory of the processes, and their mean share of a core during the next `seconds`."""
    began, before = time.monotonic(), sum(map(cpu_seconds, processes))
    time.sleep(seconds)
    used, elapsed = sum(map(cpu_seconds, processes)) - before, time.monotonic() - began
    return Footprint(load, max(map(peak_memory, processes)), used / elapsed / len(processes))


def cpu_seconds(process: int) -> float:
    """Return the user and system time of all threads of a process."""
    fields = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_memory(process: int) -> int:
    """Return the highest resident memory that a process has had, in bytes."""
    fields = dict(line.split(":", 1) for line in Path(f"/proc/{process}/status").read_text().splitlines())
    return int(fields["VmHWM"].split()[0]) * 1024


def peak_memory_of_container(network: Network, pod: str, container: str) -> int:
    """Return the highest resident memory that a container's main process has had, in bytes."""
    status = network.kubectl.run("exec", pod, "--container", container, "--", "grep", "VmHWM", "/proc/1/status")
    return int(status.split()[1]) * 1024
