"""What wakes the loop of a network, and how long ago it did."""

from __future__ import annotations

import asyncio
import time


class WakeEvent(asyncio.Event):
    """An event that knows since when it is set, and whether something has happened (`urgent`), or may (`suspected`)."""

    def __init__(self) -> None:
        super().__init__()
        self._since = 0.0
        self.urgent = self.suspected = False

    def set(self) -> None:
        """Something has happened. Where it is set already, it stays so since then."""
        self.urgent = True
        self.set_routine()

    def set_suspected(self) -> None:
        """A node has not answered as before, which may be over already."""
        self.suspected = True
        self.set_routine()

    def set_routine(self) -> None:
        """Request a reconcile although no change is known."""
        if not self.is_set():
            self._since = time.monotonic()
        super().set()

    def take(self) -> float | None:
        """Clear it; returns for how many seconds it was set, or None where it was not."""
        if not self.is_set():
            return None
        self.clear()
        self.urgent = self.suspected = False
        return time.monotonic() - self._since
