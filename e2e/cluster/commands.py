"""Runs external commands to completion."""

import os
import re
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from e2e.cluster.layout import NETNS
from e2e.cluster.say import ClusterError


def run(
    command: Sequence[str | Path],
    *,
    stdin: str | None = None,
    env: Mapping[str, str] | None = None,
    cwd: Path | None = None,
) -> str:
    """Return a command's standard output. If it fails, raise ClusterError with the last lines of its output."""
    words = [str(word) for word in command]
    try:
        done = subprocess.run(
            words,
            input=stdin,
            text=True,
            capture_output=True,
            env={**os.environ, **(env or {})},
            cwd=cwd,
            check=False,
        )
    except FileNotFoundError as missing:
        raise ClusterError(f"{words[0]} is not installed") from missing
    if done.returncode != 0:
        tail = "\n".join((done.stdout + done.stderr).strip().splitlines()[-15:])
        raise ClusterError(f"{' '.join(words)[:400]} ended with {done.returncode}:\n{tail}")
    return done.stdout


def attempt(command: Sequence[str | Path], *, stdin: str | None = None) -> bool:
    """Run a command whose failure is harmless, and return whether it succeeded."""
    try:
        words, data = [str(word) for word in command], None if stdin is None else stdin.encode()
        return subprocess.run(words, input=data, check=False, capture_output=True).returncode == 0
    except FileNotFoundError:
        return False


def version_in(text: str) -> tuple[int, ...]:
    """Return the first version number in a program's output, such as (1, 6, 20). It is empty if there is none."""
    found = re.search(r"\d+(\.\d+)+", text)
    return tuple(int(part) for part in found[0].split(".")) if found else ()


def file_system_type(path: Path) -> str:
    """Return the type of the file system that holds an existing path, such as `overlayfs`."""
    return run(["stat", "--file-system", "--format=%T", path]).strip()


def inside(*command: str | Path) -> list[str]:
    """Wrap a command so that it runs in the cluster's network namespace.

    This avoids `ip netns exec`, which remounts /sys and hides the cgroups.
    """
    return ["nsenter", f"--net=/run/netns/{NETNS}", *(str(word) for word in command)]
