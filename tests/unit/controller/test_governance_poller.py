from __future__ import annotations

import asyncio

import pytest

from ccf_operator.ccf.governance.state import GovernanceState
from ccf_operator.controller.observe import governance_poller
from ccf_operator.controller.observe.governance_poller import GovernancePoller
from ccf_operator.controller.observe.node_poller import Target

HERE, THERE = Target("10.0.0.1", "aa"), Target("10.0.0.2", "bb")


class Primary:
    """Answers when it is let; each answer has the number of the question."""

    def __init__(self) -> None:
        self.asked: list[tuple[str, str]] = []
        self.speaks = asyncio.Event()
        self.given_up = 0
        self.heard = asyncio.Event()

    async def ask(
        self,
        host: str,
        port: int,
        *,
        expected_node_id: str,
        timeout: float = 2.0,  # noqa: ASYNC109
    ) -> GovernanceState:
        self.asked.append((host, expected_node_id))
        number = len(self.asked)
        try:
            await self.speaks.wait()
        except asyncio.CancelledError:
            self.given_up += 1
            raise
        return GovernanceState(recovery_threshold=number)


def poller_of(primary: Primary) -> GovernancePoller:
    return GovernancePoller(primary.ask, primary.heard.set)


async def test_each_pass_has_an_answer_of_its_own() -> None:
    primary = Primary()
    primary.speaks.set()
    poller = poller_of(primary)
    said = [await poller.answers(HERE) for _ in range(2)]
    assert said == [GovernanceState(recovery_threshold=1), GovernanceState(recovery_threshold=2)]
    assert not primary.heard.is_set(), "nothing came late"


async def test_nobody_is_asked_where_there_is_nobody_or_it_is_not_known_who() -> None:
    primary = Primary()
    poller = poller_of(primary)
    assert await poller.answers(None) is None
    assert await poller.answers(Target("10.0.0.1", None)) is None
    assert primary.asked == []


async def test_one_that_hangs_delays_a_pass_by_little_and_is_heard_in_the_next() -> None:
    primary = Primary()
    poller = poller_of(primary)
    async with asyncio.timeout(30):  # the primary itself would hang for ever
        assert await poller.answers(HERE) is None
    primary.speaks.set()
    await asyncio.wait_for(primary.heard.wait(), 30)
    assert await poller.answers(HERE) == GovernanceState(recovery_threshold=1)
    assert len(primary.asked) == 1


async def test_another_primary_is_asked_anew() -> None:
    primary = Primary()
    poller = poller_of(primary)
    assert await poller.answers(HERE) is None
    primary.speaks.set()
    assert await poller.answers(THERE) == GovernanceState(recovery_threshold=2)
    assert primary.asked == [("10.0.0.1", "aa"), ("10.0.0.2", "bb")]
    assert primary.given_up == 1


async def test_an_answer_that_has_become_old_counts_no_more(monkeypatch: pytest.MonkeyPatch) -> None:
    primary = Primary()
    poller = poller_of(primary)
    assert await poller.answers(HERE) is None
    primary.speaks.set()
    await asyncio.wait_for(primary.heard.wait(), 30)
    monkeypatch.setattr(governance_poller, "FRESH_SECONDS", -1.0)
    assert await poller.answers(HERE) == GovernanceState(recovery_threshold=2)


async def test_a_slow_primary_is_heard_however_far_apart_the_passes_are(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(governance_poller, "SILENT_SECONDS", 0.0)
    monkeypatch.setattr(governance_poller, "FRESH_SECONDS", -1.0)
    primary = Primary()
    poller = poller_of(primary)
    assert await poller.answers(HERE) is None
    primary.speaks.set()
    await asyncio.wait_for(primary.heard.wait(), 30)
    primary.speaks.clear()
    asyncio.get_running_loop().call_later(0.01, primary.speaks.set)
    assert await poller.answers(HERE) == GovernanceState(recovery_threshold=2)
