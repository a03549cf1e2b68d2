"""Tracks the progress of a backup pod and enforces its progress deadline.

If the work hangs, the pod exits so that the operator can retry with a new pod.
"""

import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, wait
from datetime import timedelta

from ccf_operator.runtime.json_log import Say


class NoProgress(Exception):
    """The work made no progress within its deadline."""


class Activity:
    """Records the current step of a backup task and the time of its last progress.

    Worker threads update both values. `run_with_deadline` reads them from another thread to detect a hang.
    """

    def __init__(self, say: Say, clock: Callable[[], float] = time.monotonic) -> None:
        self._say, self._clock = say, clock
        self.step, self._at = "starting", clock()

    def say(self, event: str, **fields: object) -> None:
        """Log an event, and record it as the current step."""
        self.step, self._at = f"{event} {fields.get('file') or ''}".strip(), self._clock()
        self._say(event, **fields)

    def advance(self) -> None:
        """Record that the current step made progress."""
        self._at = self._clock()

    @property
    def idle_time(self) -> timedelta:
        """The time since the last progress."""
        return timedelta(seconds=self._clock() - self._at)


def run_with_deadline[Result](work: Callable[[], Result], activity: Activity, deadline: timedelta) -> Result:
    """Run `work` in a thread, and return its result or raise its exception.

    Raises NoProgress if `activity` is idle for longer than `deadline`. Python cannot stop a thread, so a thread that
    hangs remains until the process exits.
    """
    outcome: Future[Result] = Future()

    def run() -> None:
        try:
            outcome.set_result(work())
        except BaseException as error:
            outcome.set_exception(error)

    threading.Thread(target=run, name="work", daemon=True).start()
    while not wait([outcome], max(0.01, (deadline - activity.idle_time).total_seconds())).done:
        if activity.idle_time > deadline:
            raise NoProgress(
                f"The pod made no progress for {deadline.total_seconds():g} s. Its last step was: {activity.step}"
            )
    return outcome.result()
