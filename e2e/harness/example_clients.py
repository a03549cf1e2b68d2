"""Runs applications that use the manual's example client, and reads what they saw. It needs the local test cluster.

An application is a local process, so that it survives a drain and a power cut. Its own mount namespace gives it what a
pod has: the name of the client Service, and the token of the ServiceAccount in docs/examples/certificate-reader.yaml.
"""

import itertools
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from ccf_operator.model import names
from e2e.harness.client import Written
from e2e.harness.environment import ROOT
from e2e.harness.network import Network
from e2e.harness.waiting import eventually

EXAMPLES = ROOT / "docs" / "examples"
_AS_IN_A_POD = """
mount --bind "$0/hosts" /etc/hosts
mount -t tmpfs none /var/run
mkdir -p /var/run/secrets/kubernetes.io
ln -s "$0" /var/run/secrets/kubernetes.io/serviceaccount
exec "$@"
"""


class Connections(StrEnum):
    """How an application connects for its writes."""

    NEW = "new"
    KEPT = "kept"


@dataclass(frozen=True)
class Write:
    """One write. It ends when it fails, or when the application learns its outcome. Times are Unix times."""

    key: str
    sent_at: float
    ended_at: float
    result: str
    """An `Outcome` of the example, an HTTP status with CCF's error code, or the name of an exception."""
    tx_id: str | None

    @property
    def is_committed(self) -> bool:
        return self.result == "Committed"


@dataclass(frozen=True)
class Application:
    """A running application, and the file with its results."""

    connections: Connections
    output: Path

    def writes(self, since: float = 0.0) -> list[Write]:
        """Return the writes that ended after `since`, in the order in which they ended."""
        *lines, _unfinished = self.output.read_text().split("\n")
        writes = (Write(**json.loads(line)) for line in lines)
        return [write for write in writes if write.ended_at > since]

    def failures(self, since: float) -> list[str]:
        """Return the error of each write that got no successful response."""
        return [write.result for write in self.writes(since) if write.tx_id is None]

    def uncommitted(self, since: float) -> list[str]:
        """Return the outcome of each write that got a successful response, but is not known to have committed."""
        return [write.result for write in self.writes(since) if write.tx_id and not write.is_committed]

    def committed(self) -> list[Written]:
        return [Written(write.key, write.key, write.tx_id or "") for write in self.writes() if write.is_committed]

    def longest_gap(self, since: float) -> float:
        """Return the longest time in which the application saw no commit, among the gaps that ended after `since`."""
        earlier, later = self.commits_around_longest_gap(since)
        return later - earlier

    def commits_around_longest_gap(self, since: float) -> tuple[float, float]:
        """Return the times at which that gap began and ended."""
        commits = [write.ended_at for write in self.writes() if write.is_committed]
        return max((gap for gap in itertools.pairwise(commits) if gap[1] > since), key=lambda gap: gap[1] - gap[0])

    def wait_for_commits(self, number: int, *, sent_after: float, within: float = 60) -> None:
        """Wait until this many writes that were sent after the given time have committed."""

        def have_committed() -> bool:
            writes = self.writes(sent_after)
            assert sum(write.is_committed and write.sent_at > sent_after for write in writes) >= number, writes[-1:]
            return True

        eventually(f"the example client commits {number} writes", have_committed, within=within, every=0.5)


@contextmanager
def running_application(network: Network, connections: Connections, agent: str | None = None) -> Iterator[Application]:
    """Start an application, and wait for its first commit. `agent` is a URL of the certificate, instead of the API."""
    host = f"{names.client_service(network.name)}.{network.kubectl.namespace}.svc"
    program = [sys.executable, "-P", str(Path(__file__).with_name("example_writer.py"))]
    arguments = [connections, network.name, f"https://{host}:{names.CLIENT_PORT}"]
    arguments += ["--new-connections"] if connections is Connections.NEW else []
    arguments += [f"--agent={agent}"] if agent else []
    api = network.kubectl.within("default").get("service", "kubernetes")["spec"]
    variables = {
        "PATH": os.environ["PATH"],
        "PYTHONPATH": str(EXAMPLES),
        "KUBERNETES_SERVICE_HOST": api["clusterIP"],
        "KUBERNETES_SERVICE_PORT": str(api["ports"][0]["port"]),
    }
    with tempfile.TemporaryDirectory(prefix="ccf-client-") as name:
        directory = Path(name)
        _write_pod_files(network, host, directory)
        application = Application(connections, directory / "writes.jsonl")
        command = ["unshare", "--mount", "sh", "-ec", _AS_IN_A_POD, name, *program, *arguments]
        with application.output.open("wb") as output, subprocess.Popen(command, stdout=output, env=variables) as child:
            try:
                application.wait_for_commits(1, sent_after=0.0)
                yield application
            finally:
                child.kill()


def _write_pod_files(network: Network, host: str, directory: Path) -> None:
    kubectl = network.kubectl
    kubectl.run("apply", "--filename", str(EXAMPLES / "certificate-reader.yaml"))
    address = kubectl.get("service", names.client_service(network.name))["spec"]["clusterIP"]
    files = {
        "hosts": f"{address} {host}\n",
        "namespace": kubectl.namespace,
        "token": kubectl.run("create", "token", f"{network.name}-certificate-reader", "--duration=2h"),
        "ca.crt": kubectl.get("configmap", "kube-root-ca.crt")["data"]["ca.crt"],
    }
    for name, text in files.items():
        (directory / name).write_text(text)
