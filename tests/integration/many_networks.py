"""What many networks cost: `python -m integration.many_networks NUMBER NODES [OTHER]`.

Prints how long an operator in a process of its own takes to start; its processor time, memory, requests to the API
server and TLS handshakes with nodes at rest; and how soon candidates are created when one network is lost, and a tenth
of all. Then start and rest of another build: OTHER is a directory with its `operator` and `crds`. Each build has an API
server of its own and opens its networks itself, for an old one does not understand the status of a new one.
The API server, kubelets and CCF nodes are those of the integration tests. Networks that are not to be lost are copies
of one, and share its nodes. Not a test: its numbers are for docs/performance.md.
"""

from __future__ import annotations

import asyncio
import gc
import io
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import redirect_stdout, suppress
from functools import partial
from pathlib import Path
from typing import Any

import httpx

from ccf_operator.domain.requeue import JUST_STARTED, STEADY
from ccf_operator.model import labels
from ccf_operator.model.cancellation import cancel_and_wait
from integration.control_plane import ControlPlane, running
from integration.manifests import minimal
from integration.operator_process import OperatorProcess, operator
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
ORIGINAL = "original"
"""The network that is copied, and never lost."""
SECONDS = 60.0
OPENED_AT_ONCE = 8
PATIENCE = 300.0
"""Seconds for which each thing is waited for."""
_NETWORKS = f"/apis/ccf.dev/v1alpha1/namespaces/{NAMESPACE}/ccfnetworks"
_PASS = "GET ccfnetworks NAME"
_TICKS = os.sysconf("SC_CLK_TCK")
_say = partial(print, file=sys.stdout, flush=True)


def main(number: int = 50, nodes: int = 1, others: Sequence[Path] = ()) -> None:
    """Measure and print."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    built = subprocess.run([REPOSITORY / "e2e/cluster/cluster", "binaries"], capture_output=True, text=True, check=True)
    binaries = Path(built.stdout.strip().splitlines()[-1])
    for build in (REPOSITORY, *others):
        _say(f"{build}: {number} networks of {nodes} node(s)")
        with tempfile.TemporaryDirectory() as scratch, running(binaries, Path(scratch), "operator") as control_plane:
            control_plane.kubectl("apply", "--server-side", "-f", str(build / "crds")).check_returncode()
            try:
                asyncio.run(_measure(control_plane, Path(scratch), build, number, nodes))
            except BaseException:
                print(*(Path(scratch) / "operator.log").read_text().splitlines()[-20:], sep="\n", file=sys.stderr)
                raise


async def _measure(control_plane: ControlPlane, scratch: Path, build: Path, number: int, nodes: int) -> None:
    dns, proxy, consortium = ClusterDns(), ApiProxy(control_plane), Consortium([generate_member("alice")])
    config = kubeconfig(scratch / "operator.kubeconfig", await proxy.start(), control_plane.token)
    started = partial(operator, config, "", scratch / "operator.log", PYTHONPATH=str(build / "operator"))
    lost = [f"bank-{one}" for one in range(min(number - 1, 1 + number // 10) if build is REPOSITORY else 0)]
    settling = 2 * PATIENCE if build is REPOSITORY else 20 + number / 20  # one that looks every 5 s is never idle
    async with Api(control_plane) as api:
        kubelet = Kubelet(api, NAMESPACE, scratch, dns, ("m0", "m1", "m2"))
        await kubelet.register()
        with dns.serving():
            hosting = asyncio.create_task(kubelet.run())
            for config_map in consortium.config_maps("bank"):
                await api.ask("POST", f"/api/v1/namespaces/{NAMESPACE}/configmaps", config_map)
            turns = asyncio.Semaphore(OPENED_AT_ONCE)

            async def open_in_turn(name: str) -> None:
                async with turns, asyncio.timeout(PATIENCE):
                    await _open(api, kubelet, consortium, name, nodes)
                proxy.calls.clear()
                print(f"{name} is open", end="\r", file=sys.stderr)

            with started():
                await asyncio.gather(*map(open_in_turn, (ORIGINAL, *lost)))
                await asyncio.sleep(STEADY)  # what is left to do would be left in each copy
            await _copy(api, number - 1 - len(lost))
            with started() as process:  # it makes the Services and budgets of the copies
                await _start(process, proxy, number, "first start", settling)
            with started() as process:
                await _start(process, proxy, number, "start", settling)
                await _at_rest(process, proxy, number)
                await _scrape(process)
                for networks in filter(None, (lost[:1], lost[1:])):
                    await _lose(api, kubelet, proxy, networks)
            await cancel_and_wait(hosting)
    await proxy.close()


async def _copy(api: Api, number: int) -> None:
    original = await read_network(api, NAMESPACE, ORIGINAL)
    await api.ask("POST", "/api/v1/namespaces", {"metadata": {"name": COPIES}})
    for one in range(number):
        await copy_network(api, original, COPIES, f"copy-{one}")
        print(f"copy-{one} is made", end="\r", file=sys.stderr)


async def _until_watched(process: OperatorProcess, number: int) -> None:
    async with httpx.AsyncClient(trust_env=False) as http:
        watched = 0
        while watched < number:
            assert process.process.poll() is None, "the operator has ended"
            await asyncio.sleep(0.5)
            with suppress(httpx.TransportError):
                watched = (await http.get(f"http://127.0.0.1:{process.health_port}/healthz")).json()["networks"]


async def _until_read(proxy: ApiProxy, number: int) -> None:
    while len({call.path for call in proxy.calls if _kind(call) == _PASS}) < number:  # noqa: ASYNC110
        await asyncio.sleep(1)


async def _until_idle(proxy: ApiProxy) -> None:
    """Until it makes no request for longer than lies between two passes."""
    before = -1
    while before < (before := len(proxy.calls)):  # noqa: ASYNC110
        await asyncio.sleep(STEADY + 1)


async def _start(process: OperatorProcess, proxy: ApiProxy, number: int, title: str, settling: float) -> None:
    """Print how long it takes until the operator watches every network, has read it, and has nothing more to do."""
    proxy.calls.clear()
    began = time.monotonic()
    for state, reached, patience in (
        ("all watched", partial(_until_watched, process, number), PATIENCE),
        ("all read", partial(_until_read, proxy, number), PATIENCE),
        ("idle", partial(_until_idle, proxy), settling),
    ):
        said = f"NOT {state}"
        with suppress(TimeoutError):
            await asyncio.wait_for(reached(), patience)
            said = state
        _say(f"{title}: {said} after {time.monotonic() - began:.0f} s, {_processor_seconds(process):.1f} s of a core")
    passes = sum(_kind(call) == _PASS for call in proxy.calls)
    statuses = sum(call.writes and call.path.endswith("/status") for call in proxy.calls)
    refused = sum(call.status == 429 for call in proxy.calls)
    _say(f"{title}: {passes} looks, {len(proxy.calls)} requests, {refused} told to wait, {statuses} statuses written")


async def _lose(api: Api, kubelet: Kubelet, proxy: ApiProxy, networks: Sequence[str]) -> None:
    """End all nodes of these networks at once, and print when the last of their candidates is created, and how long
    the pass of another network waits meanwhile."""
    pods = [
        name
        for name, run in kubelet.runs.items()
        if run.running and run.raw["metadata"]["labels"][labels.NETWORK] in networks
    ]
    proxy.calls.clear()
    began = time.monotonic()
    kubelet.kill(*pods)
    await proxy.until(_creates_candidate, within=PATIENCE)
    waited = asyncio.create_task(_seconds_until_pass(api, proxy))
    async with asyncio.timeout(PATIENCE):
        while sum(map(_creates_candidate, proxy.calls)) < len(pods):  # noqa: ASYNC110
            await asyncio.sleep(0.02)
    _say(f"{len(networks)} lost at once: all candidates are created after {time.monotonic() - began:.2f} s")
    _say(f"{len(networks)} lost at once: a pass of another network begins after {await waited:.2f} s")
    await asyncio.sleep(JUST_STARTED.total_seconds())  # for so long candidates are asked eagerly


async def _seconds_until_pass(api: Api, proxy: ApiProxy) -> float:
    path = f"{_NETWORKS}/{ORIGINAL}"
    await api.patch(path, {"metadata": {"annotations": {"touched": str(time.time())}}})
    began = time.monotonic()
    while not any(call.path == path for call in proxy.calls):  # noqa: ASYNC110
        await asyncio.sleep(0.02)
    return time.monotonic() - began


def _creates_candidate(call: Call) -> bool:
    return call.status == 201 and call.path.endswith("/pods") and b'"Recover"' in call.body


async def _at_rest(process: OperatorProcess, proxy: ApiProxy, number: int) -> None:
    """Let a minute pass in which nothing happens, and print what it has cost."""
    proxy.calls.clear()
    used, shaken = _processor_seconds(process), _sessions.total()
    await asyncio.sleep(SECONDS)
    _say(f"TLS handshakes with nodes: {(_sessions.total() - shaken) / SECONDS:.1f} a second")
    _print(proxy.calls, _processor_seconds(process) - used, _megabytes(process, "VmRSS"), number)
    statuses = sum(call.writes and call.path.endswith("/status") for call in proxy.calls)
    _say(f"statuses written: {statuses * 60 / SECONDS:.0f} a minute")
    _say(f"most memory so far: {_megabytes(process, 'VmHWM'):.0f} MB")


async def _scrape(process: OperatorProcess) -> None:
    used = _processor_seconds(process)
    async with httpx.AsyncClient(trust_env=False, timeout=PATIENCE) as http:
        answer = await http.get(f"http://127.0.0.1:{process.health_port}/metrics")
    if answer.is_success:
        lines, seconds = len(answer.text.splitlines()), _processor_seconds(process) - used
        _say(f"one scrape: {lines} lines, {seconds:.2f} s of a core; memory: {_megabytes(process, 'VmRSS'):.0f} MB")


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
    await _reached(api, name, "Running")


async def _reached(api: Api, name: str, phase: str) -> Raw:
    """The status of a network once it is in this phase."""
    while True:
        status: Raw = (await api.get(f"{_NETWORKS}/{name}")).get("status") or {}
        if status.get("phase") == phase:
            return status
        await asyncio.sleep(0.5)


def _print(calls: list[Call], processor: float, memory: float, number: int) -> None:
    kinds = Counter(_kind(call) for call in calls if not call.watches)
    looks = kinds[_PASS]
    _say(f"processor: {100 * processor / SECONDS:.1f} % of a core; memory: {memory:.0f} MB")
    _say(f"looks: {looks / SECONDS:.1f} a second; {sum(kinds.values()) / max(looks, 1):.1f} requests each")
    _say(f"requests: {sum(kinds.values()) / SECONDS:.1f} a second; of one network {sum(kinds.values()) / number:.0f}")
    for kind, count in kinds.most_common():
        _say(f"{count / number * 60 / SECONDS:8.2f} a minute and network: {kind}")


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
    with redirect_stdout(io.StringIO()):  # where `stage` logs
        main(networks, nodes, others=[Path(other).resolve() for other in sys.argv[3:]])
