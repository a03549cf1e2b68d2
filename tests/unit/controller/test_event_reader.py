import asyncio
from typing import Any

from ccf_operator.controller.observe.event_reader import FIRST, LONGEST, EventReader, stuck
from ccf_operator.domain.observation import ContainerView
from ccf_operator.kube.errors import Forbidden
from support.domain import given


class Events:
    """Returns an event whose message shows the number of reads so far."""

    def __init__(self) -> None:
        self.read: list[str] = []
        self.forbidden = False

    async def __call__(self, namespace: str, uid: str) -> list[dict[str, Any]]:
        assert namespace == "bank"
        self.read.append(uid)
        if self.forbidden:
            raise Forbidden("events are forbidden")
        return [{"eventTime": "2026-01-01T00:00:00Z", "reason": "FailedMount", "note": f"read {len(self.read)}"}]


class ReaderHarness:
    """An event reader with a clock that the test sets."""

    def __init__(self) -> None:
        self.events, self.now, self.heard = Events(), 0.0, 0
        self.reading = EventReader(self.events, self._hear, lambda: self.now)

    def _hear(self) -> None:
        self.heard += 1

    async def said(self, after: float, *uids: str) -> dict[str, list[str]]:
        """Set the clock, let the pending reads finish, and return the event messages by UID."""
        self.now = after
        self.reading.latest("bank", uids)
        for _ in range(5):
            await asyncio.sleep(0)
        return {uid: [one.message for one in events] for uid, events in self.reading.latest("bank", uids).items()}


async def test_events_of_a_stuck_object_are_read_after_a_delay_and_then_with_backoff() -> None:
    world = ReaderHarness()
    assert await world.said(0, "a") == {}
    assert await world.said(FIRST - 1, "a") == {}
    assert world.events.read == []
    assert await world.said(FIRST, "a") == {"a": ["read 1"]}
    assert world.heard == 1
    assert await world.said(FIRST + 9, "a") == {"a": ["read 1"]}
    assert await world.said(FIRST + 10, "a") == {"a": ["read 2"]}
    for second in range(1000):
        await world.said(100 + second, "a")
    assert len(world.events.read) <= 3 + 1000 / LONGEST


async def test_events_and_delay_are_reset_when_an_object_is_no_longer_stuck() -> None:
    world = ReaderHarness()
    await world.said(0, "a")
    assert await world.said(FIRST, "a") == {"a": ["read 1"]}
    assert await world.said(FIRST + 1) == {}
    assert await world.said(FIRST + 2, "a") == {}
    assert await world.said(2 * FIRST, "a") == {}
    assert world.events.read == ["a"]


async def test_failed_event_read_keeps_the_known_events_and_backs_off() -> None:
    world = ReaderHarness()
    await world.said(0, "a")
    await world.said(FIRST, "a")
    world.events.forbidden = True
    assert await world.said(FIRST + 10, "a") == {"a": ["read 1"]}
    assert await world.said(FIRST + 11, "a") == {"a": ["read 1"]}
    assert world.events.read == ["a", "a"]


def test_only_pending_pods_and_pvcs_of_this_network_are_stuck() -> None:
    waits: dict[str, Any] = {"stage": ContainerView(), "ccf": ContainerView(), "ip": None, "phase": "Pending"}
    pods = [given.pod("a", **waits), given.pod("b"), given.pod("c", **waits, owner_uid="another")]
    unbound: dict[str, Any] = {"phase": "Pending", "volume_name": None}
    claims = [given.claim("v", **unbound), given.claim("w"), given.claim("x", **unbound)]
    assert stuck(pods, claims, given.UID, {"v", "w"}) == {"uid-a", "uid-v"}
    assert stuck([given.pod("b")], [given.claim("w")], given.UID, {"v", "w"}) == frozenset()
