"""`python -m e2e.bench.long_ledger [--size 1GB] [--runs N]`: measure how the ledger's size affects a recovery.

It recovers an empty ledger, a long ledger from snapshots several times in a row, and a long ledger without snapshots.
It inspects volumes and processes directly, so it needs the local test cluster.
"""

import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from ccf_operator.contract.layout import LEDGER, SNAPSHOTS
from e2e.bench import by_operator
from e2e.bench.cached_ledger import cached_ledger, open_by_adoption
from e2e.bench.filled_network import (
    NO_SNAPSHOTS,
    fill_ledger,
    new_network,
    report,
    size_parser,
    tail_of,
    write_tail_after_snapshot,
)
from e2e.bench.milestones import Milestone, PodRoles, pod_milestones
from e2e.bench.recorder import Recorder
from e2e.bench.setup import Setup
from e2e.harness.environment import Environment
from e2e.harness.network import Network

ADOPTIONS = 1
"""The number of recoveries before the first measured one."""


@dataclass(frozen=True)
class Result:
    """One recovery. Times are in seconds after the last process was killed, and sizes are in bytes."""

    took: Mapping[Milestone, float]
    ledger: int
    """The size of the ledger files, without snapshots."""
    written: int
    """The largest amount written to a joiner's volume."""
    memory: int
    """The peak memory of the winner's process."""


def measure(environment: Environment, size: int, runs: int) -> Iterator[str]:
    """Measure the time from the loss of quorum until the service is open, with a ledger of `size` bytes."""
    empty = sorted((_recover_empty_ledger(environment) for _ in range(runs)), key=lambda it: it.took[Milestone.OPEN])
    yield f"empty, the median of {_seconds_until_open(empty)}: {_describe(empty[runs // 2])}"
    tail = tail_of(size)
    cached = cached_ledger(environment, size - tail)
    with new_network(environment) as network:
        open_by_adoption(network, cached, (LEDGER, SNAPSHOTS))
        write_tail_after_snapshot(network, tail)
        long = _timed_recovery(network)
        yield f"with snapshots: {_describe(long)}"
        if later := _recover_again(network, runs):
            yield f"the next recoveries, with almost nothing after the last snapshot: {_seconds_until_open(later)}"
        held = max(_used(network, claim) for claim in network.volumes())
    yield f"the fullest volume afterwards: {held / long.ledger:.2f} of the ledger"
    with new_network(environment) as network:
        _open_without_snapshots(network, cached, tail)
        yield f"without snapshots: {_describe(_timed_recovery(network))}"


def _recover_empty_ledger(environment: Environment) -> Result:
    with new_network(environment) as network:
        network.open().write(5)
        return _timed_recovery(network)


def _open_without_snapshots(network: Network, cached: Path, tail: int) -> None:
    network.spec["snapshots"] = {"txCount": NO_SNAPSHOTS}
    open_by_adoption(network, cached, (LEDGER,))
    fill_ledger(network, tail)
    for volume in network.volumes():  # The winner always creates a snapshot when its service opens.
        root = network.setting.faults.volume_path(network.kubectl, volume)
        for path in root.glob(f"gen-*/{SNAPSHOTS}/**/snapshot_*"):
            path.unlink()


def _recover_again(network: Network, runs: int) -> list[Result]:
    """Run the remaining recoveries. Wait until all nodes serve before and after each."""
    results = []
    for done in range(1, runs):
        network.let_members_recover(ADOPTIONS + done, within=300)
        network.write(5)
        results.append(_timed_recovery(network))
    network.let_members_recover(ADOPTIONS + runs, within=300)
    return results


def _seconds_until_open(results: Sequence[Result]) -> str:
    return ", ".join(f"{found.took[Milestone.OPEN]:.1f}" for found in results) + " s until open"


def _describe(found: Result) -> str:
    """Return one line with the sizes and the milestones of a recovery."""
    steps = ", ".join(
        f"{milestone.value} {found.took[milestone]:.1f}" for milestone in Milestone if milestone in found.took
    )
    return (
        f"ledger {found.ledger / 1e6:.0f} MB, written to a joiner's volume {found.written / 1e6:.0f} MB, peak "
        f"memory of the winner {found.memory / 1e6:.0f} MB; seconds after the loss: {steps}"
    )


def _timed_recovery(network: Network) -> Result:
    """Kill a majority of the nodes, and measure the recovery."""
    os.sync()  # Otherwise, the recovery waits for the ledger to be flushed to disk.
    primary = network.primary()
    backups = sorted(set(network.trusted()) - {primary})
    with Recorder(network.kubectl) as recorder:
        setup = Setup(network, recorder, network.object(), killed=[primary, backups[0]], survivor=backups[1])
        before = {claim: _used(network, claim) for claim in network.volumes()}
        ledger = min(_used(network, claim, "ledger_*") for claim in before)
        zero = setup.kill()
        winner, marks = by_operator.recover(setup)
    roles = PodRoles(killed=frozenset(setup.killed), old=frozenset(setup.old), winner=winner)
    volumes = {claim: _used(network, claim) for claim in network.volumes()}
    chosen = network.volume_of(winner)
    return Result(
        {milestone: at - zero for milestone, at in {**pod_milestones(recorder.events, roles), **marks}.items()},
        ledger=ledger,
        written=max(size - before.get(claim, 0) for claim, size in volumes.items() if claim != chosen),
        memory=_peak_memory(winner),
    )


def _used(network: Network, claim: str, pattern: str = "*") -> int:
    """Return the bytes used by the matching files on a volume. Hard links count once."""
    root = network.setting.faults.volume_path(network.kubectl, claim)
    found = {}
    for path in root.rglob(pattern):
        with suppress(FileNotFoundError):  # nodes rename their files, and scrubbers remove some
            stat = path.lstat()
            found[stat.st_dev, stat.st_ino] = stat.st_blocks * 512
    return sum(found.values())


def _peak_memory(pod: str) -> int:
    """Return the peak memory of a pod's CCF process, in bytes. Raises RuntimeError if there is no such process."""
    for process in Path("/proc").glob("[0-9]*"):
        try:
            ours = f"HOSTNAME={pod}\0" in (process / "environ").read_text(errors="replace")
            status, command = (process / "status").read_text(), (process / "cmdline").read_bytes()
        except OSError:
            continue
        if ours and "VmHWM:" in status and b"--config" in command:
            return int(status.partition("VmHWM:")[2].split()[0]) * 1024
    raise RuntimeError(f"no process of {pod} is found on this machine, so its memory is not known")


if __name__ == "__main__":
    parser = size_parser(__doc__)
    parser.add_argument("--runs", type=int, choices=range(1, 10), default=3, help="recoveries of each ledger")
    given = parser.parse_args()
    sys.exit(report(lambda environment: measure(environment, given.size, given.runs)))
