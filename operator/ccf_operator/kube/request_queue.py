"""Limits concurrent requests to the API server, and gives low-priority work only a small share of them.

A request's timeout starts when it leaves the queue, so waiting is never mistaken for an API server failure. Networks
that cannot start have low priority. A thousand of them delay each other, but never a network that is recovering.

A write can wait half a minute for an admission webhook. Writes therefore have their own lanes, and never delay a read.

After any response with Retry-After, all background requests pause for that time. A reconcile does not pause for
responses to other tasks' requests, because it would hold up the reconciles that are queued behind it. Lease renewal
does not pause either.
"""

import asyncio
import time
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from contextvars import ContextVar
from enum import Enum, auto

AT_ONCE = 50
"""The maximum number of concurrent requests in each lane."""
MAX_LOW_PRIORITY_REQUESTS = 8
"""How many of a lane's concurrent requests may have low or background priority."""
BUSY_FROM = 8
"""The number of pending high-priority reads at which the API server counts as busy."""


class Priority(Enum):
    """The priority of a task's requests."""

    HIGH = auto()
    LOW = auto()
    """The task reconciles a network that is only waiting."""
    BACKGROUND = auto()
    """The task is not a network's reconcile, and can be delayed."""


class Lane(Enum):
    """Requests that wait only for one another."""

    READS = auto()
    POD_WRITES = auto()
    """Most webhooks match only pods. They must not delay the status writes, without which no reconcile continues."""
    OTHER_WRITES = auto()


CONNECTIONS = AT_ONCE * len(Lane)
"""How many connections the client needs, so that no request that has its turn waits for one."""

priority: ContextVar[Priority] = ContextVar("priority", default=Priority.HIGH)
"""The priority of the current task. Tasks that it starts inherit the value."""


class RequestQueue:
    """Admits requests to one API server. Within a lane and a priority, they are admitted in order of arrival."""

    def __init__(self, at_once: int = AT_ONCE, max_low_priority: int = MAX_LOW_PRIORITY_REQUESTS) -> None:
        self._all = {lane: asyncio.Semaphore(at_once) for lane in Lane}
        self._low_priority = {lane: asyncio.Semaphore(max_low_priority) for lane in Lane}
        self._pending_high_priority = Counter[Lane]()
        self._held_until = 0.0

    @property
    def is_busy(self) -> bool:
        """Whether enough high-priority reads are pending to keep the API server busy. A slow write shows no load."""
        return self._pending_high_priority[Lane.READS] >= BUSY_FROM

    def hold_back(self, seconds: float) -> None:
        """Pause background requests for this many seconds."""
        self._held_until = max(self._held_until, time.monotonic() + seconds)

    @asynccontextmanager
    async def turn(self, lane: Lane = Lane.READS) -> AsyncIterator[None]:
        """Wait for a turn, without a timeout, and hold it until the context exits."""
        if priority.get() is Priority.BACKGROUND and (left := self._held_until - time.monotonic()) > 0:
            # Wait only once. Otherwise responses to other requests could delay this one indefinitely.
            await asyncio.sleep(left)
        if priority.get() is not Priority.HIGH:
            async with self._low_priority[lane], self._all[lane]:
                yield
            return
        self._pending_high_priority[lane] += 1
        try:
            async with self._all[lane]:
                yield
        finally:
            self._pending_high_priority[lane] -= 1
