import asyncio

import pytest

from ccf_operator.controller.observe import stage_poller
from ccf_operator.controller.observe.stage_poller import StagePoller
from ccf_operator.domain.observation import ReadProgress
from ccf_operator.model import names


class Stages:
    """Stage containers that report their request count as progress. They respond only while `answering` is set."""

    def __init__(self) -> None:
        self.asked: dict[str, int] = {}
        self.answering = asyncio.Event()
        self.answering.set()
        self.told = asyncio.Event()

    async def __call__(self, host: str, port: int) -> ReadProgress | None:
        assert port == names.STAGE_PORT
        await self.answering.wait()
        self.asked[host] = self.asked.get(host, 0) + 1
        self.told.set()
        return ReadProgress(self.asked[host], 10) if host != "dumb" else None


async def wait_for_response(stages: Stages) -> None:
    """Wait until one more container has responded and can be polled again."""
    await stages.told.wait()
    stages.told.clear()
    for _ in range(3):
        await asyncio.sleep(0)


async def test_poller_returns_the_latest_progress_and_polls_again(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stage_poller, "AGAIN_SECONDS", 0)
    stages = Stages()
    poller = StagePoller(stages)
    assert poller.latest({"a": "1"}) == {}
    await wait_for_response(stages)
    assert poller.latest({"a": "1"}) == {"a": ReadProgress(1, 10)}
    await wait_for_response(stages)
    assert poller.latest({"a": "1"}) == {"a": ReadProgress(2, 10)}


async def test_unresponsive_stage_does_not_block_and_keeps_its_last_progress() -> None:
    stages = Stages()
    poller = StagePoller(stages)
    poller.latest({"a": "1", "d": "dumb"})
    await wait_for_response(stages)
    stages.answering.clear()
    assert poller.latest({"a": "1", "d": "dumb"}) == {"a": ReadProgress(1, 10)}
    assert poller.latest({}) == {}
    assert poller.latest({"a": "1"}) == {}, "what another pod said at this address is forgotten"


async def test_no_request_is_sent_when_no_stage_is_running() -> None:
    stages = Stages()
    assert StagePoller(stages).latest({}) == {}
    await asyncio.sleep(0)
    assert stages.asked == {}
