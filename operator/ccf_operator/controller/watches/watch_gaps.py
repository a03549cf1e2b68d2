"""Tracks when the watches may have missed events."""

import math
import time
from dataclasses import dataclass


@dataclass
class WatchGaps:
    """Records the last time that a watch started with a list.

    If the API server cannot resume a watch, the watch restarts with a list. A list shows what exists, but not what was
    deleted or changed during the gap. Every network is therefore reconciled after a gap.
    """

    _last: float = -math.inf

    def listed(self) -> None:
        """Record that a watch has started with a list."""
        self._last = time.monotonic()

    def since(self, moment: float) -> bool:
        """Return whether a watch may have missed events since `moment`, which is a `time.monotonic` value."""
        return self._last >= moment
