"""Connections to an address that drops attempts. The backend is scripted, so nothing is sent."""

import asyncio
from unittest.mock import Mock, patch

import httpcore
import httpx
import pytest

from ccf_operator.ccf import dialing


class Stream(httpcore.AsyncMockStream):
    def __init__(self):
        super().__init__([])
        self.is_closed = False

    async def aclose(self):
        self.is_closed = True

    async def start_tls(self, *_arguments):
        return self

    def get_extra_info(self, _name):
        return Mock()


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
            if "time out" in outcome:
                raise httpcore.ConnectTimeout
            if "refuse" in outcome:
                raise httpcore.ConnectError(outcome)
            self.streams.append(Stream())
            return self.streams[-1]
        finally:
            self.pending -= 1


@pytest.fixture(autouse=True)
def short_interval(monkeypatch):
    monkeypatch.setattr(dialing, "ATTEMPT_INTERVAL", 0.001)


async def dial(backend, *admit):
    with patch.object(httpcore, "AnyIOBackend", lambda: backend):
        async with asyncio.timeout(10):
            return await dialing.dial(httpx.URL("https://127.0.0.1:1"), dialing.Route(), None, *admit)


@pytest.mark.parametrize(
    "outcomes",
    [("accept",), ("drop", "drop", "accept"), ("drop", "refuse", "accept"), ("late", "refuse", "release and drop")],
)
async def test_first_connection_is_used_and_other_attempts_are_cancelled(outcomes):
    backend = Scripted(*outcomes)
    stream = await dial(backend)
    assert (backend.streams, stream.is_closed, backend.pending) == ([stream], False, 0)
    assert (backend.timeouts[0], set(backend.timeouts[1:]) - {dialing.ATTEMPT_TIMEOUT}) == (None, set())


async def test_an_address_that_returns_after_dropping_many_attempts_is_reached():
    backend = Scripted("drop", *["time out"] * 2 * dialing.CONNECTION_ATTEMPTS, "accept")
    assert await dial(backend) is backend.streams[0]


async def test_an_address_that_drops_every_attempt_fails_once_the_first_one_has():
    backend = Scripted(*["time out"] * 100)
    with pytest.raises(httpcore.ConnectTimeout):
        await dial(backend)


async def test_a_second_connection_is_closed():
    backend = Scripted("late", "release")
    stream = await dial(backend)
    assert {(one is stream, one.is_closed) for one in backend.streams} == {(True, False), (False, True)}


async def test_the_first_error_is_raised():
    backend = Scripted("refuse first", *["refuse"] * 100)
    with pytest.raises(httpcore.ConnectError, match="refuse first"):
        await dial(backend)
    assert backend.pending == 0


async def test_cancellation_stops_every_attempt():
    backend = Scripted("drop", "release and drop")
    task = asyncio.create_task(dial(backend))
    await asyncio.wait_for(backend.released.wait(), 10)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert backend.pending == 0


async def test_an_address_that_refuses_every_attempt_fails_without_a_timeout():
    backend = Scripted(*["refuse"] * 100)
    with pytest.raises(httpcore.ConnectError):
        await dial(backend)
    assert len(backend.timeouts) < dialing.CONNECTION_ATTEMPTS


async def test_a_peer_that_is_not_admitted_is_closed_and_never_returned():
    backend = Scripted(*["refuse", "accept"] * 100)
    with pytest.raises(httpcore.ConnectError, match="none of 48 connections"):
        await dial(backend, Mock(side_effect=dialing.OtherPeer))
    assert {one.is_closed for one in backend.streams} == {True}
