"""Builds the programs under tests/go, which check our output with the same Go libraries that other tools use."""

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

SOURCES = Path(__file__).resolve().parents[2] / "go"
PROGRAMS = SOURCES.parents[1] / "build" / "go"
"""Go does not relink a program that is up to date in this directory."""
_WITHOUT_INLINING = ("-gcflags=all=-dwarf=false -l", "-gcflags=std=-dwarf=false")
"""These programs take far longer to compile than to run. The standard library keeps the flags of `GO_BUILD`."""
_ENVIRONMENT = {**os.environ, **GO_ENVIRONMENT}
"""The environment before any test changes it. With another HOME, Go would not find its caches."""


@cache
def build_program(name: str, package: str = ".", tags: str = "") -> Path:
    """Build the program in tests/go/`name`, or the version of `package` that the module there pins.

    Go caches the result. The first build takes half a minute, or several minutes for a large program.
    """
    if shutil.which("go") is None:
        pytest.fail("Go is required to build the programs in tests/go")
    program = PROGRAMS / name
    command = [*GO_BUILD, *_WITHOUT_INLINING, "-ldflags=-s -w", f"-tags={tags}", "-o", str(program), package]
    PROGRAMS.mkdir(parents=True, exist_ok=True)
    with program.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        made = subprocess.run(command, cwd=SOURCES / name, env=_ENVIRONMENT, capture_output=True, text=True)
    assert made.returncode == 0, made.stderr
    return program


def evaluate(program: Path, of: dict[str, Any], *arguments: str) -> Any:
    """Pass one object to a program as JSON, and return the program's result for it."""
    said = subprocess.run([str(program), *arguments], input=json.dumps([of]), text=True, capture_output=True)
    assert said.returncode == 0, said.stderr
    [judgement] = json.loads(said.stdout)
    return judgement
