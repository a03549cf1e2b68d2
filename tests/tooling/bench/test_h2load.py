"""The benchmark's client does not count a refused one as a write."""

import asyncio
import itertools
import shutil

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer

from e2e.bench import h2load

pytestmark = pytest.mark.skipif(shutil.which("h2load") is None, reason="h2load is not installed")


async def post(*statuses: int) -> tuple[h2load.Answers, list[object]]:
    """Answer with the statuses in turn, and return the client's counts and the bodies."""
    received, turns = [], itertools.cycle(statuses)

    async def journal(request: web.Request) -> web.Response:
        assert request.content_type == "application/json"
        received.append(await request.json())
        return web.Response(status=next(turns))

    application = web.Application()
    application.router.add_post("/app/journal", journal)
    async with TestServer(application) as server:
        return await asyncio.to_thread(h2load.post, str(server.make_url("/app/journal")), {"key": "k"}, 2), received


async def test_refused_requests_are_counted_apart() -> None:
    answers, received = await post(200, 503, 503, 503)

    assert 0 < answers.accepted < answers.refused
    assert received == [{"key": "k"}] * len(received)


@pytest.mark.parametrize("statuses", [[503], [200, 404]])
async def test_run_without_a_write_or_with_a_wrong_request_stops_the_benchmark(statuses) -> None:
    with pytest.raises(RuntimeError, match="did not succeed"):
        await post(*statuses)
