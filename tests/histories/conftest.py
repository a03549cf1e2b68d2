"""Assigns the families with long histories to the slow suite."""

from pathlib import Path

import pytest

SLOW_FAMILIES = [Path(__file__).parent / name for name in ("cloud", "hangs", "sites")]


def pytest_itemcollected(item):
    if item.path.parent in SLOW_FAMILIES:
        item.add_marker(pytest.mark.slow)
