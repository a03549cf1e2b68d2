"""Uses the Service `<network>-governance` as a member does, without access to the Kubernetes API."""

import socket
import ssl
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
import pytest

from e2e.harness.agents import SOURCE
from e2e.harness.connectivity import Direct
from e2e.harness.consortium import CLIENT_PORT
from e2e.harness.network import Network


@dataclass(frozen=True)
class GovernanceAddress:
    """The Service's cluster IP, and its DNS name, which only pods can resolve."""

    ip: str
    name: str

    @classmethod
    def of(cls, network: Network) -> GovernanceAddress:
        """Return the address. Skips the scenario on a cluster whose Services this host cannot reach."""
        if not isinstance(network.setting.connectivity, Direct):
            pytest.skip("Services cannot be reached from outside this cluster")
        service = _service(network)
        name = f"{service}.{network.kubectl.namespace}.svc.{network.setting.cluster_domain}"
        return cls(network.kubectl.get("service", service)["spec"]["clusterIP"], name)

    @property
    def url(self) -> str:
        return f"https://{self.ip}:{CLIENT_PORT}"

    def get(self, path: str, certificate: str) -> Any:
        """Return a JSON response from a node that the certificate endorses under the Service's name."""
        with httpx.Client(verify=ssl.create_default_context(cadata=certificate), trust_env=False) as client:
            response = client.get(self.url + path, extensions={"sni_hostname": self.name})
        return response.raise_for_status().json()

    def verifies_as(self, name: str, certificate: str) -> bool:
        """Return whether a TLS client with default settings accepts the peer under `name`."""
        context = ssl.create_default_context(cadata=certificate)
        with socket.create_connection((self.ip, CLIENT_PORT), timeout=10) as connection:
            try:
                context.wrap_socket(connection, server_hostname=name).close()
            except ssl.SSLCertVerificationError:
                return False
        return True

    def plugin(self, directory: Path, *words: str) -> subprocess.CompletedProcess[str]:
        """Run `kubectl-ccf --url` in `directory`, with no kubectl and no kubeconfig."""
        environment = {"HOME": str(directory), "PATH": str(directory), "PYTHONPATH": str(SOURCE)}
        return subprocess.run(
            [sys.executable, "-m", "ccf_operator.cli", *words, "--url", self.url],
            cwd=directory,
            env=environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )


@contextmanager
def record_endpoints(network: Network) -> Iterator[set[str]]:
    """Yield a set that, after the block, holds every pod that was an endpoint of the Service during the block."""
    kubectl = network.kubectl
    command = [kubectl.program, *kubectl.context_flags, "--namespace", kubectl.namespace, "get", "endpointslices"]
    command += ["--selector", f"kubernetes.io/service-name={_service(network)}", "--watch"]
    command += ["--output", r'jsonpath={.endpoints[*].targetRef.name}{"\n"}']
    pods: set[str] = set()
    with tempfile.TemporaryFile("w+") as output:
        with subprocess.Popen(command, stdout=output, env=kubectl.environment()) as watch:
            try:
                yield pods
                assert watch.poll() is None, "the watch ended early"
            finally:
                watch.terminate()
        output.seek(0)
        pods.update(output.read().split())


def _service(network: Network) -> str:
    return f"{network.name}-governance"
