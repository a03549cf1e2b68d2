"""Installs the npm packages that the lock files under tests/npm pin."""

from __future__ import annotations

import fcntl
import hashlib
import shutil
import subprocess
from functools import cache
from pathlib import Path

import pytest

SOURCES = Path(__file__).resolve().parent / "npm"
INSTALLED = SOURCES.parents[1] / "build" / "npm"


@cache
def installed(name: str) -> Path:
    """Return the directory of the package `name`. It is installed once for each version of its lock file."""
    if shutil.which("npm") is None:
        pytest.fail(f"Node.js and npm are not installed. The tests need them to run {name}.")
    target = INSTALLED / name
    wanted = hashlib.sha256((SOURCES / name / "package-lock.json").read_bytes()).hexdigest()
    stamp = target / "installed"
    target.mkdir(parents=True, exist_ok=True)
    with target.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or stamp.read_text() != wanted:
            stamp.unlink(missing_ok=True)
            shutil.copytree(SOURCES / name, target, dirs_exist_ok=True)
            command = ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier"]
            done = subprocess.run(command, cwd=target, capture_output=True, text=True)
            assert done.returncode == 0, done.stderr
            stamp.write_text(wanted)
    return target / "node_modules" / name
