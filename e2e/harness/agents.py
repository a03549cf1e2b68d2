"""Runs member agents as local processes, for contract tests, scenarios, the demo and the benchmarks.

This module uses only what a member has: the command line, the endpoints and the files in the state directory.
"""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Self

import httpx
from prometheus_client.parser import text_string_to_metric_families

from e2e.harness.waiting import eventually
from support.consortium.members import GeneratedMember

COMMAND = (sys.executable, "-m", "ccf_operator.agent")
SOURCE = Path(__file__).parents[2] / "operator"


def virtual_policy(join_policy: Mapping[str, Any], **settings: Any) -> dict[str, Any]:
    """Return a policy that accepts the Virtual host data in a response from `/gov/service/join-policy`.

    The agent acts without waiting, unless `settings` replace those keys.
    """
    attestation = {"acceptVirtual": True, "hostData": list(join_policy["virtual"]["hostData"])}
    return {"mode": "Act", "oldServiceDownFor": "0s", "pollInterval": "500ms", "attestation": attestation, **settings}


class Agent:
    """One member's agent, with its files in `directory`. As a context manager, it starts and finally kills the agent.

    `key_options` replace `--key` and `--enc-key`. `command` replaces the program.
    """

    def __init__(
        self,
        directory: Path,
        member: GeneratedMember,
        url: str,
        service_certificate: str,
        policy: Mapping[str, Any],
        *,
        key_options: Sequence[str] | None = None,
        command: Sequence[str] = COMMAND,
    ) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.directory, self.member, self.url, self.command = directory, member, url, command
        self.state_dir, self.log_file = directory / "state", directory / "agent.log"
        self.key_file, self.encryption_key_file = directory / "key.pem", directory / "enc_key.pem"
        for file, key in ((self.key_file, member.key_pem), (self.encryption_key_file, member.encryption_key_pem)):
            file.touch(0o600)
            file.write_text(key or "")
        (directory / "cert.pem").write_text(member.certificate_pem)
        (directory / "service_cert.pem").write_text(service_certificate)
        self.set_policy(policy)
        share = f"--enc-key={self.encryption_key_file}" if member.encryption_key_pem else "--no-share"
        self.key_options = [f"--key={self.key_file}", share] if key_options is None else list(key_options)
        self.process: subprocess.Popen[bytes] | None = None
        self._log_start = 0
        self._address: str | None = None

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, *_error: object) -> None:
        self.kill()

    def set_policy(self, policy: Mapping[str, Any]) -> None:
        """Write the policy file, which the agent reads when it starts."""
        self.policy = dict(policy)
        (self.directory / "policy.json").write_text(json.dumps(policy, indent=1))

    @property
    def arguments(self) -> list[str]:
        """The arguments of the `run` command."""
        return [
            "run",
            f"--url={self.url}",
            f"--service-cert={self.directory / 'service_cert.pem'}",
            f"--policy={self.directory / 'policy.json'}",
            f"--state-dir={self.state_dir}",
            f"--cert={self.directory / 'cert.pem'}",
            "--listen=127.0.0.1:0",
            *self.key_options,
        ]

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def start(self) -> Self:
        """Start the process, and return without waiting for it."""
        assert not self.is_running, "the agent is already running"
        with self.log_file.open("ab") as log:
            self._log_start, self._address = log.tell(), None
            self.process = subprocess.Popen(
                [*self.command, *self.arguments], stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=_environment()
            )
        return self

    def kill(self) -> None:
        """Kill the process with SIGKILL, if it is running."""
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def stop(self) -> int:
        """Send SIGTERM, and return the exit code."""
        assert self.process is not None
        self.process.terminate()
        return self.process.wait(30)

    def restart(self) -> Self:
        """Kill the process and start another one on the same state."""
        self.kill()
        return self.start()

    def run(self, command: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Run a command such as `status` or `trust` on this agent's state directory."""
        line = [*COMMAND, command, f"--state-dir={self.state_dir}", *arguments]
        return subprocess.run(line, capture_output=True, text=True, env=_environment(), check=False)

    def log(self) -> str:
        """Return the output of every process that this agent has had."""
        return self.log_file.read_text()

    def get(self, path: str) -> httpx.Response:
        """Request one of the agent's endpoints. Raises an exception if the agent is not listening yet."""
        if self._address is None:
            output = self.log_file.read_bytes()[self._log_start :]
            addresses = [line["address"] for line in _json_lines(output) if line.get("event") == "Listening"]
            assert addresses, f"the agent is not listening: {output.decode()}"
            self._address = addresses[0]
        # Without `verify`, every request would load the CA bundle, although the endpoints have no TLS.
        return httpx.get(f"http://{self._address}{path}", trust_env=False, verify=False, timeout=10)

    def status(self) -> dict[str, Any]:
        """Return the document at `/status`."""
        return dict(self.get("/status").json())

    def metrics(self) -> dict[str, float]:
        """Return the samples at `/metrics`, as `parse_metrics` names them."""
        return parse_metrics(self.get("/metrics").text)

    def audit(self, event: str | None = None) -> list[dict[str, Any]]:
        """Return the complete entries of the audit log, or only those of one event."""
        file = self.state_dir / "audit.jsonl"
        entries = _json_lines(file.read_bytes()) if file.exists() else []
        return [entry for entry in entries if event in (None, entry["event"])]

    def signed(self) -> list[str]:
        """Return the type of every message that the agent began to sign: `proposal`, `ballot` or `recovery_share`."""
        return [entry["message"] for entry in self.audit("Signing")]

    def wait_for_witness(self, seqno: int = 1, *, service: str | None = None, within: float = 60) -> dict[str, Any]:
        """Wait until the agent has recorded at least `seqno`, optionally of the service with that key fingerprint."""

        def has_witnessed(status: dict[str, Any]) -> bool:
            witnessed = status["witnessed"]
            seen = int((witnessed["txId"] or "0.0").partition(".")[2])
            return status["ready"] and seen >= seqno and service in (None, witnessed["service"])

        return self.wait_for(f"the agent witnesses seqno {seqno}", has_witnessed, within=within)

    def wait_for_refusal(self, check: str, *, within: float = 60) -> dict[str, Any]:
        """Wait until the agent reports that a check failed."""
        return self.wait_for(f"{check} fails", lambda status: check in status["failedChecks"], within=within)

    def wait_for(self, what: str, holds: Callable[[dict[str, Any]], object], *, within: float = 60) -> dict[str, Any]:
        """Wait until `holds(status)` is true, and return that status. A failure shows the last status."""

        def check() -> dict[str, Any]:
            status = self.status()
            assert holds(status), status
            return status

        return eventually(what, check, within=within, every=0.1)


def parse_metrics(text: str) -> dict[str, float]:
    """Return the samples by name, without the prefix and with any label value: `check_failed:Lineage`."""
    return {
        ":".join([sample.name.removeprefix("ccf_member_agent_"), *sample.labels.values()]): sample.value
        for family in text_string_to_metric_families(text)
        for sample in family.samples
    }


def kill_all(agents: Iterable[Agent]) -> None:
    """Kill every agent that is running."""
    for agent in agents:
        agent.kill()


def _environment() -> dict[str, str]:
    return {**os.environ, "PYTHONPATH": str(SOURCE)}


def _json_lines(content: bytes) -> list[dict[str, Any]]:
    documents = []
    for line in content.splitlines():
        with suppress(ValueError):
            documents.append(json.loads(line))
    return [document for document in documents if isinstance(document, dict)]
