"""A probe that outlasts the poll that started it must neither hide an old service nor block a recovery."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ccf_operator.agent import observing
from ccf_operator.agent import sites as sites_module
from ccf_operator.agent.memory import Memory, note_probes
from ccf_operator.agent.observation import Observation
from ccf_operator.agent.observing import probe_services
from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.agent.sites import Sites
from ccf_operator.member import reading
from ccf_operator.member.agent_state import State
from ccf_operator.member.errors import Unreachable
from support.consortium import views

URL = "https://bank.example"
OLD = views.witnessed("old").identity


@pytest.fixture
async def sites():
    yield (opened := Sites([URL], []))
    await opened.close()


async def test_answer_to_a_background_probe_is_reported_once_by_the_next_poll(sites, monkeypatch):
    results = asyncio.Queue()

    async def is_answering(*_, **__):
        result = await results.get()
        results.task_done()
        return result

    monkeypatch.setattr(reading, "is_answering", is_answering)
    monkeypatch.setattr(sites_module, "SHORT_WAIT", 0)
    monkeypatch.setattr(reading, "PROBE_TIMEOUT", 0)
    results.put_nowait(False)
    await probe_services([OLD], sites, None)
    monkeypatch.setattr(reading, "PROBE_TIMEOUT", 3600)
    assert await probe_services([OLD], sites, None) == ({OLD.key: ()}, ())

    results.put_nowait(True)
    await results.join()

    for expected in ((URL,), ()):
        results.put_nowait(False)
        assert await probe_services([OLD], sites, None) == ({OLD.key: expected}, ())


async def test_poll_with_a_working_proxy_does_not_rely_on_a_probe_from_before_its_connection(sites, monkeypatch):
    has_started = asyncio.Event()

    async def is_answering(*_, proxy_works):
        has_started.set()
        return False if proxy_works else await asyncio.Future()

    monkeypatch.setattr(reading, "is_answering", is_answering)
    early = asyncio.create_task(sites.is_answering(URL, OLD, proxy_works=False))
    await has_started.wait()
    early.cancel()
    async with asyncio.timeout(10):
        assert await sites.is_answering(URL, OLD, proxy_works=True) is False


async def test_an_unexpected_error_in_a_probe_does_not_cancel_the_loop_of_the_agent(sites, monkeypatch):
    monkeypatch.setattr(reading, "is_answering", AsyncMock(side_effect=ZeroDivisionError))
    with pytest.RaisesGroup(ZeroDivisionError):
        await probe_services([OLD], sites, None)
    assert asyncio.current_task().cancelling() == 0


async def probe_during_a_slow_connection(sites, state):
    probes = asyncio.Queue()
    async with observing._probing_meanwhile(sites, state, probes.put_nowait):
        return await probes.get()


async def probe_after_a_refused_connection(sites, state):
    sites.choose = AsyncMock(side_effect=Unreachable("refused"))
    async with observing.observe(sites, state, Settings(Mode.OBSERVE, None), None, lambda _: None) as (found, _):
        return found


@pytest.mark.parametrize("probe", [probe_during_a_slow_connection, probe_after_a_refused_connection])
@pytest.mark.parametrize(("takes", "counted"), [(0.0, 0.0), (2.0, 2.0), (3.0, 3.0), (600.0, 3.0)])
async def test_wait_includes_the_first_unanswered_probe_but_no_suspension(sites, monkeypatch, probe, takes, counted):
    clock = SimpleNamespace(now=100.0)

    async def is_answering(*_, **__):
        clock.now += takes
        return False

    monkeypatch.setattr(reading, "is_answering", is_answering)
    monkeypatch.setattr(observing, "time", SimpleNamespace(monotonic=lambda: clock.now))
    monkeypatch.setattr(observing, "SLOW_CONNECTION", 0)
    first = await probe(sites, State(views.witnessed("old")))
    assert note_probes(Memory(), first).silent_for(OLD.key, first.at) == counted


def test_slow_probe_does_not_move_a_running_wait_or_start_one_for_a_service_that_answered():
    running = Memory(silent_since={OLD.key: 99.0})
    assert note_probes(running, Observation(100.0, answering={OLD.key: ()}, probed_for=3.0)) == running
    assert note_probes(running, Observation(100.0, answering={OLD.key: (URL,)}, probed_for=3.0)) == Memory()
