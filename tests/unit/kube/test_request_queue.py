from __future__ import annotations

import asyncio

import pytest

from ccf_operator.kube.request_queue import BUSY_FROM, Priority, RequestQueue, priority


class Requests:
    """Requests that last until they are told to end."""

    def __init__(self, turns: RequestQueue) -> None:
        self.turns, self.under_way, self.most = turns, 0, 0
        self.end = asyncio.Event()
        self.begun: asyncio.Queue[str] = asyncio.Queue()

    async def one(self, name: str, *, waits: bool) -> None:
        priority.set(Priority.BACKGROUND if waits else Priority.HIGH)
        async with self.turns.turn():
            self.under_way += 1
            self.most = max(self.most, self.under_way)
            self.begun.put_nowait(name)
            await self.end.wait()
            self.under_way -= 1


async def test_no_more_than_so_many_at_once_and_all_get_their_turn() -> None:
    requests = Requests(RequestQueue(at_once=3, max_low_priority=1))
    async with asyncio.TaskGroup() as tasks:
        for number in range(10):
            tasks.create_task(requests.one(str(number), waits=False))
        for _ in range(3):
            await requests.begun.get()
        assert requests.begun.empty()
        requests.end.set()
    assert requests.most == 3
    assert requests.begun.qsize() == 7


async def test_any_number_that_only_wait_hold_up_nobody_else() -> None:
    requests = Requests(RequestQueue(at_once=3, max_low_priority=1))
    async with asyncio.TaskGroup() as tasks:
        for number in range(100):
            tasks.create_task(requests.one(f"waits {number}", waits=True))
        assert await requests.begun.get() == "waits 0"
        for name in ("first", "second"):
            tasks.create_task(requests.one(name, waits=False))
            assert await requests.begun.get() == name
        requests.end.set()


async def test_what_was_held_back_gets_its_turn() -> None:
    requests = Requests(RequestQueue())
    requests.turns.hold_back(0.01)
    requests.end.set()
    await asyncio.wait_for(asyncio.create_task(requests.one("late", waits=True)), 10)
    assert requests.begun.get_nowait() == "late"


async def test_a_pass_is_not_held_back_by_what_another_was_told() -> None:
    turns = RequestQueue()
    turns.hold_back(3600)
    priority.set(Priority.LOW)
    async with asyncio.timeout(10), turns.turn():
        assert not turns.is_busy


async def test_a_turn_that_is_not_waited_for_any_longer_is_free() -> None:
    requests = Requests(RequestQueue(at_once=1, max_low_priority=1))
    first = asyncio.create_task(requests.one("first", waits=True))
    await requests.begun.get()
    second = asyncio.create_task(requests.one("second", waits=True))
    await asyncio.sleep(0)
    second.cancel()
    first.cancel()
    await asyncio.gather(first, second, return_exceptions=True)
    requests.end.set()
    await requests.one("third", waits=False)


@pytest.mark.parametrize(
    ("number", "waits", "busy"), [(BUSY_FROM - 1, False, False), (BUSY_FROM, False, True), (BUSY_FROM, True, False)]
)
async def test_only_requests_in_a_hurry_make_it_busy(number: int, waits: bool, busy: bool) -> None:
    requests = Requests(RequestQueue(at_once=number, max_low_priority=number))
    async with asyncio.TaskGroup() as tasks:
        for name in range(number):
            tasks.create_task(requests.one(str(name), waits=waits))
            await requests.begun.get()
        assert requests.turns.is_busy is busy
        requests.end.set()
    assert not requests.turns.is_busy
