"""Installs the operator from the checkout in `EARLIER_OPERATOR`, as the baseline of a benchmark."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from e2e.harness.environment import Environment, install, install_checkout

EARLIER = os.environ.get("EARLIER_OPERATOR")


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
