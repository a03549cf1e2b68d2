"""Unpacks released commits from the repository's history."""

import subprocess
from pathlib import Path

import pytest

from support.docs.pages import ROOT

LATEST_RELEASE = "4fec9a0e"


def unpack(release: str, directory: Path, *paths: str) -> Path:
    """Return a checkout of a released commit, or only of `paths`. Skip the test if the repository lacks the commit."""
    git = ["git", "-c", f"safe.directory={ROOT}"]  # Root runs the tests, but need not own the checkout.
    archive = subprocess.run([*git, "archive", f"--prefix={release}/", release, *paths], cwd=ROOT, capture_output=True)
    if archive.returncode != 0:
        pytest.skip(f"this checkout lacks commit {release}: fetch its history")
    subprocess.run(["tar", "--extract"], cwd=directory, input=archive.stdout, check=True)
    return directory / release
