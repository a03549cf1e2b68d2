"""A sandbox whose nodes are processes of a real CCF executable on the Virtual platform."""

import asyncio
import json
import os
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, cast

from ccf_operator.model.identity import BadCertificate, key_fingerprint
from contract.sandbox import RunningNode, Sandbox, until
from simulator.exits import NodeExit

EXECUTABLE = os.environ.get("CCF_EXECUTABLE")
"""The path of `js_generic`. If it is set, the tests that support real nodes use them."""

ENVIRONMENT = {"CCF_PLATFORM_OVERRIDE": "Virtual"}
"""CCF logs its environment and follows proxy variables, so a node inherits none of the test's."""


def container_exit_code(returncode: int) -> int:
    """Return the exit code of a process as a container runtime reports it."""
    return 128 - returncode if returncode < 0 else returncode


class _Process:
    """Implements the part of `SimulatedNode` that does not depend on the simulator's internals."""

    def __init__(
        self, directory: Path, configuration: Mapping[str, Any], executable: str | None, environment: Mapping[str, str]
    ) -> None:
        assert executable is not None
        self.node_id = ""
        self._interfaces = configuration["network"]["rpc_interfaces"]
        self._log = directory / "log"
        (directory / "config.json").write_text(json.dumps(configuration))
        with self._log.open("w") as log:
            self.process = subprocess.Popen(
                [executable, "--config", "config.json"],
                cwd=directory,
                stdout=log,
                stderr=log,
                env={**ENVIRONMENT, **environment},
            )

    def address(self, interface: str) -> str:
        return str(self._interfaces[interface]["bind_address"])

    async def is_listening(self) -> bool:
        """Return whether the Node-endorsed interface accepts connections, which it does soon after the start."""
        host, _, port = self.address("operator").rpartition(":")
        try:
            _, writer = await asyncio.open_connection(host, port)
        except ConnectionRefusedError:
            return False
        writer.close()
        return True

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    async def stop(self) -> None:
        self.kill()

    async def wait(self) -> NodeExit:
        """Wait for the exit. The reason is the whole log."""

        async def exited() -> bool:
            return self.process.poll() is not None

        await until(exited)
        return NodeExit(container_exit_code(self.process.returncode), self._log.read_text())


class _RealNode(RunningNode):
    @contextmanager
    def without_signatures(self) -> Iterator[None]:
        """Nothing suspends the signatures of a real node, so the block must take less than the signature delay."""
        yield


class RealSandbox(Sandbox):
    async def run(self, name: str, command: Mapping[str, Any], **more: Any) -> RunningNode:
        """Start a node. The setting `executable` replaces `EXECUTABLE`."""
        executable, environment = more.pop("executable", EXECUTABLE), more.pop("environment", {})
        host, directory = more.pop("host", None) or self.new_host(), self.root / name
        node = _Process(directory, self.configuration(name, command, host, **more), executable, environment)
        self.nodes[name] = _RealNode(name, directory, cast(Any, node), host)

        async def started() -> bool:
            is_running = node.process.poll() is None
            try:
                node.node_id = key_fingerprint((directory / "node_cert.pem").read_text())
            except FileNotFoundError, BadCertificate:
                assert is_running, (directory / "log").read_text()
                return False
            return not is_running or await node.is_listening()

        await until(started)
        return self.nodes[name]
