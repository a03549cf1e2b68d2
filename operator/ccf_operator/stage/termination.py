"""Makes the program in a short-lived pod exit when the pod is deleted."""

from __future__ import annotations

import signal
import sys


def exit_on_sigterm() -> None:
    """Install a signal handler that makes the process exit on SIGTERM.

    PID 1 in a container ignores SIGTERM by default, and would keep running after its pod is deleted.
    """
    signal.signal(signal.SIGTERM, lambda number, _frame: sys.exit(128 + number))
