"""Polls conditions with a deadline. A failure reports the last result."""

import time
from collections.abc import Callable


class NeverHappened(AssertionError):
    """A condition was not met in time."""


def eventually[T](what: str, check: Callable[[], T | None], *, within: float, every: float = 0.2) -> T:
    """Poll `check` until its result is true, and return it. Raises NeverHappened after `within` seconds.

    An exception in `check` causes a retry, and the message includes the last one. One final check starts after the
    deadline.
    """
    deadline = time.monotonic() + within
    last: object = None
    while True:
        time_is_up = time.monotonic() > deadline
        try:
            last = found = check()
        except Exception as error:
            last, found = error, None
        if found:
            return found
        if time_is_up:
            raise NeverHappened(f"{what}: not within {within:g} s; last seen: {last!r}")
        time.sleep(every)


def throughout(what: str, check: Callable[[], object], *, during: float, every: float = 0.5) -> None:
    """Poll `check` for `during` seconds. Raises NeverHappened as soon as its result is false."""
    deadline = time.monotonic() + during
    while time.monotonic() < deadline:
        result = check()
        if not result:
            raise NeverHappened(f"{what}: no longer true; last seen: {result!r}")
        time.sleep(every)
