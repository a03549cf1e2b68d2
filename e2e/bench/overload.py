"""Overloads the recommended network, with the operator's limits and with those of CCF."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, contextmanager
from functools import partial
from typing import Any

import httpx

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.model import names
from e2e.bench import burst
from e2e.bench.__main__ import say
from e2e.bench.burst import Load
from e2e.bench.filled_network import new_network
from e2e.bench.footprint import peak_memory_of_container
from e2e.bench.rollout_load import answers_during_rollout
from e2e.bench.slow_disks import limit_writes
from e2e.harness.client import Journal, connect
from e2e.harness.environment import Environment
from e2e.harness.network import Network
from e2e.harness.recommended_setup import operator_member_objects, recommended_network

LIMITS_OF_CCF = {"consensus": {"maxUncommittedTxCount": 10_000}, "memory": {"circuitSize": "16MB"}}
BURST_RATE, LONG_BURST_SECONDS = 3000, 300
LARGE, HUGE = 20_000, 1_000_000
"""Bytes of a value."""


def measure_bursts(environment: Environment, size: int, writes: int, seconds: int) -> Iterator[str]:
    """Time bursts of values with `size` bytes, within `slow_disks`."""
    load = Load(size, seconds, BURST_RATE)
    for label, limits in (("the operator's limits", {}), ("CCF's limits", LIMITS_OF_CCF)):
        say(f"bursts with {label}")
        with _recommended(environment, limits) as network:
            yield f"{label}, burst: {_describe(send(network, load))}"
            primary = network.primary()
            limit_writes(writes, except_on=network.machine_of(primary))
            kill = partial(network.kill, primary)
            gap = _with_nodes(network, partial(burst.gap_after_kill, load=load, kill=kill))
            yield f"{label}, slow backups and a killed primary: no commit for {gap:.1f} s"
        limit_writes(writes)
        with _recommended(environment, limits) as network:
            yield f"{label}, slow backups and values of {LARGE} bytes: {_memory_of_nodes(network, writes, seconds)}"
        limit_writes(writes)


def _memory_of_nodes(network: Network, writes: int, seconds: int) -> str:
    """No commit is timed, because a backup at its limit drops heartbeats, and an election would end that client."""
    primary, backups, view = network.primary(), network.backups(), _view(network)
    limit_writes(writes, except_on=network.machine_of(primary))
    load = Load(LARGE, seconds, BURST_RATE)
    _with_nodes(network, lambda node, _backups: burst.start(node, load))
    memory = peak_memory_of_container(network, primary, "ccf")
    of_backups = max(peak_memory_of_container(network, node, "ccf") for node in backups)
    return (
        f"the primary needs {memory / 2**20:.0f} MiB, a backup needs {of_backups / 2**20:.0f} MiB, "
        f"and the view went from {view} to {_view(network)}"
    )


def _view(network: Network) -> int:
    return int(network.interface().ask(lambda client: client.get("/node/network"))["current_view"])


def measure_long_burst(environment: Environment, size: int) -> Iterator[str]:
    """Raise an error unless the network reports the overload, and keeps its nodes and its commits."""
    with _recommended(environment, {}) as network:
        pods = network.running_pod_uids()
        with network.writer, ThreadPoolExecutor() as pool:
            began, sending = time.monotonic(), pool.submit(send, network, Load(size, LONG_BURST_SECONDS, BURST_RATE))
            network.wait_for("the status reports the overload", _is_overloaded, LONG_BURST_SECONDS)
            yield f"the status reports the overload after {time.monotonic() - began:.0f} s"
            result = sending.result()
            network.writer.wait_for_more()
        if not pods <= network.running_pod_uids() or network.status()["recoveries"] or network.missing():
            raise RuntimeError(f"the burst has cost a node or a commit: {network.status_text()}")
        yield f"burst of {LONG_BURST_SECONDS} s: {_describe(result)}"
        yield f"every node and all {len(network.committed())} recorded commits remain"


def _is_overloaded(status: dict[str, Any]) -> bool:
    return any(one["reason"] == ObstacleReason.OVERLOADED for one in status.get("obstacles", ()))


def measure_refusals(environment: Environment, size: int, seconds: int) -> Iterator[str]:
    """Count the refusals at half of the rate that the disks sustain."""
    with _recommended(environment, {"snapshots": {"timeInterval": "10s"}}) as network:
        for one in (size, LARGE, HUGE):
            rate = send(network, Load(one, seconds // 2)).throughput / 2
            result = send(network, Load(one, seconds, rate))
            yield f"{rate:.1f} values of {one} bytes a second, with snapshots: {_describe(result)}"
            if one == size:
                yield f"the same during a rollout: {dict(answers_during_rollout(network, rate, size))}"


def send(network: Network, load: Load) -> burst.Result:
    """Send the load to the primary, and wait until it is committed."""
    return _with_nodes(network, lambda primary, _backups: burst.run(primary, load))


@contextmanager
def _recommended(environment: Environment, changes: dict[str, object]) -> Iterator[Network]:
    with new_network(environment) as placeholder:
        setting = placeholder.setting
        network = recommended_network(setting, storage_class=setting.faults.ext4_volumes())
        network.spec |= changes
        network.kubectl.apply(*operator_member_objects(network))
        yield network.open()


def _with_nodes[T](network: Network, operation: Callable[[Journal, list[Journal]], Awaitable[T]]) -> T:
    """Run an operation with connections to the primary and the backups."""
    interfaces = [network.interface(node) for node in (network.primary(), *network.backups())]

    async def run() -> T:
        async with AsyncExitStack() as stack:
            journals = []
            for one in interfaces:
                address = stack.enter_context(one.connectivity.to(one.kubectl, one.pod, names.CLIENT_PORT))
                journals.append(await stack.enter_async_context(connect(one, address, burst.PATIENCE)))
            return await operation(journals[0], journals[1:])

    try:
        return asyncio.run(run())
    except httpx.HTTPStatusError as error:
        raise RuntimeError(f"{error.request.url} answered {error.response.text}") from error


def _describe(result: burst.Result) -> str:
    answers = result.answers
    return f"{answers.accepted} accepted, {answers.refused} refused, worst commit after {result.worst_latency:.1f} s"
