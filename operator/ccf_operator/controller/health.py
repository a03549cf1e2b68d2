"""Serves the operator's liveness probe, readiness probe and metrics over HTTP."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from datetime import UTC, datetime

from aiohttp import web
from prometheus_client.exposition import CONTENT_TYPE_PLAIN_0_0_4

LIVE, READY, METRICS = "/healthz", "/readyz", "/metrics"


@asynccontextmanager
async def serving(
    port: int,
    watched: Callable[[], int],
    observed: Callable[[], int],
    problems: Callable[[], tuple[str, ...]],
    metrics: Callable[[], bytes],
) -> AsyncIterator[None]:
    """Serve the endpoints on `port` on all addresses.

    `/healthz` responds as long as the event loop runs. It reports how many networks are `watched`, and how many of them
    a reconcile has `observed`. `/readyz` returns 200 if there are no `problems`, and 503 otherwise. Its JSON body lists
    them: `{"ready": false, "problems": ["..."]}`. `/metrics` returns the result of `metrics`, in the Prometheus text
    format.
    """

    async def live(_: web.Request) -> web.Response:
        return web.json_response({"networks": watched(), "observed": observed(), "now": datetime.now(UTC).isoformat()})

    async def ready(_: web.Request) -> web.Response:
        found = problems()
        return web.json_response({"ready": not found, "problems": list(found)}, status=503 if found else 200)

    async def measured(_: web.Request) -> web.Response:
        # The first scrape of a thousand networks takes seconds. If it blocked the event loop, healthy nodes would
        # appear unresponsive.
        body = await asyncio.to_thread(metrics)
        return web.Response(body=body, headers={"Content-Type": CONTENT_TYPE_PLAIN_0_0_4})

    application = web.Application()
    application.router.add_get(LIVE, live)
    application.router.add_get(READY, ready)
    application.router.add_get(METRICS, measured)
    runner = web.AppRunner(application, handle_signals=False, access_log=None, shutdown_timeout=1.0)
    await runner.setup()
    try:
        await web.TCPSite(runner, None, port).start()
        yield
    finally:
        await runner.cleanup()
