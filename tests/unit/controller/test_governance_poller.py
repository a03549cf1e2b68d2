import asyncio

import pytest

from ccf_operator.ccf.governance.state import GovernanceState
from ccf_operator.controller.observe import governance_poller
from ccf_operator.controller.observe.governance_poller import GovernancePoller
from ccf_operator.controller.observe.node_poller import Target

NODE_A, NODE_B = Target("10.0.0.1", "aa"), Target("10.0.0.2", "bb")


class Primary:
    """Responds when `speaks` is set. Each response carries the number of its request."""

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


async def test_each_reconcile_gets_a_fresh_response() -> None:
    primary = Primary()
    primary.speaks.set()
    poller = poller_of(primary)
    said = [await poller.answers(NODE_A) for _ in range(2)]
    assert said == [GovernanceState(recovery_threshold=1), GovernanceState(recovery_threshold=2)]
    assert not primary.heard.is_set(), "nothing came late"


async def test_no_request_is_sent_without_a_primary_or_its_node_id() -> None:
    primary = Primary()
    poller = poller_of(primary)
    assert await poller.answers(None) is None
    assert await poller.answers(Target("10.0.0.1", None)) is None
    assert primary.asked == []


async def test_hanging_primary_does_not_block_a_reconcile_and_its_response_is_used_in_the_next() -> None:
    primary = Primary()
    poller = poller_of(primary)
    async with asyncio.timeout(30):  # the primary itself would hang for ever
        assert await poller.answers(NODE_A) is None
    primary.speaks.set()
    await asyncio.wait_for(primary.heard.wait(), 30)
    assert await poller.answers(NODE_A) == GovernanceState(recovery_threshold=1)
    assert len(primary.asked) == 1


async def test_change_of_primary_cancels_the_request_and_sends_a_new_one() -> None:
    primary = Primary()
    poller = poller_of(primary)
    assert await poller.answers(NODE_A) is None
    primary.speaks.set()
    assert await poller.answers(NODE_B) == GovernanceState(recovery_threshold=2)
    assert primary.asked == [("10.0.0.1", "aa"), ("10.0.0.2", "bb")]
    assert primary.given_up == 1


async def test_stale_response_is_discarded(monkeypatch: pytest.MonkeyPatch) -> None:
    primary = Primary()
    poller = poller_of(primary)
    assert await poller.answers(NODE_A) is None
    primary.speaks.set()
    await asyncio.wait_for(primary.heard.wait(), 30)
    monkeypatch.setattr(governance_poller, "FRESH_SECONDS", -1.0)
    assert await poller.answers(NODE_A) == GovernanceState(recovery_threshold=2)


async def test_slow_primary_is_awaited_after_its_late_response_became_stale(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(governance_poller, "SILENT_SECONDS", 0.0)
    monkeypatch.setattr(governance_poller, "FRESH_SECONDS", -1.0)
    primary = Primary()
    poller = poller_of(primary)
    assert await poller.answers(NODE_A) is None
    primary.speaks.set()
    await asyncio.wait_for(primary.heard.wait(), 30)
    primary.speaks.clear()
    asyncio.get_running_loop().call_later(0.01, primary.speaks.set)
    assert await poller.answers(NODE_A) == GovernanceState(recovery_threshold=2)
