"""Who may ask the API server, and when: so many requests at once, and few of them for networks that only wait.

A request waits for its turn before its time begins to run: a thousand networks that cannot start make each other wait,
never one that is being recovered, and never so long that a time-out passes for a failure of the API server.

When the API server asks to be left alone (Retry-After), the work beside the passes waits for so long. A pass heeds only
the answers that it gets itself, for it has a turn that others wait for; and the Lease must be renewed.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from contextvars import ContextVar
from enum import Enum, auto

AT_ONCE = 50
"""Requests at once; the client would open a hundred connections."""
UNHURRIED_AT_ONCE = 8
"""Of these, requests for networks that only wait."""
BUSY_FROM = 8
"""Requests in a hurry and without an answer, from which on more of them are taken to make each slower."""


class Priority(Enum):
    """How soon the requests of a task get their turns."""

    HIGH = auto()
    LOW = auto()
    """It looks after a network that only waits."""
    BACKGROUND = auto()
    """It is no pass, and can wait."""


priority: ContextVar[Priority] = ContextVar("priority", default=Priority.HIGH)
"""That of the current task, and of what it starts."""


class RequestQueue:
    """The turns at one API server; first come, first served among those in the same hurry."""

    def __init__(self, at_once: int = AT_ONCE, unhurried_at_once: int = UNHURRIED_AT_ONCE) -> None:
        self._all = asyncio.Semaphore(at_once)
        self._unhurried = asyncio.Semaphore(unhurried_at_once)
        self._unanswered = 0
        self._held_until = 0.0

    @property
    def is_busy(self) -> bool:
        """Whether the API server has enough to do for networks that are in a hurry."""
        return self._unanswered >= BUSY_FROM

    def hold_back(self, seconds: float) -> None:
        """Give no turn for so long to work in the background."""
        self._held_until = max(self._held_until, time.monotonic() + seconds)

    @asynccontextmanager
    async def turn(self) -> AsyncIterator[None]:
        """Wait for a turn, for however long, and keep it."""
        if priority.get() is Priority.BACKGROUND and (left := self._held_until - time.monotonic()) > 0:
            await asyncio.sleep(left)  # once: else the refusals of others could put it off for ever
        if priority.get() is not Priority.HIGH:
            async with self._unhurried, self._all:
                yield
            return
        self._unanswered += 1
        try:
            async with self._all:
                yield
        finally:
            self._unanswered -= 1
