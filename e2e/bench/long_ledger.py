"""`python -m e2e.bench.long_ledger [--size 1GB]`: measure how the size of the ledger affects a recovery.

It recovers an empty ledger, a long ledger from snapshots five times in a row, and a long ledger without snapshots. For
the last case, `EARLIER_OPERATOR` can name the checkout of an operator that does not support snapshots.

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
from e2e.bench.earlier_operator import EARLIER, earlier_operator
from e2e.bench.filled_network import (
    NO_SNAPSHOTS,
    fill_ledger,
    main,
    new_network,
    tail_of,
    write_tail_after_snapshot,
)
from e2e.bench.milestones import Milestone, PodRoles, pod_milestones
from e2e.bench.recorder import Recorder
from e2e.bench.setup import Setup
from e2e.harness.environment import Environment
from e2e.harness.network import Network

EMPTY_RUNS = 3
IN_A_ROW = 5
"""The number of recoveries of the long ledger. Only the first is compared with the other cases."""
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


def measure(environment: Environment, size: int) -> Iterator[str]:
    """Measure the time from the loss of quorum until the service is open, with a ledger of `size` bytes."""
    empty, summary = recover_empty_ledgers(environment)
    yield summary
    tail = tail_of(size)
    cached = cached_ledger(environment, size - tail)
    with new_network(environment) as network:
        open_by_adoption(network, cached, (LEDGER, SNAPSHOTS))
        write_tail_after_snapshot(network, tail)
        long = timed_recovery(network)
        yield f"with snapshots: {describe(long)}"
        later = _recover_again(network)
        held = max(_used(network, claim) for claim in network.volumes())
    yield f"the recoveries right after it, with next to nothing after the last snapshot: {_seconds_until_open(later)}"
    yield f"the fullest volume after {IN_A_ROW} recoveries: {held / long.ledger:.2f} of the ledger (aim: 1.3)"
    with earlier_operator(environment), new_network(environment) as network:
        _open_without_snapshots(network, cached, tail)
        baseline = timed_recovery(network)
    yield f"{'the earlier build' if EARLIER else 'without snapshots'}: {describe(baseline)}"
    took = long.took[Milestone.OPEN]
    compared = "the earlier build (aim for 1 GB: 0.30)" if EARLIER else "this build without snapshots (no aim)"
    yield f"loss to open: {took / baseline.took[Milestone.OPEN]:.2f} of that of {compared}"
    yield f"loss to open: {took / empty.took[Milestone.OPEN]:.2f} of that of the empty ledger (aim: 1.5)"
    yield f"written to a joiner's volume: {long.written / long.ledger:.2f} of the ledger (aim: 0.1)"
    yield f"peak memory of the winner: {long.memory / long.ledger:.2f} of the ledger (aim: 0.4, or 300 MB)"


def recover_empty_ledgers(environment: Environment) -> tuple[Result, str]:
    """Recover several almost empty ledgers. Return the median result, and a line that describes it."""
    results = []
    for _ in range(EMPTY_RUNS):
        with new_network(environment) as network:
            network.open().write(5)
            results.append(timed_recovery(network))
    median = sorted(results, key=lambda found: found.took[Milestone.OPEN])[EMPTY_RUNS // 2]
    return median, f"empty, the median of {_seconds_until_open(results)}: {describe(median)}"


def _open_without_snapshots(network: Network, cached: Path, tail: int) -> None:
    if not EARLIER:
        network.spec["snapshots"] = {"txCount": NO_SNAPSHOTS}
    open_by_adoption(network, cached, (LEDGER,))
    fill_ledger(network, tail)
    for volume in network.volumes():  # The winner always creates a snapshot when its service opens.
        for path in network.setting.faults.volume_path(network.kubectl, volume).glob(f"gen-*/{SNAPSHOTS}/*"):
            path.unlink()


def _recover_again(network: Network) -> list[Result]:
    """Run the remaining recoveries. Wait until all nodes serve before and after each."""
    results = []
    for done in range(1, IN_A_ROW):
        network.let_members_recover(ADOPTIONS + done, within=300)
        network.write(5)
        results.append(timed_recovery(network))
    network.let_members_recover(ADOPTIONS + IN_A_ROW, within=300)
    return results


def _seconds_until_open(results: Sequence[Result]) -> str:
    return ", ".join(f"{found.took[Milestone.OPEN]:.1f}" for found in results) + " s until open"


def describe(found: Result) -> str:
    """Return one line with the sizes and the milestones of a recovery."""
    steps = ", ".join(
        f"{milestone.value} {found.took[milestone]:.1f}" for milestone in Milestone if milestone in found.took
    )
    return (
        f"ledger {found.ledger / 1e6:.0f} MB, written to a joiner's volume {found.written / 1e6:.0f} MB, peak "
        f"memory of the winner {found.memory / 1e6:.0f} MB; seconds after the loss: {steps}"
    )


def timed_recovery(network: Network) -> Result:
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
    sys.exit(main(measure, "100MB"))
