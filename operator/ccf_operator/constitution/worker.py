"""The child process of `sandbox`. It limits itself, reads one request from stdin and writes the result to stdout."""

import json
import os
import pickle
import sys
import threading
import time
from contextlib import suppress
from dataclasses import asdict

from ccf_operator.constitution.opening import LIMIT_EXCEEDED, unknown
from ccf_operator.constitution.opening_votes import evaluate

if sys.platform == "win32":
    from ccf_operator.runtime.windows import peak_memory
else:
    import resource

    def peak_memory() -> int:
        """Return the largest resident size that this process has had, in bytes."""
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


MEMORY = 96 * 1024 * 1024
"""The limit in bytes for the heap of the process, including Python's. Outside Linux, it limits the growth."""


def main(cpu_seconds: int) -> None:
    """Evaluate one request. From here on, a Unix process can open no file and no socket."""
    if sys.platform != "linux":  # Windows has no resource limits, and macOS rejects the one for memory.
        threading.Thread(target=_watch, args=(cpu_seconds, peak_memory() + MEMORY), daemon=True).start()
    if sys.platform != "win32":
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


def _watch(cpu_seconds: int, memory: int) -> None:
    """Exit when the process exceeds a limit. QuickJS releases Python's lock, so this also stops its native loops."""
    while time.process_time() < cpu_seconds and peak_memory() < memory:
        time.sleep(0.01)
    os._exit(LIMIT_EXCEEDED)
