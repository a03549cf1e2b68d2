"""Measures the operator at scale: `python -m integration.many_networks 1,50,1000 NODES [OTHER] [--seconds 60]`.

The operator runs in its own process. For each number of networks, this prints its startup time and, while it is idle,
its CPU time, memory, API requests and TLS handshakes with nodes. For the largest number, it also prints how soon
candidates are created after the loss of one network, and of a tenth of all networks.

OTHER is a directory with the `operator` and `crds` of another build, whose startup and idle costs are measured next.
Each build has its own API server and opens its own networks, because an old build cannot read a newer build's status.

The API server, kubelets and CCF nodes are those of the integration tests. The networks that are not lost are copies of
one network, and share its nodes. This is not a test. It produces the figures for docs/reference/performance.md.
"""

import argparse
import asyncio
import gc
import io
import os
import resource
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager, redirect_stdout, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import httpx

from ccf_operator.domain.quorum.service import MARK_INTERVAL
from ccf_operator.domain.requeue import JUST_STARTED, STEADY
from ccf_operator.kube.api_requests import resource_path
from ccf_operator.model import labels, names
from ccf_operator.runtime.cancellation import cancel_and_wait
from integration.control_plane import ControlPlane, running
from integration.manifests import minimal
from integration.operator_process import OperatorProcess, operator
from integration.world.api import Api, Raw
from integration.world.cluster_dns import ClusterDns
from integration.world.consortium import Consortium
from integration.world.kubelet import Kubelet
from integration.world.network_copies import apply_owned_objects, copy_network, read_network
from integration.world.proxy import ApiProxy, Call, kubeconfig
from simulator import http1
from support.consortium.members import generate_member

REPOSITORY = Path(__file__).resolve().parents[2]
NAMESPACE, COPIES = "default", "copies"
ORIGINAL = "original"
"""The network that is copied, and never lost."""
AT_ONCE = 8
"""How many networks are opened or copied concurrently."""
PATIENCE, PATIENCE_WITH_OTHERS = 150.0, 45.0
"""Timeouts in seconds. The second is for the startup of another build, which may never finish."""
SCRAPED_EVERY = 30.0
"""The scrape interval in seconds, as in the chart's monitors."""
_NETWORKS = f"/apis/ccf.dev/v1alpha1/namespaces/{NAMESPACE}/ccfnetworks"
_FRESH_PASS = "GET ccfnetworks NAME"
_TICKS = os.sysconf("SC_CLK_TCK")
_BEGAN, _OUTPUT = time.monotonic(), sys.stdout


def _say(line: str) -> None:
    print(f"[{time.monotonic() - _BEGAN:4.0f} s] {line}", file=_OUTPUT, flush=True)


@dataclass
class Requests:
    """Counts an operator's answered requests, except watches. It counts on arrival, as the nodes share this process."""

    kinds: Counter[str] = field(default_factory=Counter)
    throttled: int = 0
    read_at: dict[str, float] = field(default_factory=dict)
    """When each network object was first read, by its path."""
    candidates_at: list[float] = field(default_factory=list)

    async def count(self, call: Call) -> None:
        """Count a request. This is the proxy's `after` hook."""
        self.kinds[kind := _kind(call)] += 1
        self.throttled += call.status == 429
        if kind == _FRESH_PASS:
            self.read_at.setdefault(call.path, time.monotonic())
        if call.status == 201 and call.path.endswith("/pods") and b'"Recover"' in call.body:
            self.candidates_at.append(time.monotonic())

    @property
    def statuses(self) -> int:
        """How many statuses of networks were written."""
        return self.kinds["PUT ccfnetworks NAME status"]


@dataclass
class Bench:
    """One build, and the networks that it has been given so far."""

    build: Path
    scratch: Path
    config: Path
    api: Api
    proxy: ApiProxy
    kubelet: Kubelet
    consortium: Consortium
    nodes: int
    networks: int = 0

    def started(self, namespace: str = "") -> AbstractContextManager[OperatorProcess]:
        """Run this build's operator for one namespace, or for all namespaces."""
        return operator(self.config, namespace, self.scratch / "operator.log", PYTHONPATH=str(self.build / "operator"))

    def start_counting(self) -> Requests:
        """Start a new count of requests."""
        requests = Requests()
        self.proxy.calls.clear()
        self.proxy.after = requests.count
        return requests

    @contextmanager
    def phase(self, title: str) -> Iterator[None]:
        """Print any exception from the block, and continue with the next phase."""
        try:
            yield
        except Exception:
            log = self.scratch / "operator.log"
            last = log.read_text().splitlines()[-10:] if log.exists() else []
            _say("\n".join([f"{title}: FAILED", traceback.format_exc(limit=-3), *last]))


def main(numbers: Sequence[int], nodes: int, others: Sequence[Path], seconds: float) -> None:
    """Run the measurements. `seconds` is the length of each idle period."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    built = subprocess.run([REPOSITORY / "e2e/cluster/cluster", "binaries"], capture_output=True, text=True, check=True)
    binaries = Path(built.stdout.strip().splitlines()[-1])
    for build in (REPOSITORY, *others):
        with tempfile.TemporaryDirectory() as scratch, running(binaries, Path(scratch), "operator") as control_plane:
            control_plane.kubectl("apply", "--server-side", "-f", str(build / "crds")).check_returncode()
            control_plane.kubectl("create", "namespace", COPIES).check_returncode()
            asyncio.run(_measure(control_plane, Path(scratch), build, sorted(numbers), nodes, seconds))


async def _measure(
    control_plane: ControlPlane, scratch: Path, build: Path, numbers: Sequence[int], nodes: int, seconds: float
) -> None:
    dns, proxy, consortium = ClusterDns(), ApiProxy(control_plane), Consortium([generate_member("alice")])
    async with _in_own_thread(proxy) as url, Api(control_plane) as api:
        config = kubeconfig(scratch / "operator.kubeconfig", url, control_plane.token)
        kubelet = Kubelet(api, NAMESPACE, scratch, dns, ("m0", "m1", "m2"))
        await kubelet.register()
        bench = Bench(build, scratch, config, api, proxy, kubelet, consortium, nodes)
        with dns.serving():
            hosting = asyncio.create_task(kubelet.run())
            for config_map in consortium.config_maps("bank"):
                await api.ask("POST", f"/api/v1/namespaces/{NAMESPACE}/configmaps", config_map)
            await _open_all(bench, [ORIGINAL])
            for number in numbers:
                to_lose = 1 + number // 10 if build is REPOSITORY and number == numbers[-1] else 0
                with bench.phase(f"{number} networks"):
                    await _measure_number(bench, number, min(to_lose, number - bench.networks), seconds)
            await cancel_and_wait(hosting)


@asynccontextmanager
async def _in_own_thread(proxy: ApiProxy) -> AsyncIterator[str]:
    """Run the proxy in its own thread, and yield its URL. In the nodes' event loop, they would delay its requests."""
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, name="proxy", daemon=True).start()
    try:
        yield await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(proxy.start(), loop))
    finally:
        await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(proxy.close(), loop))
        loop.call_soon_threadsafe(loop.stop)


async def _measure_number(bench: Bench, number: int, to_lose: int, seconds: float) -> None:
    lost = await _open_all(bench, [f"bank-{one}" for one in range(to_lose)]) if to_lose else []
    await _copy(bench, number - bench.networks)
    _say(f"=== {bench.build}: {bench.networks} networks of {bench.nodes} node(s), {len(lost)} of them to be lost")
    with bench.started() as process:
        with bench.phase("start"):
            await _start(bench, process)
        with bench.phase("rest"):
            await _measure_idle(bench, process, seconds)
        if bench.build is REPOSITORY:
            with bench.phase("scrape"):
                await _scrape(process)
        for networks in filter(None, (lost[:1], lost[1:])):
            with bench.phase(f"{len(networks)} lost at once"):
                await _lose(bench, networks)


async def _create_concurrently(
    bench: Bench, make: Callable[[str], Awaitable[None]], wanted: Iterable[str]
) -> list[str]:
    """Create the named networks concurrently, and return the names of those that succeeded."""
    waiting, made = iter(wanted), list[str]()

    async def work() -> None:
        for name in waiting:
            bench.networks += 1
            with bench.phase(name):
                await asyncio.wait_for(make(name), PATIENCE)
                made.append(name)
            bench.proxy.calls.clear()

    await asyncio.gather(*(work() for _ in range(AT_ONCE)))
    return made


async def _open_all(bench: Bench, wanted: Sequence[str]) -> list[str]:
    """Open networks that have their own nodes, and return the names of those that opened."""
    with bench.started(NAMESPACE):
        open_one = partial(_open, bench.api, bench.kubelet, bench.consortium, nodes=bench.nodes)
        opened = await _create_concurrently(bench, open_one, wanted)
        # The high-water mark lags behind. Let it settle, or each copy would start the measurement with pending work.
        await asyncio.sleep(MARK_INTERVAL.total_seconds())
        for name in opened:
            await _touch(bench.api, name)
        await asyncio.sleep(STEADY + len(opened) / 5)
    _say(f"{len(opened)} opened")
    return opened


async def _touch(api: Api, name: str) -> None:
    """Trigger a reconcile of a network."""
    await api.patch(f"{_NETWORKS}/{name}", {"metadata": {"annotations": {"touched": str(time.time())}}})


async def _copy(bench: Bench, number: int) -> None:
    original = await read_network(bench.api, NAMESPACE, ORIGINAL)
    budget = resource_path("PodDisruptionBudget", NAMESPACE, names.trusted_budget(ORIGINAL))
    # Another build creates these objects itself, because its versions differ.
    min_available = (await bench.api.get(budget))["spec"]["minAvailable"] if bench.build is REPOSITORY else None

    async def copy(name: str) -> None:
        network = await copy_network(bench.api, original, COPIES, name)
        if min_available is not None:
            await apply_owned_objects(bench.api, network, min_available)

    await _create_concurrently(bench, copy, [f"copy-{bench.networks + one}" for one in range(number)])


async def _until(holds: Callable[[], object], pace: float = 0.05) -> None:
    while not holds():  # noqa: ASYNC110
        await asyncio.sleep(pace)


async def _until_health_says(process: OperatorProcess, key: str, number: int) -> None:
    async with httpx.AsyncClient(trust_env=False, timeout=PATIENCE) as http:
        counted = 0
        while counted < number:
            assert process.process.poll() is None, "the operator has ended"
            await asyncio.sleep(0.5)
            with suppress(httpx.TransportError):
                counted = (await http.get(f"http://127.0.0.1:{process.health_port}/healthz")).json()[key]


async def _until_idle(requests: Requests) -> None:
    """Wait until the operator has made no request or node connection for longer than one reconcile interval."""
    before = -1
    while before < (before := requests.kinds.total() + _sessions.total()):  # noqa: ASYNC110
        await asyncio.sleep(STEADY + 1)


async def _start(bench: Bench, process: OperatorProcess) -> None:
    """Print how long the operator takes to watch every network, to observe them all, and to become idle."""
    requests, number, began, shaken = bench.start_counting(), bench.networks, time.monotonic(), _sessions.total()
    states: dict[str, Callable[[], Awaitable[None]]] = {
        "all watched": partial(_until_health_says, process, "networks", number)
    }
    if bench.build is REPOSITORY:
        states["all observed"] = partial(_until_health_says, process, "observed", number)
        states["idle"] = partial(_until_idle, requests)
    else:  # Another build reads each network in every reconcile, and is never idle.
        states["all observed"] = partial(_until, lambda: len(requests.read_at) >= number)
        states["warmed up"] = partial(asyncio.sleep, 2 * STEADY)
    deadline = began + (PATIENCE if bench.build is REPOSITORY else PATIENCE_WITH_OTHERS)
    for state, reached in states.items():
        said = f"NOT {state}"
        with suppress(TimeoutError):
            await asyncio.wait_for(reached(), deadline - time.monotonic())
            said = state
        _say(f"start: {said} after {time.monotonic() - began:.0f} s, {_processor_seconds(process):.1f} s of a core")
    _say(
        f"start: {requests.kinds.total()} requests, {requests.throttled} told to wait, "
        f"{len(requests.read_at)} networks read fresh, {requests.statuses} statuses written, "
        f"{_sessions.total() - shaken} TLS handshakes with nodes"
    )
    _say(f"start: most asked for: {requests.kinds.most_common(5)}")


async def _lose(bench: Bench, networks: Sequence[str]) -> None:
    """Kill all nodes of these networks together, and print when their first and last candidates are created.

    Also print how long the reconciles of another network wait in that time. No candidate starts, because it would delay
    the other nodes and the proxy in this process.
    """
    pods = [
        name
        for name, run in bench.kubelet.runs.items()
        if run.running and run.raw["metadata"]["labels"][labels.NETWORK] in networks
    ]
    requests, began, title = bench.start_counting(), time.monotonic(), f"{len(networks)} lost at once"
    waits: list[float] = []
    bench.kubelet.trouble.unscheduled = True
    bench.kubelet.kill(*pods)
    async with asyncio.timeout(PATIENCE):
        while len(requests.candidates_at) < len(pods):
            waits.append(await _reconcile_delay(bench, requests))
            await asyncio.sleep(1)  # let that reconcile finish
    first, last = requests.candidates_at[0] - began, requests.candidates_at[len(pods) - 1] - began
    _say(f"{title}: the first candidate is created after {first:.2f} s, the last after {last:.2f} s")
    _say(f"{title}: passes of another network have begun after {', '.join(f'{one:.2f}' for one in waits)} s")
    await asyncio.sleep(JUST_STARTED.total_seconds())  # the operator polls new candidates frequently for this long


async def _reconcile_delay(bench: Bench, requests: Requests) -> float:
    """Change the network that is never lost, and return the seconds until the operator reads it."""
    path = f"{_NETWORKS}/{ORIGINAL}"
    control_plane = bench.proxy.control_plane

    def touch() -> float:
        """This runs in a thread, because terminating nodes may keep the event loop busy."""
        headers = {"authorization": f"Bearer {control_plane.token}", "content-type": "application/merge-patch+json"}
        tls = ssl.create_default_context(cafile=str(control_plane.certificate))
        with httpx.Client(base_url=control_plane.url, headers=headers, verify=tls, trust_env=False) as http:
            http.get("/version")  # the handshake is not counted
            requests.read_at.clear()
            began = time.monotonic()
            http.patch(path, json={"metadata": {"annotations": {"touched": str(began)}}}).raise_for_status()
        return began

    touched = await asyncio.to_thread(touch)
    await _until(lambda: path in requests.read_at)
    return requests.read_at[path] - touched


async def _measure_idle(bench: Bench, process: OperatorProcess, seconds: float) -> None:
    """Measure and print the cost of an idle period in which only scrapes occur."""
    requests, began = bench.start_counting(), time.monotonic()
    used, shaken = _processor_seconds(process), _sessions.total()
    while (left := began + seconds - time.monotonic()) > 0:
        await asyncio.sleep(min(left, SCRAPED_EVERY))
        if bench.build is REPOSITORY:
            await _metrics(process)
    passed = time.monotonic() - began
    _say(f"rest: processor: {100 * (_processor_seconds(process) - used) / passed:.2f} % of a core, for {passed:.0f} s")
    _say(f"rest: memory: {_megabytes(process, 'VmRSS'):.0f} MB; most so far: {_megabytes(process, 'VmHWM'):.0f} MB")
    _say(f"rest: TLS handshakes with nodes: {(_sessions.total() - shaken) / passed:.2f} a second")
    _say(f"rest: statuses written: {requests.statuses * 60 / passed:.0f} a minute")
    _say(f"rest: passes on fresh reads: {requests.kinds[_FRESH_PASS] / passed:.2f} a second")
    _say(f"rest: requests beside watches: {requests.kinds.total() / passed:.2f} a second")
    for kind, count in requests.kinds.most_common():
        _say(f"{count / bench.networks * 60 / passed:12.3f} a minute and network: {kind}")


async def _metrics(process: OperatorProcess) -> list[str]:
    async with httpx.AsyncClient(trust_env=False, timeout=PATIENCE) as http:
        return (await http.get(f"http://127.0.0.1:{process.health_port}/metrics")).raise_for_status().text.splitlines()


async def _scrape(process: OperatorProcess) -> None:
    used = _processor_seconds(process)
    lines = await _metrics(process)
    seconds = _processor_seconds(process) - used
    _say(f"one scrape: {len(lines)} lines, {seconds:.2f} s of a core; memory: {_megabytes(process, 'VmRSS'):.0f} MB")
    _say(f"since the start: {', '.join(line for line in lines if line.startswith('ccf_operator_reconcile_total'))}")


_sessions: Counter[str] = Counter()
"""Connections that nodes have accepted."""


async def _counted(*arguments: Any, **options: Any) -> None:
    _sessions["opened"] += 1
    await _serve(*arguments, **options)


_serve = http1.serve


async def _open(api: Api, kubelet: Kubelet, consortium: Consortium, name: str, nodes: int) -> None:
    # All nodes share this process, so a thousand of them cannot tick every 10 ms.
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
    """Wait until a network is in `phase`, and return its status."""
    while True:
        status: Raw = (await api.get(f"{_NETWORKS}/{name}")).get("status") or {}
        if status.get("phase") == phase:
            return status
        await asyncio.sleep(0.5)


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
    parser = argparse.ArgumentParser(description="What many networks cost.")
    parser.add_argument("numbers", help="of networks, with commas between them")
    parser.add_argument("nodes", type=int, help="of each network")
    parser.add_argument("others", nargs="*", type=Path, help="checkouts of other builds")
    parser.add_argument("--seconds", type=float, default=60.0, help="of each rest")
    given = parser.parse_args()
    http1.serve = _counted
    sys.setswitchinterval(0.0005)  # the proxy waits for the nodes' thread at each of its reads and writes
    gc.set_threshold(10_000, 10, 1_000_000)  # a full collection would pause all nodes for seconds
    with redirect_stdout(io.StringIO()):  # discard the log of `stage`
        sizes = [int(number) for number in given.numbers.split(",")]
        main(sizes, given.nodes, [other.resolve() for other in given.others], given.seconds)
