"""Makes the program in a short-lived pod exit when the pod is deleted."""

from __future__ import annotations

import signal
import sys


def exit_on_sigterm() -> None:
    """Exit on SIGTERM. PID 1 in a container ignores the signal by default, and would keep running after pod
    deletion.
    """
    signal.signal(signal.SIGTERM, lambda number, _frame: sys.exit(128 + number))
