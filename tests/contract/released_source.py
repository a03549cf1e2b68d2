"""Provides the source of each release from the Git history."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

REPOSITORY = Path(__file__).parents[2]
RELEASES = sorted(path.name for path in (REPOSITORY / "tests/fixtures/releases").glob("*/"))


@pytest.fixture(params=RELEASES)
def release(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """The directory with the source of a release."""
    archive = subprocess.run(["git", "archive", request.param, "operator"], cwd=REPOSITORY, capture_output=True)
    if archive.returncode != 0:
        pytest.skip(f"this checkout lacks commit {request.param}: fetch its history")
    subprocess.run(["tar", "--extract"], cwd=tmp_path, input=archive.stdout, check=True)
    return tmp_path / "operator"
