import os
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

PROGRAM = """
import signal, sys
from e2e.harness import api_reader
signal.signal(signal.SIGINT, signal.default_int_handler)
api_reader.connection(sys.argv[1], None)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])  # A blocking call would miss a signal that comes just before.
print("connected", flush=True)
signal.sigwait([signal.SIGINT])
sys.exit(130)
"""


def test_ctrl_c_also_stops_the_proxy(tmp_path) -> None:
    kubectl = tmp_path / "kubectl"
    kubectl.write_text("#!/bin/sh\necho listening\nexec sleep 600\n")
    kubectl.chmod(0o755)
    with subprocess.Popen(
        [sys.executable, "-c", PROGRAM, kubectl],
        cwd=Path(__file__).parents[2],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        start_new_session=True,
    ) as process:
        try:
            assert process.stdout is not None
            assert process.stdout.readline() == b"connected\n"
            os.killpg(process.pid, signal.SIGINT)  # A terminal signals the whole process group.
            assert process.wait(15) == 130
            assert process.stdout.read() == b""  # The proxy shares this pipe, which ends only after it exits.
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
