"""The histories of sites belong to the slow suite, because each of them runs several operators."""

from pathlib import Path

import pytest


def pytest_itemcollected(item):
    if Path(__file__).parent in item.path.parents:
        item.add_marker(pytest.mark.slow)
