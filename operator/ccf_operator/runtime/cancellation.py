"""Cancels asyncio tasks reliably."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

CANCEL_INTERVAL = 1.0
"""Seconds after which a task that is still running is cancelled again."""


async def cancel_and_wait(*tasks: asyncio.Task[Any] | None) -> None:
    """Cancel tasks repeatedly until all have finished. None is ignored, and the tasks' exceptions are not raised.

    One cancellation is not enough. A task that awaits `asyncio.gather` can receive the error of a child that has just
    failed instead of the cancellation (seen in Python 3.11). A loop that retries after errors would then never stop.
    """
    running = {task for task in tasks if task is not None}
    while running:
        for task in running:
            task.cancel()
        _, running = await asyncio.wait(running, timeout=CANCEL_INTERVAL)


@asynccontextmanager
async def task_group() -> AsyncIterator[asyncio.TaskGroup]:
    """Provide an `asyncio.TaskGroup` whose caller can continue after a child has failed.

    The group cancels its caller when a child fails. Before Python 3.13, it does not always withdraw that request. On
    Python 3.11.2, the caller's next `asyncio.timeout` then raises CancelledError, which ends a loop without a message.
    """
    caller = asyncio.current_task()
    assert caller is not None
    earlier_requests = caller.cancelling()
    try:
        async with asyncio.TaskGroup() as group:
            yield group
    except ExceptionGroup:
        if sys.version_info < (3, 13) and caller.cancelling() > earlier_requests:
            caller.uncancel()
        raise
