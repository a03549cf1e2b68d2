"""`python -m e2e.bench.power_cut [--size 1GB] [--files 20000]`: compare recoveries after a power cut during a scrub.

It recovers an empty ledger, a large one, and one of many small files. All hosts lose power, and boot with no ledger
file cached and with slow disks. It needs real CCF, the local test cluster, and space for four ledgers.
"""

import argparse
import os
import signal
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from ccf_operator.ccf.ledger.files import ledger_files
from ccf_operator.contract.layout import LEDGER, SNAPSHOTS
from ccf_operator.domain.volumes.disk_space import LEAST_GROWTH
from e2e.bench import by_operator
from e2e.bench.__main__ import say
from e2e.bench.cached_ledger import open_by_adoption
from e2e.bench.filled_network import (
    READ_TIMEOUT,
    new_network,
    parse_size,
    report,
    set_scrub_interval,
    write_tail_after_snapshot,
)
from e2e.bench.generated_ledger import CHUNK, Shape, generated_ledger
from e2e.bench.milestones import Milestone, address, first_status, first_where
from e2e.bench.recorder import Recorder, WatchEvent
from e2e.bench.setup import Marks, Setup
from e2e.cluster import cgroups, disk_limits
from e2e.cluster.layout import CGROUP, machines
from e2e.harness.environment import Environment, NotReady
from e2e.harness.network import Network
from e2e.harness.waiting import eventually

DISK_SPEED = 125_000_000
SMALL_FILE = 12_000
EMPTY = Shape(files=0)
TAIL = LEAST_GROWTH // 2
"""The average number of bytes after the last snapshot of a long ledger."""
BOOT = "hosts and operator start"
"""The first step, which does not depend on the ledger."""


@dataclass(frozen=True)
class Result:
    """One recovery."""

    steps: Mapping[str, float]
    """The seconds of each consecutive step, from the return of the power until the service is open."""
    read: Sequence[int]
    """The bytes that each disk read in that time."""
    snapshot: str

    @property
    def total(self) -> float:
        return sum(self.steps.values())

    def __str__(self) -> str:
        steps = ", ".join(f"{name} {seconds:.1f}" for name, seconds in self.steps.items())
        read = ", ".join(f"{size / 1e6:.0f}" for size in self.read)
        return f"open after {self.total:.1f} s ({steps}); the disks read {read} MB; {self.snapshot}"


@dataclass(frozen=True)
class _CountingSetup(Setup):
    """Reads the disks' counters at the opening, before the operator starts to compare older history."""

    read: list[int] = field(default_factory=list)

    async def _open(self, nodes: Sequence[str]) -> None:
        await super()._open(nodes)
        self.read.extend(disk_limits.bytes_read(machine.cgroup) for machine in machines())


def measure(environment: Environment, shapes: Sequence[Shape], runs: int) -> Iterator[str]:
    """Yield a line for each recovery, and for each shape the ratio of its median to that of the empty ledger."""
    if not disk_limits.are_available() or not os.environ.get("CCF_IMAGE"):
        raise NotReady("this benchmark needs real CCF in CCF_IMAGE, and the cgroup controller io (v2) or blkio (v1)")
    results: dict[Shape, list[Result]] = {shape: [] for shape in (EMPTY, *shapes)}
    for shape, found in results.items():
        cached = generated_ledger(shape)
        sizes = [path.stat().st_size for path in (cached / LEDGER).iterdir()]
        name = f"{sum(sizes) / 1e6:.0f} MB in {len(sizes)} files"
        for result in _recoveries(environment, cached, shape, runs):
            found.append(result)
            yield f"{name}: {result}"
        if shape != EMPTY:
            yield f"{name}: {_compare(found, results[EMPTY])}"


def _compare(long: Sequence[Result], empty: Sequence[Result]) -> str:
    totals = [median(result.total for result in results) for results in (long, empty)]
    later = [median(result.total - result.steps[BOOT] for result in results) for results in (long, empty)]
    return f"{totals[0] / totals[1]:.2f} times the empty ledger, or {later[0] / later[1]:.2f} without the first step"


def _recoveries(environment: Environment, cached: Path, shape: Shape, runs: int) -> Iterator[Result]:
    faults = environment.setting.faults
    try:
        with new_network(environment) as network:
            network.spec["storage"] = {"storageClassName": faults.ext4_volumes(), "durability": "Synchronous"}
            open_by_adoption(network, cached, (LEDGER, SNAPSHOTS))
            for _ in range(runs):
                network.write(5)
                if shape != EMPTY:
                    write_tail_after_snapshot(network, TAIL)
                recoveries = network.status()["recoveries"]
                os.sync()  # Otherwise, the host would still be writing the disks' images.
                _suspend_a_scrub(network, after_bytes=shape.files * shape.file_size // 2)
                yield _cut_and_recover(network)
                network.let_members_recover(recoveries + 1, within=READ_TIMEOUT)
    finally:
        faults.power_off("all")  # This ends the limit.
        faults.power_on("all")
        faults.recycle_volumes()


def _suspend_a_scrub(network: Network, after_bytes: int) -> None:
    """Start a scrub, and suspend it until the cut. Otherwise, that of a short ledger would finish first."""

    def suspend() -> str | None:
        for pid in cgroups.processes(CGROUP):
            process = Path(f"/proc/{pid}")
            with suppress(OSError):  # The process has exited.
                is_scrubber = b"\0scrub\0" in (process / "cmdline").read_bytes()
                if is_scrubber and int((process / "io").read_text().split()[1]) >= after_bytes:
                    os.kill(pid, signal.SIGSTOP)
                    return (process / "root/etc/hostname").read_text().strip()
        return None

    say("waiting for a scrub")
    set_scrub_interval(network, "10s")
    pod = eventually("a scrub is under way", suspend, within=READ_TIMEOUT, every=0.05)
    set_scrub_interval(network, "24h")
    network.kubectl.run("wait", f"pod/{pod}", "--for=jsonpath={.status.phase}=Running")


def _cut_and_recover(network: Network) -> Result:
    say("cutting the power")
    faults = network.setting.faults
    sizes = _sizes_by_first_seqno(network)
    with Recorder(network.kubectl) as recorder, ThreadPoolExecutor() as pool:
        setup = _CountingSetup(network, recorder, network.object(), killed=(), survivor="")
        faults.power_off("all")
        zero = time.monotonic()
        booted = pool.submit(faults.power_on, "all", disk_speed=DISK_SPEED)
        winner, marks = by_operator.recover(setup)
        booted.result()
    asked = by_operator.status_if_awaiting_members([it for it in recorder.events if it.at <= marks[Milestone.ASKED]])
    assert asked is not None
    candidate = next(it for it in asked["attempt"]["candidates"] if it.get("node") == winner)
    snapshot = "the winner used no snapshot"
    if seqno := candidate.get("snapshot"):
        age = sum(size for first, size in sizes.items() if first > seqno)
        entries = int(candidate["txID"].partition(".")[2]) - seqno
        snapshot = f"the winner's snapshot was {entries} transactions and {age / 1e6:.0f} MB old"
    return Result(_steps(recorder.events, zero, winner, by_operator.joined(asked), marks), setup.read, snapshot)


def _sizes_by_first_seqno(network: Network) -> dict[int, int]:
    volume = network.setting.faults.volume_path(network.kubectl, network.volume_of(network.primary()))
    directories = volume.glob(f"gen-*/{LEDGER}")
    return {file.first: file.stat().st_size for directory in directories for file in ledger_files(directory)}


def _steps(
    events: Sequence[WatchEvent], zero: float, winner: str, joiners: Sequence[str], marks: Marks
) -> dict[str, float]:
    """Return the duration of each step. A kubelet reports that CCF has started about a second late."""

    def started(pod: str) -> float:
        return first_where(events, lambda event: address([event], pod)) or zero

    def has_replayed(status: by_operator.Status) -> bool:
        candidates = status.get("attempt", {}).get("candidates", ())
        return any(it.get("node") == winner and it.get("txID") for it in candidates)

    ends = {
        BOOT: first_status(events, lambda status: status.get("attempt")),
        "fencing and staging": started(winner),
        "CCF replays": first_status(events, has_replayed),
        f"choice and staging of {len(joiners)} joiners": max(map(started, joiners), default=None),
        "CCF joins": marks[Milestone.ASKED],
        "CCF takes the shares and opens": marks[Milestone.OPEN],
    }
    steps = {}
    reached = zero
    for name, end in ends.items():
        steps[name] = max(0.0, (end or reached) - reached)
        reached += steps[name]
    return steps


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--size", type=parse_size, default="1GB", help="of the large ledger, or 0MB to skip it")
    parser.add_argument("--files", type=int, default=20_000, help="in the ledger of small files, or 0 to skip it")
    parser.add_argument("--runs", type=int, choices=range(1, 10), default=3, help="power cuts for each ledger")
    given = parser.parse_args()
    shapes = [shape for shape in (Shape(given.size // CHUNK), Shape(given.files, SMALL_FILE)) if shape.files > 0]
    return report(lambda environment: measure(environment, shapes, given.runs), enforces_policies=True)


if __name__ == "__main__":
    sys.exit(main())
