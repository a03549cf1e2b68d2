"""Connects to a pod's port, either directly by its IP address or through kubectl port-forward."""

import re
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from typing import Protocol

from e2e.harness.kubectl import Kubectl


class Connectivity(Protocol):
    """A method of connecting to a pod's port."""

    def to(self, kubectl: Kubectl, pod: str, port: int) -> AbstractContextManager[str]:
        """Yield a `host:port` that reaches the pod's port during the block."""


class Direct:
    """Pods can be reached by their addresses."""

    @contextmanager
    def to(self, kubectl: Kubectl, pod: str, port: int) -> Iterator[str]:
        yield f"{kubectl.get('pod', pod)['status']['podIP']}:{port}"


@dataclass(frozen=True)
class Remembered:
    """Pods are reached by the addresses that they had earlier, even after Kubernetes has deleted them."""

    addresses: Mapping[str, str]

    @classmethod
    def of(cls, kubectl: Kubectl, pods: Iterable[str]) -> Remembered:
        return cls({pod: kubectl.get("pod", pod)["status"]["podIP"] for pod in pods})

    @contextmanager
    def to(self, kubectl: Kubectl, pod: str, port: int) -> Iterator[str]:
        yield f"{self.addresses[pod]}:{port}"


class Forwarded:
    """Pods can be reached only through the API server."""

    @contextmanager
    def to(self, kubectl: Kubectl, pod: str, port: int) -> Iterator[str]:
        command = [kubectl.program, *kubectl.context_flags, "--namespace", kubectl.namespace]
        command += ["port-forward", f"pod/{pod}", f":{port}"]
        # kubectl logs an error whenever a client resets its connection. Show its log only if forwarding fails.
        with tempfile.TemporaryFile("w+") as log:
            environment = kubectl.environment()
            process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True, env=environment)
            try:
                assert process.stdout is not None
                output = process.stdout.readline()
                found = re.search(r"127\.0\.0\.1:(\d+)", output)
                if found is None:
                    log.seek(0)
                    raise ConnectionError(f"kubectl could not forward to {pod}:{port}: {output}{log.read()}")
                yield f"127.0.0.1:{found.group(1)}"
            finally:
                process.terminate()
                process.wait()
