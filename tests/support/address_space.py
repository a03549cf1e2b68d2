"""Runs Python code in a process that has 1 GB of address space."""

import os
import subprocess
import sys
from pathlib import Path

LIMIT = "import resource; resource.setrlimit(resource.RLIMIT_AS, (10**9, 10**9))\n"


def run_within_1_gb(code: str, *arguments: object) -> str:
    """Return what the code prints. The test fails if the process does."""
    # glibc reserves 64 MiB of address space for each thread's arena, and the number of threads depends on the host.
    variables = {"PYTHONPATH": str(Path(__file__).parents[2] / "operator"), "MALLOC_ARENA_MAX": "1"}
    command = [sys.executable, "-c", LIMIT + code, *map(str, arguments)]
    done = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr[-2000:]
    return done.stdout.strip()


def sparse_file(path: Path, size: int, start: bytes = b"") -> Path:
    """Create a file of `size` bytes that begins with `start` and uses almost no disk space."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(start)
    os.truncate(path, size)
    return path
