"""Connections to an address that drops attempts. The backend is scripted, so nothing is sent."""

from __future__ import annotations

import asyncio

import httpcore
import pytest

from ccf_operator.ccf import dialing
from ccf_operator.ccf.dialing import PersistentBackend
from ccf_operator.member.connection import connect
from ccf_operator.member.errors import Unreachable
from ccf_operator.member.reading import is_answering


class Stream(httpcore.AsyncMockStream):
    def __init__(self):
        super().__init__([])
        self.is_closed = False

    async def aclose(self):
        self.is_closed = True

    async def start_tls(self, *_arguments):
        raise httpcore.ConnectError("the handshake failed")


class Scripted(httpcore.AsyncNetworkBackend):
    """Gives each attempt the next outcome. Later attempts are dropped."""

    def __init__(self, *outcomes):
        self.outcomes, self.streams, self.timeouts, self.pending = list(outcomes), [], [], 0
        self.released = asyncio.Event()

    async def connect_tcp(self, host, port, timeout=None, *_rest):  # noqa: ASYNC109
        self.timeouts.append(timeout)
        self.pending += 1
        try:
            outcome = self.outcomes.pop(0) if self.outcomes else "drop"
            if "release" in outcome:
                self.released.set()
                await asyncio.sleep(0)
            if "late" in outcome:
                await self.released.wait()
            if "drop" in outcome:
                await asyncio.Event().wait()
            if "refuse" in outcome:
                raise httpcore.ConnectError(outcome)
            self.streams.append(Stream())
            return self.streams[-1]
        finally:
            self.pending -= 1


@pytest.fixture(autouse=True)
def short_interval(monkeypatch):
    monkeypatch.setattr(dialing, "ATTEMPT_INTERVAL", 0.001)


def dial(backend):
    return asyncio.wait_for(PersistentBackend(backend).connect_tcp("127.0.0.1", 1, 30), 10)


@pytest.mark.parametrize(
    "outcomes",
    [("accept",), ("drop", "drop", "accept"), ("drop", "refuse", "accept"), ("late", "refuse", "release and drop")],
)
async def test_first_connection_is_used_and_other_attempts_are_cancelled(outcomes):
    backend = Scripted(*outcomes)
    stream = await dial(backend)
    assert (backend.streams, stream.is_closed, backend.pending) == ([stream], False, 0)
    assert (backend.timeouts[0], set(backend.timeouts[1:]) - {dialing.ATTEMPT_TIMEOUT}) == (30, set())


async def test_a_second_connection_is_closed():
    backend = Scripted("late", "release")
    stream = await dial(backend)
    assert [(one is stream, one.is_closed) for one in backend.streams] == [(True, False), (False, True)]


async def test_the_error_of_the_first_attempt_is_raised():
    backend = Scripted("refuse late", "refuse", "release and drop")
    with pytest.raises(httpcore.ConnectError, match="refuse late"):
        await dial(backend)
    assert backend.pending == 0


async def test_cancellation_stops_every_attempt():
    backend = Scripted("drop", "release and drop")
    task = asyncio.create_task(PersistentBackend(backend).connect_tcp("127.0.0.1", 1))
    await asyncio.wait_for(backend.released.wait(), 10)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert backend.pending == 0


async def test_connections_and_probes_get_past_a_dropped_attempt(monkeypatch):
    backend = Scripted("drop", "accept", "drop", "accept", *["refuse"] * 100)
    monkeypatch.setattr(httpcore, "AnyIOBackend", lambda: backend)
    with pytest.raises(Unreachable):
        async with connect("https://127.0.0.1:1"):
            pass
    assert len(backend.streams) == 1
    assert not await is_answering("https://127.0.0.1:1", None)
    assert len(backend.streams) == 2
