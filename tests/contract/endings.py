"""The ways in which a node process ends. The recorder and the contract tests run the same cases."""

import re
import shutil
import signal
import socket
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from contract.processes import ExitResult, Processes, is_ready
from contract.recordings import shape
from contract.sandbox import FIXTURES, until
from simulator.exits import ABORT, UNREADABLE_FILE

_RECORD = re.compile(r"\S+Z [^[]*\[(?P<level>\w+) *\][^|]*\| (?P<text>.*)")
_FAILURE = re.compile(r"^\S+Z [^[\n]*\[(fail |fatal)\]", re.MULTILINE)
_LIBRARY_TEXT = re.compile(r"(configuration file \S+|for RPC interface '\w+'): .*", re.DOTALL)
"""What follows these words comes from a JSON or regular expression library, which the simulator does not have."""

Case = Callable[[Processes], Awaitable[ExitResult]]
CASES: dict[str, Case] = {}


@dataclass(frozen=True)
class Ending:
    """A process's exit code and output. The log is cut to its last record, or to all from the first failure on."""

    code: int
    stdout: str
    stderr: str

    @classmethod
    def of(cls, result: ExitResult, processes: Processes) -> Ending:
        """Remove the paths of this computer from a process's output, and cut its log."""
        executable, root = processes.program[0], str(processes.sandbox.root)
        streams = (result.stdout, result.stderr)
        stdout, stderr = (one.replace(executable, "js_generic").replace(root, "/data") for one in streams)
        starts = [one.start() for one in _FAILURE.finditer(stdout)] or [stdout.rfind("\n", 0, -1) + 1]
        return cls(result.code, stdout[starts[0] :] if _RECORD.match(stdout) else stdout, stderr)

    def shape(self) -> dict[str, Any]:
        """Return a form without variable values, stack frames, and the records that other threads log meanwhile."""
        records = [(found["level"], found["text"]) for found in map(_RECORD.match, self.stdout.splitlines()) if found]
        last = len(records) - 1 if self.code not in (ABORT, UNREADABLE_FILE) else None  # Those exits are abrupt.
        ending = [record for number, record in enumerate(records) if record[0] != "info" or number == last]
        return {
            "code": self.code,
            "stdout": [f"{level}: {_text(text)}" for level, text in ending] if records else self.stdout.splitlines(),
            "stderr": _text(self.stderr),
        }


def _text(text: str) -> str:
    return re.sub(r"\b\d{4,}\b|(?<=an extra )\d+", "<number>", shape(_LIBRARY_TEXT.sub(r"\1", text)))


def _case(function: Case) -> Case:
    CASES[function.__name__.replace("_", " ")] = function
    return function


def _configuration(processes: Processes, command: Mapping[str, Any] | None = None, **more: Any) -> dict[str, Any]:
    """With the default of 0 worker threads, every node logs a failure as it starts."""
    sandbox = processes.sandbox
    host = more.pop("host", None) or sandbox.new_host()
    return sandbox.configuration("node", command or sandbox.start_command(), host, worker_threads=1, **more)


async def _run(processes: Processes, config: Mapping[str, Any], *arguments: str, **environment: str) -> ExitResult:
    return await processes.run_until_exit("--config", str(processes.write(config)), *arguments, **environment)


# The command line.


async def _with_arguments(arguments: str, processes: Processes) -> ExitResult:
    return await processes.run_until_exit(*arguments.split())


for _arguments in ("", "--version", "--version --config missing.json", "--config missing.json", "-c x --enclave-file"):
    CASES[f"js_generic {_arguments}".strip()] = partial(_with_arguments, _arguments)


# The configuration.


async def _checked(settings: Mapping[str, Any], processes: Processes) -> ExitResult:
    return await _run(processes, _configuration(processes, **settings), "--check")


_PATTERN = {"rpc_interfaces": {"primary": {"bind_address": "127.0.0.1:8080", "accepted_endpoints": ["/app/("]}}}
for _name, _settings in {
    "a valid configuration": {},
    "an unknown key": {"ledger": {"chunk_bytes": "5MB"}},
    "a connection timeout of zero": {"client_connection_timeout": "0s"},
    "transactions that are larger than a read": {"ledger": {"max_read_size": "1MB"}},
    "an invalid endpoint pattern": {"network": _PATTERN},
}.items():
    CASES[f"check of {_name}"] = partial(_checked, _settings)


# The start.


@_case
async def existing_pid_file(processes: Processes) -> ExitResult:
    config = _configuration(processes)
    (processes.sandbox.root / "node/node.pid").write_text("1")
    return await _run(processes, config)


@_case
async def start_on_a_used_ledger_directory(processes: Processes) -> ExitResult:
    config = _configuration(processes)
    (FIXTURES / "ledgers/damaged/no-tail/ledger").copy(config["ledger"]["directory"])
    return await _run(processes, config)


@_case
async def threshold_above_the_number_of_members(processes: Processes) -> ExitResult:
    processes.sandbox.threshold = 2
    return await _run(processes, _configuration(processes))


async def _port_in_use(port: int, processes: Processes) -> ExitResult:
    host = processes.sandbox.new_host()
    with socket.create_server((host, port)):
        return await _run(processes, _configuration(processes, host=host))


CASES["client port in use"] = partial(_port_in_use, 8080)
CASES["node-to-node port in use"] = partial(_port_in_use, 8081)


# Joins.


async def _joiner(processes: Processes, **settings: Any) -> dict[str, Any]:
    """Start a service, and return the configuration of a node that joins it."""
    service = await processes.sandbox.start()
    await processes.sandbox.serving(service)
    join = {"target_rpc_address": service.node.address("primary"), **settings}
    config = _configuration(processes, {"type": "Join", "join": join})
    _service_certificate(config).write_text(await service.service_certificate())
    return config


def _service_certificate(config: Mapping[str, Any]) -> Path:
    return Path(config["command"]["service_certificate_file"])


@_case
async def joiner_without_the_service_certificate(processes: Processes) -> ExitResult:
    config = await _joiner(processes)
    _service_certificate(config).unlink()
    return await _run(processes, config)


@_case
async def joiner_with_another_certificate(processes: Processes) -> ExitResult:
    config = await _joiner(processes)
    _service_certificate(config).write_text(processes.sandbox.members[0].certificate_pem)
    return await _run(processes, config)


@_case
async def joiner_with_unknown_host_data(processes: Processes) -> ExitResult:
    return await _run(processes, await _joiner(processes), **processes.use_other_code())


@_case
async def joiner_that_cannot_open_a_file(processes: Processes) -> ExitResult:
    return await _run(processes, await _joiner(processes, host_data_transparent_statement_path="missing.cose"))


# Recoveries.


def _recovery(processes: Processes, previous: Path) -> dict[str, Any]:
    return _configuration(processes, {"type": "Recover", "recover": {"previous_service_identity_file": str(previous)}})


@_case
async def recovery_without_the_previous_identity(processes: Processes) -> ExitResult:
    return await _run(processes, _recovery(processes, processes.sandbox.root / "missing.pem"))


def _recovery_of_a_real_ledger(processes: Processes) -> tuple[dict[str, Any], Path]:
    source, root = FIXTURES / "ledgers/damaged", processes.sandbox.root
    config = _recovery(processes, (source / "previous_service_cert.pem").copy_into(root))
    return config, (source / "intact/ledger").copy(config["ledger"]["directory"])


@_case
async def recovery_of_an_empty_ledger(processes: Processes) -> ExitResult:
    config, ledger = _recovery_of_a_real_ledger(processes)
    shutil.rmtree(ledger)
    return await _run(processes, config)


@_case
async def recovery_of_a_damaged_first_entry(processes: Processes) -> ExitResult:
    config, ledger = _recovery_of_a_real_ledger(processes)
    with (ledger / "ledger_1-42.committed").open("r+b") as file:
        file.seek(10)  # the size of the first entry
        file.write(b"\xff" * 6)
    return await _run(processes, config)


# Signals.


async def _terminated(processes: Processes, *, ignores_first: bool) -> ExitResult:
    host = processes.sandbox.new_host()
    config = _configuration(processes, host=host, ignore_first_sigterm=ignores_first)
    process = await processes.run("--config", str(processes.write(config)))
    await until(partial(is_ready, host))
    if ignores_first:
        process.send_signal(signal.SIGTERM)
        await until(partial(is_ready, host, False))
    process.send_signal(signal.SIGTERM)
    return await processes.ended(process)


CASES["SIGTERM"] = partial(_terminated, ignores_first=False)
CASES["second SIGTERM"] = partial(_terminated, ignores_first=True)
