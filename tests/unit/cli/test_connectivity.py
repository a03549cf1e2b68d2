import asyncio
import os
from pathlib import Path

import pytest

from ccf_operator.cli.cluster.connectivity import NoRoute, Route, routes
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.cluster.network import Pod
from ccf_operator.cli.cluster.node_queries import query_pod

FORWARDS = """#!/bin/sh
echo $$ >> {pids}
echo "Forwarding from 127.0.0.1:{port} -> 8443"
exec sleep 60
"""


@pytest.fixture
async def port() -> int:
    """Return a local port with a listener that is not a CCF node."""
    server = await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0)
    asyncio.get_running_loop().call_later(30, server.close)
    number: int = server.sockets[0].getsockname()[1]
    return number


def kubectl(directory: Path, monkeypatch: pytest.MonkeyPatch, script: str) -> Kubectl:
    program = directory / "kubectl"
    program.write_text(script)
    program.chmod(0o700)
    monkeypatch.setenv("KUBECTL", str(program))
    return Kubectl()


def pod(ip: str | None) -> Pod:
    return Pod("bank-0", "uid", ip, None, True)


def alive(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


async def test_a_reachable_pod_ip_is_used_directly(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, port: int) -> None:
    async with routes(kubectl(tmp_path, monkeypatch, "#!/bin/sh\nexit 1\n"), Route.AUTO) as found:
        assert await found.to(pod("127.0.0.1"), port) == f"127.0.0.1:{port}"
        with pytest.raises(NoRoute):
            await found.to(pod("127.0.0.1"), 1)


@pytest.mark.parametrize("phase", ["Pending", "Failed"])
async def test_url_is_suggested_only_for_a_pending_pod(tmp_path, monkeypatch, phase):
    refusal = f"error: unable to forward port because pod is not running. Current status={phase}"
    program = kubectl(tmp_path, monkeypatch, f"#!/bin/sh\necho '{refusal}' >&2\nexit 1\n")
    async with routes(program, Route.AUTO) as found:
        with pytest.raises(NoRoute) as failed:
            await found.to(pod(None), 8443)
    assert ("--url" in str(failed.value)) == (phase == "Pending")


async def test_port_forwarding_is_the_fallback_and_stops_on_exit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pids = tmp_path / "pids"
    program = kubectl(tmp_path, monkeypatch, FORWARDS.format(pids=pids, port=4711))
    async with routes(program, Route.AUTO) as found:
        assert await found.to(pod(None), 8443) == "127.0.0.1:4711"
        assert await found.to(pod(None), 8443) == "127.0.0.1:4711"
        [pid] = [int(line) for line in pids.read_text().split()]
        assert alive(pid)
    assert not alive(pid)


async def test_port_forwarding_is_tried_if_another_host_has_the_pod_ip(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, port: int
) -> None:
    pids = tmp_path / "pids"
    program = kubectl(tmp_path, monkeypatch, FORWARDS.format(pids=pids, port=port))
    monkeypatch.setattr("ccf_operator.cli.cluster.node_queries.OPERATOR_PORT", port)
    async with routes(program, Route.AUTO) as found:
        answers = await query_pod(found, pod("127.0.0.1"), "ab" * 32)
        assert not answers.reached
        assert len(pids.read_text().split()) == 1


async def test_port_forwarding_errors_are_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program = kubectl(tmp_path, monkeypatch, "#!/bin/sh\necho 'Error: pods is forbidden' >&2\nexit 1\n")
    async with routes(program, Route.FORWARD) as found:
        with pytest.raises(NoRoute, match="forbidden"):
            await found.to(pod("127.0.0.1"), 8443)


async def test_direct_mode_does_not_fall_back(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async with routes(kubectl(tmp_path, monkeypatch, "#!/bin/sh\nexit 1\n"), Route.DIRECT) as found:
        with pytest.raises(NoRoute, match="--connectivity forward"):
            await found.to(pod("127.0.0.1"), 1)
