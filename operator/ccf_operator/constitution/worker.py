"""The child process of `sandbox`. It limits itself, reads one request from stdin and writes the result to stdout."""

from __future__ import annotations

import json
import pickle
import sys
from contextlib import suppress
from dataclasses import asdict

from ccf_operator.constitution.opening import unknown
from ccf_operator.constitution.opening_votes import evaluate

MEMORY = 96 * 1024 * 1024
"""The limit in bytes for the heap of the process, including Python's. Only Linux enforces it."""


def main(cpu_seconds: int) -> None:
    """Evaluate one request. From here on, the process can open no file and no socket."""
    if sys.platform != "win32":
        import resource

        for kind, limit in (
            (resource.RLIMIT_CPU, cpu_seconds),
            (resource.RLIMIT_DATA, MEMORY),
            (resource.RLIMIT_CORE, 0),
            (resource.RLIMIT_NOFILE, 0),
        ):
            with suppress(ValueError):  # A lower limit already applies, or the system lacks this kind.
                resource.setrlimit(kind, (limit, limit))
    source, consortium = pickle.load(sys.stdin.buffer)
    try:
        result = evaluate(source, consortium)
    except Exception as error:  # A constitution can exhaust the memory, or replace the functions that return results.
        result = unknown(source, consortium, f"The evaluation failed with {type(error).__name__}")
    json.dump(asdict(result), sys.stdout)
