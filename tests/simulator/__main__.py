"""`python -m simulator` runs a node process. Like CCF, it responds to termination signals from the start.

Process 1 of a container ignores signals that have no handler. The imports are slow, so the handlers come first.
"""

import os
import signal
from types import FrameType


def _exit_process(_signal: int, _frame: FrameType | None) -> None:
    os._exit(0)


for _name in (signal.SIGTERM, signal.SIGHUP):
    signal.signal(_name, _exit_process)

from simulator.command_line import main  # noqa: E402 - only now

main()
