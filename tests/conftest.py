"""What holds for all tests."""

from __future__ import annotations

import gc

import pytest


def pytest_collection_finish() -> None:
    """Spend less time looking for garbage: what is imported and collected stays, and a pass leaves few cycles."""
    gc.freeze()
    gc.set_threshold(50_000)


@pytest.fixture
def wording(snapshot):
    """Compares text with the test module's golden file: `assert message == wording`. `make golden` updates it."""
    return snapshot
