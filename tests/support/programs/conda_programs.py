"""Installs programs from conda-forge for the tests, and keeps them in the project's cache."""

import fcntl
import shutil
import subprocess
import tempfile
from functools import cache
from pathlib import Path

import pytest

from e2e.cluster.layout import cache_directory


@cache
def installed(program: str, package: str) -> Path:
    """Return a statically linked program from `package`, which has the form NAME=VERSION.

    Skips the test if the program is not cached and micromamba is not installed.
    """
    target = cache_directory() / "programs" / package.replace("=", "-") / program
    target.parent.mkdir(parents=True, exist_ok=True)
    with target.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if target.exists():
            return target
        if shutil.which("micromamba") is None:
            pytest.skip(f"micromamba is not installed, so the tests cannot install {package} from conda-forge")
        with tempfile.TemporaryDirectory(dir=target.parent) as root:
            prefix = Path(root) / "environment"
            create = ["micromamba", "create", "--yes", "--quiet", f"--root-prefix={root}", f"--prefix={prefix}"]
            command = [*create, "--no-deps", "--override-channels", "--channel=conda-forge", package]
            done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
            assert done.returncode == 0, done.stdout + done.stderr
            (prefix / "bin" / program).rename(target)
    return target
