"""Runs a node as a separate process, which is the simulator's unless a test selects another program."""

import asyncio
import json
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx

from contract.real_nodes import ENVIRONMENT, container_exit_code
from contract.sandbox import Sandbox, until
from simulator.versions import Build

TESTS = Path(__file__).parents[1]


@dataclass
class ExitResult:
    code: int
    """The exit code that a container runtime reports."""
    stdout: str
    stderr: str


class Processes:
    """Starts node processes, and stops them after the test."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.program = [sys.executable, "-m", "simulator"]
        self._logs: dict[asyncio.subprocess.Process, Path] = {}

    def use_version(self, version: str) -> None:
        """Run later processes, and the nodes of the sandbox, as this version of CCF."""
        self.sandbox.build = Build.of(version)
        code = f"from simulator.command_line import Build, main; main(Build.of({version!r}))"
        self.program = [sys.executable, "-c", code]

    def use_other_code(self) -> dict[str, str]:
        """Give later processes host data that differs from the sandbox's. Return the variables that they need."""
        return {"CCF_SIM_HOST_DATA": "ab" * 32}

    def write(self, config: Mapping[str, Any], name: str = "config.json") -> Path:
        path = self.sandbox.root / name
        path.write_text(json.dumps(config))
        return path

    async def run(self, *arguments: str, **environment: str) -> asyncio.subprocess.Process:
        path = self.sandbox.root / f"process{len(self._logs)}.log"
        with path.open("w") as log:
            process = await asyncio.create_subprocess_exec(
                *self.program,
                *arguments,
                env={**ENVIRONMENT, "PYTHONPATH": str(TESTS), **environment},
                cwd=self.sandbox.root,
                stdout=log,
                stderr=asyncio.subprocess.PIPE,
            )
        self._logs[process] = path
        return process

    async def run_until_exit(self, *arguments: str, **environment: str) -> ExitResult:
        process = await self.run(*arguments, **environment)
        return await self.ended(process)

    async def ended(self, process: asyncio.subprocess.Process) -> ExitResult:
        async with asyncio.timeout(60):
            _, stderr = await process.communicate()
        assert process.returncode is not None
        return ExitResult(container_exit_code(process.returncode), self._logs[process].read_text(), stderr.decode())

    async def stop(self) -> None:
        for process in self._logs:
            if process.returncode is None:
                process.kill()
                await process.wait()


class RealProcesses(Processes):
    def __init__(self, sandbox: Sandbox, executable: str) -> None:
        super().__init__(sandbox)
        self.program = [executable]

    def use_other_code(self) -> dict[str, str]:
        """On the Virtual platform, the host data is the digest of the executable."""
        changed = self.sandbox.root / "js_generic"
        changed.touch(0o700)
        changed.write_bytes(Path(self.program[0]).read_bytes() + b"\0")
        self.program = [str(changed)]
        return {}


async def answers(host: str, path: str = "/node/state") -> httpx.Response:
    """Wait until a process's Node-endorsed interface responds, and return the response."""
    found: list[httpx.Response] = []

    async def answered() -> bool:
        async with httpx.AsyncClient(verify=False, trust_env=False) as client:
            try:
                found.append(await client.get(f"https://{host}:8082{path}"))
            except httpx.TransportError:
                return False
        return True

    await until(answered)
    return found[-1]


async def is_ready(host: str, ready: bool = True) -> bool:
    """Return whether the readiness of a process's governance is as given."""
    return ((await answers(host, "/node/ready/gov")).status_code == 204) is ready
