"""Writes at a steady rate during a rollout. h2load aborts if a node closes its connection, so the client is httpx."""

import asyncio
import itertools
from collections import Counter
from dataclasses import replace
from typing import Any

import httpx

from ccf_operator.model import names
from e2e.bench.burst import PATIENCE
from e2e.bench.h2load import CONNECTIONS
from e2e.harness.client import Journal, connect
from e2e.harness.client_events import is_settled
from e2e.harness.network import Network


def answers_during_rollout(network: Network, per_second: float, size: int) -> Counter[str]:
    """Replace every node while clients write through the client Service. Count the answers of each kind."""
    service, before = names.client_service(network.name), set(network.serving())
    address = f"{network.kubectl.get('service', service)['spec']['clusterIP']}:{names.CLIENT_PORT}"
    interface, answers = network.interface(), Counter[str]()

    def is_replaced(status: dict[str, Any]) -> bool:
        return is_settled(status) and before.isdisjoint(pod["metadata"]["name"] for pod in network.pods())

    def roll_out() -> None:
        network.kubectl.apply(network.manifest(logLevel="Fail"))
        network.wait_for("every node is replaced", is_replaced, PATIENCE)

    async def write(rollout: asyncio.Task[None]) -> None:
        clock = asyncio.get_running_loop().time
        async with connect(interface, address) as connected:
            journal = replace(connected, server_name=f"{service}.{network.kubectl.namespace}.svc")
            for due in itertools.count(clock(), CONNECTIONS / per_second):
                if rollout.done():
                    return
                await asyncio.sleep(due - clock())
                answers[await _outcome(journal, size)] += 1

    async def run() -> None:
        rollout = asyncio.create_task(asyncio.to_thread(roll_out))
        await asyncio.gather(rollout, *(write(rollout) for _ in range(CONNECTIONS)))

    asyncio.run(run())
    return answers


async def _outcome(journal: Journal, size: int) -> str:
    try:
        await journal.write("load", "x" * size)
    except httpx.HTTPStatusError as error:
        return f"{error.response.status_code} {error.response.json()['error']['code']}"
    except httpx.TransportError as error:
        return type(error).__name__
    return "accepted"
