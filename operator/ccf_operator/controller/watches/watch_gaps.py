"""When events may have been missed."""

from __future__ import annotations

import math
import time
from dataclasses import dataclass


@dataclass
class WatchGaps:
    """A watch that the API server no longer continues begins anew with a list. That shows what there is, and neither
    what has gone meanwhile nor what has changed: so every network is then looked at."""

    _last: float = -math.inf

    def listed(self) -> None:
        """A watch has begun with a list."""
        self._last = time.monotonic()

    def since(self, moment: float) -> bool:
        """Whether one has since this moment, in seconds of `time.monotonic`."""
        return self._last >= moment
