"""Installs the npm packages that the lock files under tests/npm pin, and keeps them in the project's cache."""

import fcntl
import hashlib
import shutil
import subprocess
from functools import cache
from pathlib import Path

import pytest

from e2e.cluster.layout import cache_directory

SOURCES = Path(__file__).resolve().parents[2] / "npm"
INSTALLED = cache_directory() / "programs"


@cache
def installed(name: str) -> Path:
    """Return the directory of the package `name`. It is installed once for each version of its lock file."""
    if shutil.which("npm") is None:
        pytest.fail(f"Node.js and npm are not installed. The tests need them to run {name}.")
    wanted = hashlib.sha256((SOURCES / name / "package-lock.json").read_bytes()).hexdigest()
    target = INSTALLED / f"{name}-{wanted[:12]}"
    stamp = target / "installed"
    target.mkdir(parents=True, exist_ok=True)
    with target.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists():
            shutil.copytree(SOURCES / name, target, dirs_exist_ok=True)
            command = ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"]
            done = subprocess.run(command, cwd=target, capture_output=True, text=True)
            assert done.returncode == 0, done.stderr
            stamp.touch()
    return target / "node_modules" / name
