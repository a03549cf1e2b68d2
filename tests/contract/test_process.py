"""Tests the node process: its command line, exit codes and signals (CCF facts §3, §10).

`test_recorded_endings.py` compares the newest release with real processes.
"""

import asyncio
import signal
import sys
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import httpx
import pytest

from ccf_operator.api.status import RefusedAttestation
from ccf_operator.ccf.failure_log import failure_in, refused_attestation
from ccf_operator.ccf.governance import gov_api
from contract.processes import Processes, answers
from contract.sandbox import Sandbox, until
from contract.versions import LATEST
from simulator.exits import ABORT

pytestmark = pytest.mark.extended


def start_configuration(sandbox: Sandbox, host: str, **more: Any) -> dict[str, Any]:
    return sandbox.configuration("n0", sandbox.start_command(), host, **more)


async def test_check_accepts_a_valid_config_and_writes_no_pid_file(processes: Processes) -> None:
    config = processes.write(start_configuration(processes.sandbox, "127.0.0.1"))
    assert (await processes.run_until_exit("--config", str(config), "--check")).code == 0
    assert not (processes.sandbox.root / "n0" / "node.pid").exists()


@pytest.mark.parametrize(
    "wrong",
    [
        {"enclave": {"file": "x"}},
        {"ledger": {"chunk_bytes": "5MB"}},
        {"consensus": {"type": "CFT"}},
        {"node_certificate": {"initial_validity_days": 0}},
        {"command": {"type": "Join"}},
    ],
    ids=lambda wrong: next(iter(wrong)),
)
async def test_config_that_violates_the_schema_aborts_the_node_before_7_0_24(
    processes: Processes, wrong: dict[str, Any]
) -> None:
    processes.use_version("7.0.23")
    good = start_configuration(processes.sandbox, "127.0.0.1")
    config = processes.write({**good, **wrong})
    ended = await processes.run_until_exit("--config", str(config), "--check")
    assert ended.code == ABORT
    assert "terminate called" in ended.stderr


async def test_unknown_keys_of_an_interface_are_tolerated(processes: Processes) -> None:
    good = start_configuration(processes.sandbox, "127.0.0.1")
    good["network"]["rpc_interfaces"]["primary"]["of_another_version"] = 1
    assert (await processes.run_until_exit("--config", str(processes.write(good)), "--check")).code == 0


async def test_config_timeout_waits_for_the_file(processes: Processes) -> None:
    config = processes.sandbox.root / "late.json"
    processes.write(start_configuration(processes.sandbox, "127.0.0.1"), "prepared.json")
    # The file appears when the node pauses after its first failed read.
    processes.program = [
        sys.executable,
        "-c",
        "import os, time; from simulator.command_line import main; "
        "time.sleep = lambda _: os.rename('prepared.json', 'late.json'); main()",
    ]
    result = await processes.run_until_exit("--config", str(config), "--config-timeout", "60s", "--check")
    assert result.code == 0
    assert config.exists()


async def test_joiner_without_the_service_certificate_exits_with_255_before_7_0_18(processes: Processes) -> None:
    processes.use_version("7.0.17")
    join = {"type": "Join", "join": {"target_rpc_address": "127.0.0.1:1"}}
    config = processes.sandbox.configuration("j0", join, processes.sandbox.new_host())
    assert (await processes.run_until_exit("--config", str(processes.write(config)))).code == 255


@pytest.mark.parametrize(("version", "code"), [("7.0.18", ABORT), ("7.0.19", 1), (LATEST, 1)])
async def test_the_operator_reads_why_a_joiner_was_refused(processes: Processes, version: str, code: int) -> None:
    processes.use_version(version)
    sandbox = processes.sandbox
    service = await sandbox.start()
    await sandbox.serving(service)
    join = {"type": "Join", "join": {"target_rpc_address": service.node.address("primary")}}
    config = sandbox.configuration("j0", join, sandbox.new_host())
    (sandbox.root / "j0" / "service_cert.pem").write_text(await service.service_certificate())

    ended = await processes.run_until_exit("--config", str(processes.write(config)), CCF_SIM_HOST_DATA="ab" * 32)

    reason = failure_in(ended.stdout + ended.stderr)
    assert (ended.code, refused_attestation(reason)) == (code, RefusedAttestation.HOST_DATA)


async def test_recover_aborts_without_the_previous_identity_before_7_0_18(processes: Processes) -> None:
    processes.use_version("7.0.17")
    recover = {"type": "Recover", "recover": {"previous_service_identity_file": "/nowhere.pem"}}
    config = processes.sandbox.configuration("r0", recover, processes.sandbox.new_host())
    assert (await processes.run_until_exit("--config", str(processes.write(config)))).code == ABORT


async def test_a_port_in_use_aborts_before_7_0_19(processes: Processes) -> None:
    processes.use_version("7.0.18")
    running = await processes.sandbox.start()
    config = processes.sandbox.configuration("n1", processes.sandbox.start_command(), running.host)
    ended = await processes.run_until_exit("--config", str(processes.write(config)))
    assert ended.code == ABORT
    assert "listen failed" in ended.stdout


@pytest.mark.parametrize("name", ["SIGTERM", "SIGHUP"])
async def test_stop_signal_makes_the_node_exit_with_code_0(processes: Processes, name: str) -> None:
    host = processes.sandbox.new_host()
    process = await processes.run("--config", str(processes.write(start_configuration(processes.sandbox, host))))
    await answers(host)
    process.send_signal(signal.Signals[name])
    assert (await processes.ended(process)).code == 0, "within a pod's grace period"


def _catches(pid: int, which: signal.Signals) -> bool:
    """Return whether a process has installed a handler for a signal."""
    status = Path(f"/proc/{pid}/status").read_text()
    [caught] = [line.split()[1] for line in status.splitlines() if line.startswith("SigCgt:")]
    return bool(int(caught, 16) >> (which - 1) & 1)


async def test_sigterm_stops_a_node_that_still_waits_for_its_config(processes: Processes) -> None:
    """The node needs a handler, because PID 1 in a container does not receive the signal without one."""
    process = await processes.run("--config", str(processes.sandbox.root / "never.json"), "--config-timeout", "10m")

    async def has_handler() -> bool:
        return _catches(process.pid, signal.SIGTERM)

    await until(has_handler)
    process.send_signal(signal.SIGTERM)
    assert (await processes.ended(process)).code == 0


async def test_ignore_first_sigterm_turns_the_first_sigterm_into_a_stop_notice(processes: Processes) -> None:
    processes.use_version("7.0.30")  # the last release in which the second signal has its default action
    host = processes.sandbox.new_host()
    config = start_configuration(processes.sandbox, host, ignore_first_sigterm=True)
    process = await processes.run("--config", str(processes.write(config)))
    await answers(host)
    process.send_signal(signal.SIGTERM)

    async def noticed() -> bool:
        return bool((await answers(host)).json()["stop_notice"])

    await until(noticed)
    assert (await answers(host, "/node/ready/gov")).status_code == 503
    process.send_signal(signal.SIGTERM)
    assert (await processes.ended(process)).code == 128 + signal.SIGTERM


async def test_injected_fault_crashes_the_node_at_the_chosen_phase(processes: Processes) -> None:
    config = start_configuration(processes.sandbox, processes.sandbox.new_host())
    ended = await processes.run_until_exit("--config", str(processes.write(config)), CCF_SIM_CRASH_AT="created")
    assert ended.code == 128 + signal.SIGKILL


class ProcessNetwork:
    """Three processes on loopback addresses. Their service is Opening, and accepts writes."""

    def __init__(self, processes: Processes) -> None:
        self._processes = processes
        self._sandbox = processes.sandbox
        self.hosts = [self._sandbox.new_host() for _ in range(3)]
        self.running: list[asyncio.subprocess.Process] = []

    async def up(self) -> None:
        first = self._sandbox.configuration("n0", self._sandbox.start_command(), self.hosts[0])
        await self._run("n0", first)
        await self._serving(self.hosts[0])
        certificate = (await self.get(0, "/node/network"))["service_certificate"]
        for number in (1, 2):
            target = {"target_rpc_address": f"{self.hosts[0]}:8080", "fetch_recent_snapshot": False}
            config = self._sandbox.configuration(f"n{number}", {"type": "Join", "join": target}, self.hosts[number])
            (self._sandbox.root / f"n{number}" / "service_cert.pem").write_text(certificate)
            await self._run(f"n{number}", config)
            await self._serving(self.hosts[number])

    async def get(self, number: int, path: str) -> Any:
        return (await answers(self.hosts[number], path)).json()

    async def write(self, number: int) -> str:
        """Send a member's message, and return its TxID."""
        member = self._sandbox.members[0]
        message = gov_api.state_digest_update(member, created_at=int(time.time()))
        async with httpx.AsyncClient(verify=False, trust_env=False) as client:
            answer = await client.post(
                f"https://{self.hosts[number]}:8080{message.path}",
                content=message.body,
                headers={"content-type": "application/cose"},
            )
        assert answer.status_code == 200, answer.text
        return answer.headers["x-ms-ccf-transaction-id"]

    async def committed(self, number: int, txid: str) -> bool:
        status: str = (await self.get(number, f"/node/tx?transaction_id={txid}"))["status"]
        return status == "Committed"

    async def _run(self, name: str, config: Mapping[str, Any]) -> None:
        path = self._processes.write(config, f"{name}.json")
        self.running.append(await self._processes.run("--config", str(path)))

    async def _serving(self, host: str) -> None:
        async def ready() -> bool:
            return (await answers(host, "/node/ready/gov")).status_code == 204

        await until(ready)


async def test_three_processes_commit_after_one_is_killed_but_not_after_two(processes: Processes) -> None:
    processes.sandbox.election_timeout = 3.0  # longer than any process is delayed
    network = ProcessNetwork(processes)
    await network.up()
    txid = await network.write(1)
    await until(lambda: network.committed(2, txid))

    network.running[2].kill()
    txid = await network.write(0)
    await until(lambda: network.committed(1, txid))
    assert (await network.get(0, "/node/network"))["current_view"] == 2

    network.running[1].kill()
    commit = await network.get(0, "/node/commit")
    await network.write(0)

    async def without_primary() -> bool:
        return (await network.get(0, "/node/network"))["primary_id"] is None

    await until(without_primary)
    assert await network.get(0, "/node/commit") == commit
