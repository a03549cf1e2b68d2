"""What many networks cost: `python -m integration.many_networks NUMBER NODES [OTHER]`.

Prints how long an operator in a process of its own takes to start; its processor time, memory, requests to the API
server and TLS handshakes with nodes at rest; and how soon candidates are created when one network is lost, and a tenth
of all. Before that, start and rest of another build on the same networks: OTHER is its directory `operator`.
The API server, kubelets and CCF nodes are those of the integration tests. Networks that are not to be lost are copies
of one, and share its nodes. Not a test: its numbers are for docs/performance.md.
"""

from __future__ import annotations

import asyncio
import gc
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import httpx

from ccf_operator.domain.requeue import STEADY
from ccf_operator.model import labels
from ccf_operator.model.cancellation import cancel_and_wait
from integration.control_plane import ControlPlane, running
from integration.manifests import minimal
from integration.operator_process import OPERATOR, OperatorProcess, operator
from integration.world.api import Api, Raw
from integration.world.cluster_dns import ClusterDns
from integration.world.consortium import Consortium
from integration.world.kubelet import Kubelet
from integration.world.network_copies import copy_network, read_network
from integration.world.proxy import ApiProxy, Call, kubeconfig
from members import generate_member
from simulator import http1

REPOSITORY = Path(__file__).resolve().parents[2]
NAMESPACE, COPIES = "default", "copies"
SECONDS = 60.0
SETTLING = 120.0
"""Seconds for which an operator that has read all networks is waited for to have nothing more to do."""
OPENED_AT_ONCE = 16
READ_WITHIN = 180.0
"""Seconds for which an operator is waited for to read all networks."""
_NETWORKS = f"/apis/ccf.dev/v1alpha1/namespaces/{NAMESPACE}/ccfnetworks"
_PASS = "GET ccfnetworks NAME"
_TICKS = os.sysconf("SC_CLK_TCK")


def main(number: int = 50, nodes: int = 1, others: Sequence[Path] = ()) -> None:
    """Measure and print."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    built = subprocess.run([REPOSITORY / "e2e/cluster/cluster", "binaries"], capture_output=True, text=True, check=True)
    binaries = Path(built.stdout.strip().splitlines()[-1])
    with tempfile.TemporaryDirectory() as scratch, running(binaries, Path(scratch), "operator") as control_plane:
        control_plane.kubectl("apply", "--server-side", "-f", str(REPOSITORY / "crds"))
        asyncio.run(_measure(control_plane, Path(scratch), number, nodes, others))


async def _measure(control_plane: ControlPlane, scratch: Path, number: int, nodes: int, others: Sequence[Path]) -> None:
    dns, proxy, consortium = ClusterDns(), ApiProxy(control_plane), Consortium([generate_member("alice")])
    config = kubeconfig(scratch / "operator.kubeconfig", await proxy.start(), control_plane.token)
    async with Api(control_plane) as api:
        kubelet = Kubelet(api, NAMESPACE, scratch, dns, ("m0", "m1", "m2"))
        await kubelet.register()
        with dns.serving():
            hosting = asyncio.create_task(kubelet.run())
            for config_map in consortium.config_maps("bank"):
                await api.ask("POST", f"/api/v1/namespaces/{NAMESPACE}/configmaps", config_map)
            names, turns = (
                [f"bank-{one}" for one in range(min(number, 2 + number // 10))],
                asyncio.Semaphore(OPENED_AT_ONCE),
            )

            async def open_in_turn(name: str) -> None:
                async with turns:
                    await _open(api, kubelet, consortium, name, nodes)
                proxy.calls.clear()
                print(f"\r{name} is open", end="", file=sys.stderr)

            with operator(config, NAMESPACE, scratch / "operator.log"):
                await asyncio.gather(*map(open_in_turn, names))
                await _reached(api, names[-1], "Running")
            original = await read_network(api, NAMESPACE, names[-1])
            await api.ask("POST", "/api/v1/namespaces", {"metadata": {"name": COPIES}})
            for one in range(len(names), number):
                await copy_network(api, original, COPIES, f"copy-{one}")
                print(f"\rcopy-{one} is made", end="", file=sys.stderr)
            with operator(config, "", scratch / "operator.log") as process:  # it makes their Services and budgets
                await _until_idle(process, proxy, number)
            for build in (*others, OPERATOR):
                print(f"\n{build}: {number} networks of {nodes} node(s)")
                with operator(config, "", scratch / "operator.log", PYTHONPATH=str(build)) as process:
                    await _start(process, proxy, number)
                    await _at_rest(process, proxy, number)
                    if build is OPERATOR:
                        await _lose(kubelet, proxy, names[:1])
                        await _lose(kubelet, proxy, names[1 : 1 + number // 10])
            await cancel_and_wait(hosting)
    await proxy.close()


async def _until_watched(process: OperatorProcess, number: int) -> None:
    async with httpx.AsyncClient(trust_env=False) as http:
        watched = 0
        while watched < number:
            await asyncio.sleep(0.5)
            with suppress(httpx.TransportError):
                watched = (await http.get(f"http://127.0.0.1:{process.health_port}/healthz")).json()["networks"]


async def _until_idle(process: OperatorProcess, proxy: ApiProxy, number: int, within: float | None = None) -> None:
    """Until it makes no request for longer than lies between two passes, or for so many seconds at most."""
    with suppress(TimeoutError):
        async with asyncio.timeout(within):
            await _until_watched(process, number)
            before = -1
            while before < (before := len(proxy.calls)):  # noqa: ASYNC110
                await asyncio.sleep(STEADY + 1)


async def _start(process: OperatorProcess, proxy: ApiProxy, number: int) -> None:
    """Print how long it takes until the operator watches, and has read, every network."""
    proxy.calls.clear()
    began = time.monotonic()
    await _until_watched(process, number)
    print(f"start: all are watched after {time.monotonic() - began:.0f} s")
    read = 0
    while read < number and time.monotonic() - began < READ_WITHIN:
        await asyncio.sleep(1)
        read = len({call.path for call in proxy.calls if _kind(call) == _PASS})
    print(
        f"start: {read} are read after {time.monotonic() - began:.0f} s, {_processor_seconds(process):.0f} s of a core"
    )
    await _until_idle(process, proxy, number, SETTLING)
    print(f"start: idle, or no longer waited for, after {time.monotonic() - began:.0f} s")
    statuses = sum(call.writes and call.path.endswith("/status") for call in proxy.calls)
    print(f"until then: {len(proxy.calls)} requests, {statuses} statuses written")


async def _lose(kubelet: Kubelet, proxy: ApiProxy, networks: Sequence[str]) -> None:
    """End all nodes of these networks at once, and print when the last of their candidates is created."""
    pods = [
        name
        for name, run in kubelet.runs.items()
        if run.running and run.raw["metadata"]["labels"][labels.NETWORK] in networks
    ]
    proxy.calls.clear()
    began = time.monotonic()
    kubelet.kill(*pods)
    while sum(map(_creates_candidate, proxy.calls)) < len(pods):  # noqa: ASYNC110
        await asyncio.sleep(0.02)
    print(f"{len(networks)} lost at once: all candidates are created after {time.monotonic() - began:.2f} s")


def _creates_candidate(call: Call) -> bool:
    return call.status == 201 and call.path.endswith("/pods") and b'"Recover"' in call.body


async def _at_rest(process: OperatorProcess, proxy: ApiProxy, number: int) -> None:
    """Let a minute pass in which nothing happens, and print what it has cost."""
    proxy.calls.clear()
    used, shaken = _processor_seconds(process), _sessions.total()
    await asyncio.sleep(SECONDS)
    print(f"TLS handshakes with nodes: {(_sessions.total() - shaken) / SECONDS:.1f} a second")
    _print(proxy.calls, _processor_seconds(process) - used, _megabytes(process, "VmRSS"), number)
    print(f"most memory so far: {_megabytes(process, 'VmHWM'):.0f} MB")


_sessions: Counter[str] = Counter()
"""Connections that nodes have accepted."""


async def _counted(*arguments: Any, **options: Any) -> None:
    _sessions["opened"] += 1
    await _serve(*arguments, **options)


_serve = http1.serve


async def _open(api: Api, kubelet: Kubelet, consortium: Consortium, name: str, nodes: int) -> None:
    # All nodes share this process: a thousand cannot look at their clocks every 10 ms.
    await api.ask("POST", _NETWORKS, minimal(name, nodes=nodes, tickInterval="1s", ledgerSignatures={"delay": "100ms"}))
    status = await _reached(api, name, "AwaitingOpen")
    first = next(node["name"] for node in status["nodes"] if node.get("joinedAt"))
    process = kubelet.runs[first].node
    assert process is not None
    while process.committed() != process.store.current:  # noqa: ASYNC110 - its certificate counts once it is committed
        await asyncio.sleep(0.02)
    await consortium.open(process, status["service"]["certificate"])


async def _reached(api: Api, name: str, phase: str) -> Raw:
    """The status of a network once it is in this phase."""
    while True:
        status: Raw = (await api.get(f"{_NETWORKS}/{name}")).get("status") or {}
        if status.get("phase") == phase:
            return status
        await asyncio.sleep(2)


def _print(calls: list[Call], processor: float, memory: float, number: int) -> None:
    kinds = Counter(_kind(call) for call in calls if not call.watches)
    looks = kinds[_PASS]
    print(f"processor: {100 * processor / SECONDS:.1f} % of a core; memory: {memory:.0f} MB")
    print(f"looks: {looks / SECONDS:.1f} a second; {sum(kinds.values()) / max(looks, 1):.1f} requests each")
    print(f"requests: {sum(kinds.values()) / SECONDS:.1f} a second; of one network {sum(kinds.values()) / number:.0f}")
    for kind, count in kinds.most_common():
        print(f"{count / number * 60 / SECONDS:8.2f} a minute and network: {kind}")


def _kind(call: Call) -> str:
    parts = call.path.strip("/").split("/")
    rest = (parts[parts.index("namespaces") + 2 :] if "namespaces" in parts else parts[2:]) or parts
    return " ".join([call.method, rest[0], *("NAME" for _ in rest[1:2]), *rest[2:]])


def _processor_seconds(process: OperatorProcess) -> float:
    fields = Path(f"/proc/{process.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / _TICKS


def _megabytes(process: OperatorProcess, field: str) -> float:
    [line] = [one for one in Path(f"/proc/{process.process.pid}/status").read_text().splitlines() if field in one]
    return int(line.split()[1]) / 1024


if __name__ == "__main__":
    http1.serve = _counted
    gc.set_threshold(10_000, 10, 1_000_000)  # a full collection would silence all nodes for seconds
    networks, nodes = map(int, sys.argv[1:3])
    main(networks, nodes, others=[Path(other).resolve() for other in sys.argv[3:]])
