"""What a pod is doing, and the deadline for it to come further: work that hangs ends its pod, and another goes on."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from datetime import timedelta
from typing import TypeVar

from ccf_operator.stage.surveying import Say

Result = TypeVar("Result")


class NoProgress(Exception):
    """The work has come no further within its deadline."""


class Activity:
    """What is being done, and when it last came further. Those who work write it, another thread reads."""

    def __init__(self, say: Say, clock: Callable[[], float] = time.monotonic) -> None:
        self._say, self._clock = say, clock
        self._doing, self._at = "starting", clock()

    def say(self, event: str, **fields: object) -> None:
        """Say an event as `say` does: it is what is done from now on."""
        self._doing, self._at = f"{event} {fields.get('file') or ''}".strip(), self._clock()
        self._say(event, **fields)

    def advance(self) -> None:
        """The same has come further."""
        self._at = self._clock()

    @property
    def doing(self) -> str:
        """What was begun last."""
        return self._doing

    @property
    def rests_for(self) -> timedelta:
        """For how long nothing has come further."""
        return timedelta(seconds=self._clock() - self._at)


def run_with_deadline(work: Callable[[], Result], activity: Activity, deadline: timedelta) -> Result:
    """The result of `work`, or what it raises. Raises NoProgress once `activity` has rested for longer than `deadline`.

    Work that hangs cannot be ended from within: its thread stays until the process ends.
    """
    results: list[Result] = []
    errors: list[BaseException] = []
    done = threading.Event()

    def run() -> None:
        try:
            results.append(work())
        except BaseException as error:
            errors.append(error)
        finally:
            done.set()

    threading.Thread(target=run, name="work", daemon=True).start()
    while not done.wait(max(0.01, (deadline - activity.rests_for).total_seconds())):
        if activity.rests_for > deadline:
            raise NoProgress(f"no progress for {deadline.total_seconds():g} s: {activity.doing}")
    for error in errors:
        raise error
    return results[0]
