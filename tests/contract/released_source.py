"""Provides the source of each release from the Git history."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.releases.released_checkouts import unpack

REPOSITORY = Path(__file__).parents[2]
RELEASES = sorted(path.name for path in (REPOSITORY / "tests/fixtures/releases").glob("*/"))


@pytest.fixture(params=RELEASES)
def release(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """The directory with the source of a release."""
    return unpack(request.param, tmp_path, "operator") / "operator"
