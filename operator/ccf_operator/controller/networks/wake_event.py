"""The event that wakes a network's loop. It also records why and when it was set."""

import asyncio
import time


class WakeEvent(asyncio.Event):
    """An event that records when it was set, and whether a change is known (`urgent`) or possible (`suspected`)."""

    def __init__(self) -> None:
        super().__init__()
        self._since = 0.0
        self.urgent = self.suspected = False

    def set(self) -> None:
        """Report a known change. If the event is already set, it keeps its original time."""
        self.urgent = True
        self.set_routine()

    def set_suspected(self) -> None:
        """Report that a node responded differently or not at all. The cause may be temporary."""
        self.suspected = True
        self.set_routine()

    def set_routine(self) -> None:
        """Request a reconcile although no change is known."""
        if not self.is_set():
            self._since = time.monotonic()
        super().set()

    def take(self) -> float | None:
        """Clear the event. Return the seconds for which it was set, or None if it was not set."""
        if not self.is_set():
            return None
        self.clear()
        self.urgent = self.suspected = False
        return time.monotonic() - self._since
