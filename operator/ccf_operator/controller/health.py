"""What the operator says over HTTP: that it lives, whether it is ready to look after networks, and its metrics."""

from __future__ import annotations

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
    """Serve all pages on `port` of every address.

    `/healthz` answers as long as the event loop turns, with how many networks are `watched`, and how many of them a
    pass has `observed`. `/readyz` is 200 where there are no `problems`, else 503; either way its
    body, JSON, names them: `{"ready": false, "problems": ["..."]}`. `/metrics` has what `metrics` returns, in
    Prometheus' text format.
    """

    async def live(_: web.Request) -> web.Response:
        return web.json_response({"networks": watched(), "observed": observed(), "now": datetime.now(UTC).isoformat()})

    async def ready(_: web.Request) -> web.Response:
        found = problems()
        return web.json_response({"ready": not found, "problems": list(found)}, status=503 if found else 200)

    async def measured(_: web.Request) -> web.Response:
        # The first time it takes seconds for a thousand networks, in which nodes that answer would pass for silent.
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
