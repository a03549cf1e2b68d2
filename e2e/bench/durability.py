"""`python -m e2e.bench.durability`: measures the cost of each `spec.storage.durability`, and of an overload."""

import argparse
import statistics
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from e2e.bench import h2load, overload
from e2e.bench.__main__ import say
from e2e.bench.burst import Load
from e2e.bench.filled_network import NO_SNAPSHOTS, new_network, report
from e2e.bench.footprint import peak_memory_of_container
from e2e.bench.slow_disks import slow_disks
from e2e.cluster import debian, disk_limits
from e2e.cluster.say import ClusterError
from e2e.harness.environment import Environment, NotReady
from e2e.harness.faults import LocalCluster
from e2e.harness.network import Network

MODES = ("None", "Periodic", "Synchronous")
WITH_LIMITS_OF_CCF = "Synchronous with CCF's limits"
PARTS = ("throughput", "bursts", "refusals", "long-burst")


def measure(
    environment: Environment,
    parts: Sequence[str],
    size: int,
    writes: int,
    *,
    rounds: int = 5,
    round_seconds: int = 10,
    burst_seconds: int = 30,
) -> Iterator[str]:
    """Run the parts with values of `size` bytes. A slow disk accepts `writes` write requests a second."""
    faults = environment.setting.faults
    if not isinstance(faults, LocalCluster) or not disk_limits.are_available():
        raise NotReady("this benchmark needs the local test cluster, and the cgroup controller io (v2) or blkio (v1)")
    try:
        debian.ensure_packages(h2load.PACKAGE_OF)
    except ClusterError as problem:
        raise NotReady(str(problem)) from problem
    flood = Load(size, round_seconds)
    if "throughput" in parts:
        with _networks(environment, (*MODES, WITH_LIMITS_OF_CCF)) as networks:
            rates = _rounds(networks, flood, rounds)
            yield from _compare(rates, "unlimited disks", baseline=WITH_LIMITS_OF_CCF)
            # A flood also measures what refusals cost, because h2load sends the next request at once.
            paced = Load(size, round_seconds, statistics.median(rates[WITH_LIMITS_OF_CCF]))
            rates = _rounds({kind: networks[kind] for kind in ("Synchronous", WITH_LIMITS_OF_CCF)}, paced, rounds)
            yield from _compare(rates, "unlimited disks, paced at the peak", baseline=WITH_LIMITS_OF_CCF)
            periodic = networks["Periodic"]
            peak = max(peak_memory_of_container(periodic, node, "sync") for node in periodic.serving())
            yield f"peak resident memory of a sync container: {peak / 1e6:.1f} MB"
    with slow_disks(faults, writes):
        if "throughput" in parts:
            with _networks(environment, MODES) as networks:
                yield from _compare(_rounds(networks, flood, rounds), f"{writes} writes a second", baseline="None")
        if "bursts" in parts:
            yield from overload.measure_bursts(environment, size, writes, burst_seconds)
        if "refusals" in parts:
            yield from overload.measure_refusals(environment, size, burst_seconds)
        if "long-burst" in parts:
            yield from overload.measure_long_burst(environment, size)


@contextmanager
def _networks(environment: Environment, kinds: Sequence[str]) -> Iterator[dict[str, Network]]:
    """Yield an open network of each kind."""
    storage_class = environment.setting.faults.ext4_volumes()
    with ExitStack() as stack:
        networks = {kind: stack.enter_context(new_network(environment)) for kind in kinds}
        for kind, network in networks.items():
            say(f"opening a network with durability {kind}")
            mode, limits = ("Synchronous", overload.LIMITS_OF_CCF) if kind == WITH_LIMITS_OF_CCF else (kind, {})
            network.spec |= {
                "storage": {"storageClassName": storage_class, "durability": mode},
                "snapshots": {"txCount": NO_SNAPSHOTS},
                **limits,
            }
            network.open()
        networks["Synchronous"].kubectl.run("wait", f"ccf/{Network.name}", "--for=condition=Durable")
        yield networks


def _rounds(networks: Mapping[str, Network], load: Load, rounds: int) -> dict[str, list[float]]:
    """Return each network's committed entries per second in each round. The order rotates."""
    kinds = list(networks)
    rates: dict[str, list[float]] = {kind: [] for kind in kinds}
    for number in range(rounds):
        first = number % len(kinds)
        for kind in kinds[first:] + kinds[:first]:
            rates[kind].append(overload.send(networks[kind], load).throughput)
            say(f"round {number + 1}, {kind}: {rates[kind][-1]:.0f} entries per second")
    return rates


def _compare(rates: Mapping[str, Sequence[float]], disks: str, baseline: str) -> Iterator[str]:
    for kind, measured in rates.items():
        ratios = [rate / other for rate, other in zip(measured, rates[baseline], strict=True)]
        yield (
            f"{disks}, {kind}: {statistics.median(measured):.0f} committed entries per second, "
            f"{statistics.median(ratios):.2f} of {baseline} ({min(ratios):.2f} to {max(ratios):.2f})"
        )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--bytes", type=int, default=500, help="of each value (default %(default)s)")
    parser.add_argument("--writes", type=int, default=200, help="a second on a slow disk (default %(default)s)")
    options = parser.parse_args()
    return report(lambda it: measure(it, options.parts, options.bytes, options.writes))


if __name__ == "__main__":
    sys.exit(main())
