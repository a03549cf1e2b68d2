"""Limits how often a log repeats decisions that alternate, for example because the network is unreliable."""

from collections import deque

WINDOW = 3600.0
SETTLED = 60.0
"""Seconds after which a decision that lasts is always written."""
_MOST_ENTRIES = 10
# The commands read the last entry. With this lower limit, that is a poll that could read the service.
_MOST_FAILED_POLLS = 3


class Repetitions:
    """Selects the decisions for one log. A decision that the log has not had within `WINDOW` is always selected."""

    def __init__(self) -> None:
        self._written: deque[tuple[object, float]] = deque(maxlen=1024)
        self._latest: object = None
        self._since, self._omitted = 0.0, 0

    def select(self, outline: object, at: float, *, is_failed_poll: bool) -> int | None:
        """Return None to omit the decision. Otherwise, return how many changes were omitted since the last entry."""
        if outline != self._latest:
            self._latest, self._since, self._omitted = outline, at, self._omitted + 1
        if not self._omitted:
            return None
        count = sum(one == outline and at - then < WINDOW for one, then in self._written)
        is_last = bool(self._written) and self._written[-1][0] == outline
        is_frequent = count >= (_MOST_FAILED_POLLS if is_failed_poll else _MOST_ENTRIES)
        if (is_last or is_frequent) and at - self._since < SETTLED:
            return None
        self._written.append((outline, at))
        omitted, self._omitted = self._omitted - 1, 0
        return omitted
