"""Recognizes CCF's answer to overload, and repeats the requests that get it (CCF facts §1).

CCF sends this answer before a request has any effect, also if a backup forwarded the request. Any request is therefore
safe to repeat. The answer proves neither life nor failure, because a hung disk and a lost quorum cause it too.
"""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from http import HTTPStatus

from ccf_operator.ccf.unusable_answer import UnusableAnswer

TOO_MANY_PENDING = "TooManyPendingTransactions"
SHORTEST_PAUSE, LONGEST_PAUSE = 0.02, 0.08
"""The pause between two tries, in seconds.

In a burst, CCF admits requests only for a moment after each commit. A pause that grows would miss those moments, and so
could a fixed one.
"""
NOTICE_AFTER = 1.0
"""After how many seconds a wait is long enough to report."""


@dataclass(frozen=True)
class Patience:
    """For how many seconds a request is repeated. `on_long_wait` runs once for a request that has to wait long."""

    seconds: float
    on_long_wait: Callable[[], None] | None = None


NO_RETRY = Patience(0)
BRIEF = Patience(1.0)
"""For a program that polls, and so tries again later."""


def is_overload(status: int | None, code: str) -> bool:
    """Return whether a status and an error code mean that the node is at one of its limits for pending transactions."""
    return status == HTTPStatus.SERVICE_UNAVAILABLE and code == TOO_MANY_PENDING


def is_overload_response(status: int, body: bytes) -> bool:
    """Return the same as `is_overload` for a response whose body has not been parsed."""
    return status == HTTPStatus.SERVICE_UNAVAILABLE and is_overload(status, UnusableAnswer.error("", status, body).code)


async def retry_overloaded[T](send: Callable[[], Awaitable[T]], is_refused: Callable[[T], bool], limit: Patience) -> T:
    """Return the first response that is not refused because of overload, or the last one if the time is up."""
    started, notify = time.monotonic(), limit.on_long_wait
    while is_refused(response := await send()):
        waited = time.monotonic() - started
        if waited >= limit.seconds:
            break
        if notify is not None and waited >= NOTICE_AFTER:
            notify()
            notify = None
        await asyncio.sleep(random.uniform(SHORTEST_PAUSE, LONGEST_PAUSE))
    return response
