import asyncio
import socket
import threading

import httpx

from ccf_operator.controller import health


class BlockingMetrics:
    """Blocks a scrape until it is released, and reports whether that happened before the timeout."""

    def __init__(self) -> None:
        self.begun, self.released = threading.Event(), threading.Event()

    def exposition(self) -> bytes:
        self.begun.set()
        return b"released %d" % self.released.wait(20)


async def test_liveness_endpoint_responds_during_a_slow_metrics_scrape() -> None:
    slow = BlockingMetrics()
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    async with (
        health.serving(port, lambda: 0, lambda: 0, lambda: (), slow.exposition),
        httpx.AsyncClient(base_url=f"http://127.0.0.1:{port}", trust_env=False, timeout=60) as client,
    ):
        scrape = asyncio.create_task(client.get(health.METRICS))
        await asyncio.to_thread(slow.begun.wait)
        assert (await client.get(health.LIVE)).is_success
        slow.released.set()
        assert "released 1" in (await scrape).text
