"""Unpacks released commits from the repository's history."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from pages import ROOT


def latest_release_for(kubernetes_version: str) -> str:
    """Return the latest release that installs on this Kubernetes version. Older ones refuse the CRD of d4580347."""
    return "d4580347" if int(kubernetes_version.split(".")[1]) >= 34 else "3a9ebfb9"


def unpack(release: str, directory: Path, *paths: str) -> Path:
    """Return a checkout of a released commit, or only of `paths`. Skip the test if the repository lacks the commit."""
    archive = subprocess.run(["git", "archive", f"--prefix={release}/", release, *paths], cwd=ROOT, capture_output=True)
    if archive.returncode != 0:
        pytest.skip(f"this checkout lacks commit {release}: fetch its history")
    subprocess.run(["tar", "--extract"], cwd=directory, input=archive.stdout, check=True)
    return directory / release
