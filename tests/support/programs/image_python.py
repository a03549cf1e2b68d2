"""Installs the Python version and the packages of the operator's image, and keeps them in the project's cache."""

from __future__ import annotations

import fcntl
import hashlib
import re
import shutil
import subprocess
import tempfile
from functools import cache
from pathlib import Path

import pytest

from e2e.cluster.layout import cache_directory

REPOSITORY = Path(__file__).resolve().parents[3]
PACKAGES = REPOSITORY / "requirements.lock"


def image_version() -> str:
    """Return the Python version of the Dockerfile's base image, such as `3.13`."""
    [version] = re.findall(r"^ARG BASE=python:(\d+\.\d+)", (REPOSITORY / "Dockerfile").read_text(), re.MULTILINE)
    return str(version)


@cache
def image_python() -> Path:
    """Return conda-forge's build of that version. Skips the test if it is not cached and micromamba is missing."""
    version, locked = image_version(), hashlib.sha256(PACKAGES.read_bytes()).hexdigest()[:12]
    prefix = cache_directory() / "programs" / f"image-python-{version}-{locked}" / "environment"
    python, complete = prefix / "bin" / "python", prefix / "complete"
    prefix.parent.mkdir(parents=True, exist_ok=True)
    with prefix.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if complete.exists():
            return python
        if shutil.which("micromamba") is None:
            pytest.skip(f"micromamba is not installed, so the tests cannot install Python {version} from conda-forge")
        shutil.rmtree(prefix, ignore_errors=True)
        with tempfile.TemporaryDirectory(dir=prefix.parent) as root:
            create = ["micromamba", "create", "--yes", "--quiet", f"--root-prefix={root}", f"--prefix={prefix}"]
            _run(*create, "--no-pyc", "--override-channels", "--channel=conda-forge", f"python={version}", "pip")
        install = [str(python), "-I", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile"]
        _run(*install, "--require-hashes", "--only-binary=:all:", f"--requirement={PACKAGES}")
        complete.touch()
    return python


def _run(*command: str) -> None:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
