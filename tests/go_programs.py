"""Programs under tests/go, which judge with the very libraries that others use."""

from __future__ import annotations

import fcntl
import json
import os
import shutil
import subprocess
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from e2e.cluster.binaries import GO_BUILD, GO_ENVIRONMENT

SOURCES = Path(__file__).resolve().parent / "go"
PROGRAMS = SOURCES.parents[1] / "build" / "go"
"""Go links no program again that is up to date here."""
_WITHOUT_INLINING = ("-gcflags=all=-dwarf=false -l", "-gcflags=std=-dwarf=false")
"""These programs take far longer to compile than to run. The standard library keeps the flags of `GO_BUILD`."""
_ENVIRONMENT = {**os.environ, **GO_ENVIRONMENT}
"""The environment before any test changes it. With another HOME, Go would not find its caches."""


@cache
def built(name: str, package: str = ".", tags: str = "") -> Path:
    """The program of this name: that of tests/go, or `package` as the module there pins it.

    Go keeps what it has compiled: half a minute the first time, or some for a large one.
    """
    if shutil.which("go") is None:
        pytest.fail("Go is not installed: some judges are libraries written in it")
    program = PROGRAMS / name
    command = [*GO_BUILD, *_WITHOUT_INLINING, "-ldflags=-s -w", f"-tags={tags}", "-o", str(program), package]
    PROGRAMS.mkdir(parents=True, exist_ok=True)
    with program.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        made = subprocess.run(command, cwd=SOURCES / name, env=_ENVIRONMENT, capture_output=True, text=True)
    assert made.returncode == 0, made.stderr
    return program


def judge(program: Path, of: dict[str, Any], *arguments: str) -> Any:
    """What a program says of one object."""
    said = subprocess.run([str(program), *arguments], input=json.dumps([of]), text=True, capture_output=True)
    assert said.returncode == 0, said.stderr
    [judgement] = json.loads(said.stdout)
    return judgement
