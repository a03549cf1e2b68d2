"""The demo polls the network's status and prints each change. It stops if the network needs an administrator."""

import subprocess
import time
from collections.abc import Callable
from typing import Any, Protocol

from ccf_operator.api.status import NetworkStatus, Phase
from e2e.demo import progress_table, status_diff
from e2e.demo.screen import Screen, Wait
from e2e.harness.kubectl import KubectlFailed

POLL_INTERVAL = 0.25
"""Seconds between two reads of the status."""
BLOCKED_FOR = 5.0
"""Seconds that a network can be `Blocked` before the demo stops."""


class NeedsAdministrator(Exception):
    """The network needs an administrator. The message gives the reason, and `next_step` says what to do."""

    def __init__(self, why: str, next_step: str) -> None:
        super().__init__(why)
        self.next_step = next_step


class Stuck(Exception):
    """A wait timed out. The message includes the last known state."""


class Followed(Protocol):
    """A network whose status can be polled."""

    def status(self) -> dict[str, Any]:
        """Return the status from the API server. Raises KubectlFailed."""


class Follower:
    """Polls one network every `every` seconds and prints the changes.

    It fails if the network is blocked for more than `blocked_for` seconds.
    """

    def __init__(
        self, network: Followed, screen: Screen, *, every: float = POLL_INTERVAL, blocked_for: float = BLOCKED_FOR
    ) -> None:
        self._network, self._screen = network, screen
        self._every, self._blocked_for = every, blocked_for
        self._status = NetworkStatus()
        self._blocked_since: float | None = None

    def until(
        self,
        what: str,
        done: Callable[[NetworkStatus], object],
        *,
        within: float,
        meanwhile: Callable[[], object] = lambda: None,
    ) -> NetworkStatus:
        """Return the status as soon as `done(status)` is true. Raises NeedsAdministrator or Stuck.

        `meanwhile` runs after each read and before its changes are printed, so it can print what caused them.
        """
        deadline = time.monotonic() + within
        with self._screen.waiting(what) as wait:
            while True:
                status = self._read_status(wait, meanwhile)
                if status is not None and done(status):
                    return status
                self._raise_if_stuck(what, deadline, within)
                time.sleep(self._every)

    def _read_status(self, wait: Wait, meanwhile: Callable[[], object]) -> NetworkStatus | None:
        try:
            status = NetworkStatus.model_validate(self._network.status())
        except (KubectlFailed, subprocess.TimeoutExpired) as problem:
            wait.show(f"kubectl: {problem}")
            return None
        meanwhile()
        for item in status_diff.changes(self._status, status):
            self._screen.say("operator", item.text, item.tone)
        self._status = status
        wait.show(status.message, progress_table.draw(status))
        return status

    def _raise_if_stuck(self, what: str, deadline: float, within: float) -> None:
        now, status = time.monotonic(), self._status
        if status.phase is not Phase.BLOCKED:
            self._blocked_since = None
        else:
            self._blocked_since = self._blocked_since or now
            if now - self._blocked_since > self._blocked_for:
                raise NeedsAdministrator(
                    f"The network is blocked ({status.reason}). {status.message}", status.next_step
                )
        if now > deadline:
            last = f"The phase is {status.phase.value} ({status.reason}). {status.message}"
            raise Stuck(f"{what} timed out after {within:g} s. {last}")
