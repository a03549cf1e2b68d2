"""Installs the operator from the checkout in `EARLIER_OPERATOR`, as the baseline of a benchmark."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from e2e.harness.environment import Environment, install, install_checkout

EARLIER = os.environ.get("EARLIER_OPERATOR")


def alternating_runs(runs: int) -> Iterator[tuple[int, bool]]:
    """Yield the number of each run, and whether it uses the earlier operator. Without one, each number occurs once.

    The operators take turns to go first, so that a gradual slowdown of the computer affects both equally.
    """
    for run in range(1, runs + 1):
        if EARLIER:
            earlier_goes_first = run % 2 == 0
            yield run, earlier_goes_first
            yield run, not earlier_goes_first
        else:
            yield run, False


@contextmanager
def earlier_operator(environment: Environment) -> Iterator[None]:
    """Run the earlier operator during the block. Do nothing if `EARLIER_OPERATOR` is not set."""
    if not EARLIER:
        yield
        return
    install_checkout(environment, Path(EARLIER))
    try:
        yield
    finally:
        install(environment)
