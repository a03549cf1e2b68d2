"""Installs `ccf` 7 from PyPI, so that we can compare its offline ledger reader with ours. Other tests use `ccf` 6."""

from __future__ import annotations

import fcntl
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import warnings
from collections.abc import Iterator
from pathlib import Path

from e2e.cluster.layout import cache_directory

PACKAGES = Path(__file__).parents[1] / "ccf_7.lock"
OLDEST_PYTHON = (3, 12)
"""The minimum version that the package declares."""
CONDA_PYTHON = "python=3.12.15"
COMMAND_SECONDS = 180
"""The timeout for each installation command, after which the next method is tried."""


def cached_ccf_7() -> Path:
    """Return the Python of an environment in the project's cache. It is installed once for each lock file."""
    locked = hashlib.sha256(PACKAGES.read_bytes()).hexdigest()[:12]
    directory = cache_directory() / "programs" / f"ccf-7-{locked}"
    python, complete = directory / "environment" / "bin" / "python", directory / "complete"
    directory.parent.mkdir(parents=True, exist_ok=True)
    with directory.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (complete.exists() and python.exists()):
            shutil.rmtree(directory, ignore_errors=True)
            install_ccf_7(directory)
            complete.touch()
    return python


def install_ccf_7(directory: Path) -> Path:
    """Create a virtual environment with the locked packages in `directory`, and return its Python.

    It uses Python 3.12 or newer from this host, or else from conda-forge. If neither works, it warns and uses the
    project's Python, because the reader also runs on 3.11. Raises SubprocessError if that fails too.
    """
    directory.mkdir(parents=True, exist_ok=True)
    environment, failures = directory / "environment", list[str]()
    for python in pythons_on_path():
        try:
            return _install(python, environment)
        except (OSError, subprocess.SubprocessError) as error:
            failures.append(str(error))
    try:
        return _install(_conda_python(directory), environment)
    except (OSError, subprocess.SubprocessError) as error:
        failures.append(str(error))
    warnings.warn(f"ccf 7 runs on the project's Python, for want of 3.12: {'; '.join(failures)}", stacklevel=2)
    return _install(Path(sys.executable), environment, "--ignore-requires-python")


def pythons_on_path() -> Iterator[Path]:
    """Yield the interpreters that are new enough, oldest first, because the locked packages have wheels for
    that one.
    """
    if sys.version_info >= OLDEST_PYTHON:
        yield Path(sys.executable)
    found: dict[tuple[int, int], Path] = {}
    for place in os.get_exec_path():
        for path in Path(place).glob("python3.*"):
            if named := re.fullmatch(r"python3\.(\d+)", path.name):
                found.setdefault((3, int(named[1])), path)
    yield from (found[version] for version in sorted(found) if version >= OLDEST_PYTHON)


def _conda_python(directory: Path) -> Path:
    prefix = directory / "python"
    with tempfile.TemporaryDirectory(dir=directory) as root:
        create = ["micromamba", "create", "--yes", "--quiet", f"--root-prefix={root}", f"--prefix={prefix}"]
        _run(*create, "--override-channels", "--channel=conda-forge", CONDA_PYTHON)
    return prefix / "bin" / "python"


def _install(python: Path, environment: Path, *options: str) -> Path:
    _run(python, "-I", "-m", "venv", "--clear", environment)
    own = environment / "bin" / "python"
    locked = ["--require-hashes", "--only-binary=:all:", f"--requirement={PACKAGES}"]
    _run(own, "-I", "-m", "pip", "install", "--quiet", "--disable-pip-version-check", *options, *locked)
    return own


def _run(*command: str | Path) -> None:
    subprocess.run(list(map(str, command)), check=True, stdin=subprocess.DEVNULL, timeout=COMMAND_SECONDS)
