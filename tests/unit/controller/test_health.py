from __future__ import annotations

import asyncio
import socket
import threading
from collections.abc import Iterator

import httpx
from prometheus_client import CollectorRegistry, Metric
from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from ccf_operator.controller import health


class Slow(Collector):
    """Takes until it is released, and says whether it was."""

    def __init__(self) -> None:
        self.begun, self.released = threading.Event(), threading.Event()

    def collect(self) -> Iterator[Metric]:
        self.begun.set()
        yield GaugeMetricFamily("released", "", value=self.released.wait(20))


async def test_the_operator_goes_on_while_it_is_scraped() -> None:
    registry, slow = CollectorRegistry(), Slow()
    registry.register(slow)
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    async with (
        health.serving(port, lambda: 0, lambda: 0, lambda: (), registry),
        httpx.AsyncClient(base_url=f"http://127.0.0.1:{port}", trust_env=False, timeout=60) as client,
    ):
        scrape = asyncio.create_task(client.get(health.METRICS))
        await asyncio.to_thread(slow.begun.wait)
        assert (await client.get(health.LIVE)).is_success
        slow.released.set()
        assert "released 1.0" in (await scrape).text
