"""Fuzzes the parsers: `python -m fuzz DIRECTORY SECONDS [TARGET...]`. See `make fuzz`."""

import argparse
import faulthandler
import resource
import sys
from pathlib import Path

from fuzz.runner import fuzz
from fuzz.targets import TARGETS

HANG_SECONDS = 60
"""How long a target may exceed its time before the process prints its stack and exits."""
MEMORY_BYTES = 10**9


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m fuzz", description=__doc__)
    parser.add_argument("directory", type=Path, help="where a failing input stays")
    parser.add_argument("seconds", type=float, help="the time for each target")
    parser.add_argument("targets", nargs="*", choices=list(TARGETS), help="default: all")
    options = parser.parse_args()
    options.directory.mkdir(parents=True, exist_ok=True)
    if sys.platform == "linux":  # A parser that trusts a length in its input then raises MemoryError.
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))
    for name in options.targets or TARGETS:
        saved = options.directory / f"{name}.input"
        print(f"{name}: if this fails, the input is in {saved}", flush=True)
        faulthandler.dump_traceback_later(options.seconds + HANG_SECONDS, exit=True)
        accepted = fuzz(TARGETS[name], saved, options.seconds)
        print(f"{name}: accepted {accepted[True]} of {accepted.total()} inputs")


if __name__ == "__main__":
    main()
