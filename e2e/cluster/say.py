"""Prints one progress line for each step to standard error, with the elapsed time."""

import sys
import time

_BEGAN = time.monotonic()


class ClusterError(Exception):
    """An error that is shown to the user. The message explains what to do."""


def say(text: str) -> None:
    elapsed = time.monotonic() - _BEGAN
    print(f"[{int(elapsed) // 60:2d}:{elapsed % 60:04.1f}] {text}", file=sys.stderr, flush=True)
