"""Installs the Debian packages that a test needs, if they are missing and the host allows it."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest


def installed(program: str, *packages: str) -> str:
    """Return the path of `program`, after installing the `packages` that provide or support it.

    Skips the test if they are missing and cannot be installed.
    """
    if not _are_installed(packages):
        _install(packages)
    found = shutil.which(program)
    assert found is not None, f"{program} is not in {packages}"
    return found


def unpacked(directory: Path, *packages: str) -> Path:
    """Extract packages into `directory`, because installing them would start a service.

    Skips the test if they cannot be downloaded.
    """
    if shutil.which("apt-get") is None:
        pytest.skip(f"needs the files of Debian's {' '.join(packages)}")
    for command in (["apt-get", "update", "-qq"], ["apt-get", "download", "-qq", *packages]):
        done = subprocess.run(command, cwd=directory, capture_output=True, text=True)
    for package in packages:
        archive = next(directory.glob(f"{package}_*.deb"), None)
        if archive is None:
            pytest.skip(f"needs {package}, which cannot be downloaded: {done.stderr.strip()}")
        subprocess.run(["dpkg-deb", "--extract", str(archive), str(directory)], check=True)
    return directory


def _are_installed(packages: tuple[str, ...]) -> bool:
    if shutil.which("dpkg-query") is None:
        return False
    asked = subprocess.run(
        ["dpkg-query", "-W", "-f", "${db:Status-Status} ", *packages], capture_output=True, text=True
    )
    return asked.returncode == 0 and set(asked.stdout.split()) == {"installed"}


def _install(packages: tuple[str, ...]) -> None:
    named = " ".join(packages)
    if shutil.which("apt-get") is None or os.geteuid() != 0:
        pytest.skip(f"needs {named} (Debian: apt-get install {named})")
    quiet = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    for command in (["update", "-qq"], ["install", "-y", "-qq", "--no-install-recommends", *packages]):
        done = subprocess.run(["apt-get", *command], env=quiet, capture_output=True, text=True)
        if done.returncode != 0:
            pytest.skip(f"needs {named}, which cannot be installed: {done.stderr.strip()}")
