"""Runs the operator as a separate process, as in a pod except that it uses a kubeconfig."""

import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

OPERATOR = Path(__file__).resolve().parents[2] / "operator"


@dataclass
class OperatorProcess:
    process: subprocess.Popen[bytes]
    log: Path
    health_port: int

    def kill(self) -> None:
        """Kill the operator, which can happen between any two steps."""
        self.process.kill()
        self.process.wait()

    def stop(self) -> int:
        """Send SIGTERM as Kubernetes does, and return the exit code."""
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(60)


@contextmanager
def operator(
    kubeconfig: Path, namespace: str, log: Path, python: str = sys.executable, /, **environment: str
) -> Iterator[OperatorProcess]:
    """Run an operator that watches one namespace, with extra `environment` variables. Kill it on exit if it runs."""
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = int(free.getsockname()[1])
    variables = {
        **{key: value for key, value in os.environ.items() if not key.startswith("CCF_OPERATOR_")},
        "PYTHONPATH": str(OPERATOR),
        "KUBECONFIG": str(kubeconfig),
        "CCF_OPERATOR_IMAGE": "registry.example/ccf-operator:test",
        "CCF_OPERATOR_WATCH_NAMESPACES": namespace,
        "CCF_OPERATOR_HEALTH_PORT": str(port),
        **environment,
    }
    with log.open("ab") as output:
        process = subprocess.Popen(
            [python, "-m", "ccf_operator"], env=variables, stdout=output, stderr=subprocess.STDOUT
        )
    running = OperatorProcess(process, log, port)
    try:
        yield running
    finally:
        if process.poll() is None:
            running.kill()
