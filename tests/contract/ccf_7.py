"""PyPI's `ccf` 7, whose offline reader ours is compared with, beside that of 6 which the other tests use."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

PACKAGES = Path(__file__).parents[1] / "ccf_7.lock"


def install_ccf_7(directory: Path) -> Path:
    """Install it in a directory of its own, which is returned, for a `PYTHONPATH`.

    It declares Python 3.12, and runs on 3.11; what it needs besides is what the project has.
    """
    quiet = ["--quiet", "--disable-pip-version-check", "--no-deps", "--ignore-requires-python", "--require-hashes"]
    pip = [sys.executable, "-m", "pip", "install", *quiet]
    subprocess.run([*pip, "--target", str(directory), "--requirement", str(PACKAGES)], check=True)
    return directory
