"""What holds for all tests."""

from __future__ import annotations

import gc

import pytest


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "component: a test in tests/unit that is too slow for `make unit`")


def pytest_collection_finish() -> None:
    """Spend less time looking for garbage: what is imported and collected stays, and a pass leaves few cycles."""
    gc.freeze()
    gc.set_threshold(50_000)


@pytest.fixture
def wording(snapshot):
    """Compares text with the test module's golden file: `assert message == wording`. `make golden` updates it."""
    return snapshot
