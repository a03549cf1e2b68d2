import asyncio

import pytest

from ccf_operator.kube.request_queue import BUSY_FROM, Priority, RequestQueue, priority


class Requests:
    """Simulates requests that stay in flight until the test sets `end`."""

    def __init__(self, queue: RequestQueue) -> None:
        self.queue, self.in_flight, self.max_in_flight = queue, 0, 0
        self.end = asyncio.Event()
        self.started: asyncio.Queue[str] = asyncio.Queue()

    async def send(self, name: str, *, waits: bool) -> None:
        priority.set(Priority.BACKGROUND if waits else Priority.HIGH)
        async with self.queue.turn():
            self.in_flight += 1
            self.max_in_flight = max(self.max_in_flight, self.in_flight)
            self.started.put_nowait(name)
            await self.end.wait()
            self.in_flight -= 1


async def test_concurrency_is_limited_and_every_request_eventually_runs() -> None:
    requests = Requests(RequestQueue(at_once=3, max_low_priority=1))
    async with asyncio.TaskGroup() as tasks:
        for number in range(10):
            tasks.create_task(requests.send(str(number), waits=False))
        for _ in range(3):
            await requests.started.get()
        assert requests.started.empty()
        requests.end.set()
    assert requests.max_in_flight == 3
    assert requests.started.qsize() == 7


async def test_background_requests_do_not_block_high_priority_requests() -> None:
    requests = Requests(RequestQueue(at_once=3, max_low_priority=1))
    async with asyncio.TaskGroup() as tasks:
        for number in range(100):
            tasks.create_task(requests.send(f"waits {number}", waits=True))
        assert await requests.started.get() == "waits 0"
        for name in ("first", "second"):
            tasks.create_task(requests.send(name, waits=False))
            assert await requests.started.get() == name
        requests.end.set()


async def test_background_request_runs_after_the_hold_back_expires() -> None:
    requests = Requests(RequestQueue())
    requests.queue.hold_back(0.01)
    requests.end.set()
    await asyncio.wait_for(asyncio.create_task(requests.send("late", waits=True)), 10)
    assert requests.started.get_nowait() == "late"


async def test_hold_back_does_not_delay_a_low_priority_reconcile() -> None:
    queue = RequestQueue()
    queue.hold_back(3600)
    priority.set(Priority.LOW)
    async with asyncio.timeout(10), queue.turn():
        assert not queue.is_busy


async def test_cancelled_requests_release_their_slots() -> None:
    requests = Requests(RequestQueue(at_once=1, max_low_priority=1))
    first = asyncio.create_task(requests.send("first", waits=True))
    await requests.started.get()
    second = asyncio.create_task(requests.send("second", waits=True))
    await asyncio.sleep(0)
    second.cancel()
    first.cancel()
    await asyncio.gather(first, second, return_exceptions=True)
    requests.end.set()
    await requests.send("third", waits=False)


@pytest.mark.parametrize(
    ("number", "waits", "busy"), [(BUSY_FROM - 1, False, False), (BUSY_FROM, False, True), (BUSY_FROM, True, False)]
)
async def test_background_requests_do_not_make_the_queue_busy(number: int, waits: bool, busy: bool) -> None:
    requests = Requests(RequestQueue(at_once=number, max_low_priority=number))
    async with asyncio.TaskGroup() as tasks:
        for name in range(number):
            tasks.create_task(requests.send(str(name), waits=waits))
            await requests.started.get()
        assert requests.queue.is_busy is busy
        requests.end.set()
    assert not requests.queue.is_busy
