"""Selects the signals that a command may handle."""

from __future__ import annotations

import signal


def not_ignored(*names: str) -> list[signal.Signals]:
    """Return the named signals that this platform has, except those that the caller ignores, as `nohup` does."""
    numbers = [getattr(signal, name) for name in names if hasattr(signal, name)]
    return [number for number in numbers if signal.getsignal(number) is not signal.SIG_IGN]
