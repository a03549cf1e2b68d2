import asyncio
from contextlib import suppress

import pytest

from ccf_operator.runtime.cancellation import cancel_and_wait


async def misses_one_cancellation(waiting: asyncio.Event) -> None:
    with suppress(asyncio.CancelledError):
        waiting.set()
        await asyncio.Future()
    waiting.set()
    await asyncio.Future()


async def test_loop_stops_when_cancellation_coincides_with_a_failed_request() -> None:
    requests: asyncio.Queue[asyncio.Future[None]] = asyncio.Queue()

    async def loop() -> None:
        while True:
            requests.put_nowait(request := asyncio.Future[None]())
            with suppress(OSError):
                await asyncio.gather(request, asyncio.Future[None]())

    task = asyncio.create_task(loop())
    (await requests.get()).set_exception(OSError())
    async with asyncio.timeout(10):
        await cancel_and_wait(task, None)
    assert task.cancelled()


async def test_cancel_and_wait_can_itself_be_cancelled() -> None:
    task = asyncio.create_task(misses_one_cancellation(waiting := asyncio.Event()))
    await waiting.wait()
    waiting.clear()
    ending = asyncio.create_task(cancel_and_wait(task))
    await waiting.wait()
    ending.cancel()
    with pytest.raises(asyncio.CancelledError):
        await ending
    await cancel_and_wait(task)
