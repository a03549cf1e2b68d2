"""The build that a benchmark compares this one with: that of the checkout which `EARLIER_OPERATOR` names."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from e2e.harness.environment import Environment, install, install_checkout

EARLIER = os.environ.get("EARLIER_OPERATOR")


@contextmanager
def earlier_operator(environment: Environment) -> Iterator[None]:
    """That build is installed as long as the context lasts; where none is named, this one stays."""
    if not EARLIER:
        yield
        return
    install_checkout(environment, Path(EARLIER))
    try:
        yield
    finally:
        install(environment)
