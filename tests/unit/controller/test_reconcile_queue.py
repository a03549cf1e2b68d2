import asyncio
import math
from collections.abc import Callable

from ccf_operator.controller.networks.reconcile_queue import ReconcileQueue, Urgency
from ccf_operator.runtime.cancellation import cancel_and_wait

ALWAYS_BUSY, ALWAYS_IDLE = -math.inf, math.inf


class Reconciles:
    """Reconciles of the named networks. Each runs until the test finishes it."""

    def __init__(self, late_seconds: float, *names: str, is_api_busy: Callable[[], bool] = lambda: False) -> None:
        self.urgency = dict.fromkeys(names, Urgency.ROUTINE)
        self.begun: asyncio.Queue[str] = asyncio.Queue()
        self._queue = ReconcileQueue(dict.fromkeys(Urgency, 1), late_seconds, is_api_busy)
        self.tasks = {name: asyncio.create_task(self._reconcile(name)) for name in names}

    async def _reconcile(self, name: str) -> None:
        async with self._queue.turn(lambda: self.urgency[name]):
            self.begun.put_nowait(name)
            await asyncio.Future()


async def test_urgent_and_routine_reconciles_do_not_starve_each_other_or_leak_slots() -> None:
    reconciles = Reconciles(ALWAYS_BUSY, "a", "deleted", "b", "lost", "lost too", "c")
    async with asyncio.timeout(30):
        assert await reconciles.begun.get() == "a"
        reconciles.urgency |= dict.fromkeys(("lost", "lost too"), Urgency.UNHEALTHY)
        for ends, begins in (("deleted", "lost"), ("a", "b"), ("lost", "lost too"), ("b", "c")):
            await cancel_and_wait(reconciles.tasks[ends])
            assert await reconciles.begun.get() == begins
            assert reconciles.begun.empty()
    await cancel_and_wait(*reconciles.tasks.values())


async def test_changed_network_does_not_wait_behind_unhealthy_networks() -> None:
    reconciles = Reconciles(ALWAYS_BUSY, "lost", "lost too", "changed")
    reconciles.urgency |= {"lost": Urgency.UNHEALTHY, "lost too": Urgency.UNHEALTHY, "changed": Urgency.CHANGED}
    async with asyncio.timeout(30):
        assert [await reconciles.begun.get() for _ in range(2)] == ["lost", "changed"]
    await cancel_and_wait(*reconciles.tasks.values())


async def test_more_reconciles_start_while_the_event_loop_is_idle() -> None:
    reconciles = Reconciles(ALWAYS_IDLE, "a", "b", "c")
    async with asyncio.timeout(30):
        assert [await reconciles.begun.get() for _ in range(3)] == ["a", "b", "c"]
    await cancel_and_wait(*reconciles.tasks.values())


async def test_no_extra_reconcile_starts_while_the_api_server_is_busy() -> None:
    begun_when_asked: list[int] = []

    def is_api_busy() -> bool:
        begun_when_asked.append(reconciles.begun.qsize())
        return len(begun_when_asked) < 3

    reconciles = Reconciles(ALWAYS_IDLE, "a", "b", is_api_busy=is_api_busy)
    async with asyncio.timeout(30):
        assert [await reconciles.begun.get() for _ in range(2)] == ["a", "b"]
    assert begun_when_asked == [0, 0, 0]
    await cancel_and_wait(*reconciles.tasks.values())
