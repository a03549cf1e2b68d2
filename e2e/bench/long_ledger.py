"""`python -m e2e.bench.long_ledger [--size 1GB]`: recover an empty ledger, a long one from snapshots five times in a
row, and a long one without. `EARLIER_OPERATOR` names the checkout of a build that knows none, for the last to run on.

Volumes and processes are looked at where they are, so it takes the project's own cluster.
"""

from __future__ import annotations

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
    NEVER,
    fill_ledger,
    main,
    new_network,
    tail_of,
    write_tail_after_snapshot,
)
from e2e.bench.milestones import Cast, Milestone, shown
from e2e.bench.recorder import Recorder
from e2e.bench.setup import Setup
from e2e.harness.environment import Environment
from e2e.harness.network import Network

EMPTY_RUNS = 3
IN_A_ROW = 5
"""Recoveries of the long ledger; the first alone is compared with the others' times."""
ADOPTIONS = 1
"""Recoveries that a network has had before the first that is measured."""


@dataclass(frozen=True)
class Result:
    """One recovery: when each step was done, in seconds after the last process was killed, and bytes."""

    took: Mapping[Milestone, float]
    ledger: int
    """Its files alone, without snapshots."""
    written: int
    """The most to the volume of one joiner."""
    memory: int
    """The most that the winner's process has held."""


def measure(environment: Environment, size: int) -> Iterator[str]:
    """Take a ledger of so many bytes, lose the majority, and have the service open again."""
    empties = []
    for _ in range(EMPTY_RUNS):
        with new_network(environment) as network:
            network.open().write(5)
            empties.append(_recover(network))
    empty = sorted(empties, key=lambda found: found.took[Milestone.OPEN])[EMPTY_RUNS // 2]
    yield f"empty, the median of {_seconds_until_open(empties)}: {_describe(empty)}"
    tail = tail_of(size)
    cached = cached_ledger(environment, size - tail)
    with new_network(environment) as network:
        open_by_adoption(network, cached, (LEDGER, SNAPSHOTS))
        write_tail_after_snapshot(network, tail)
        long = _recover(network)
        yield f"with snapshots: {_describe(long)}"
        later = _recover_again(network)
        held = max(_used(network, claim) for claim in network.volumes())
    yield f"the recoveries right after it, with next to nothing after the last snapshot: {_seconds_until_open(later)}"
    yield f"the fullest volume after {IN_A_ROW} recoveries: {held / long.ledger:.2f} of the ledger (aim: 1.3)"
    with earlier_operator(environment), new_network(environment) as network:
        _open_without_snapshots(network, cached, tail)
        baseline = _recover(network)
    yield f"{'the earlier build' if EARLIER else 'without snapshots'}: {_describe(baseline)}"
    took = long.took[Milestone.OPEN]
    compared = "the earlier build (aim for 1 GB: 0.30)" if EARLIER else "this build without snapshots (no aim)"
    yield f"loss to open: {took / baseline.took[Milestone.OPEN]:.2f} of that of {compared}"
    yield f"loss to open: {took / empty.took[Milestone.OPEN]:.2f} of that of the empty ledger (aim: 1.5)"
    yield f"written to a joiner's volume: {long.written / long.ledger:.2f} of the ledger (aim: 0.1)"
    yield f"peak memory of the winner: {long.memory / long.ledger:.2f} of the ledger (aim: 0.4, or 300 MB)"


def _open_without_snapshots(network: Network, cached: Path, tail: int) -> None:
    if not EARLIER:
        network.spec["snapshots"] = {"txCount": NEVER}
    open_by_adoption(network, cached, (LEDGER,))
    fill_ledger(network, tail)
    for volume in network.volumes():  # a winner makes one when its service opens, whatever it was told
        for path in network.setting.faults.volume_path(network.kubectl, volume).glob(f"gen-*/{SNAPSHOTS}/*"):
            path.unlink()


def _recover_again(network: Network) -> list[Result]:
    """The recoveries that follow the first, each once all nodes serve; they do after the last one, too."""
    results = []
    for done in range(1, IN_A_ROW):
        network.let_members_recover(ADOPTIONS + done, within=300)
        network.write(5)
        results.append(_recover(network))
    network.let_members_recover(ADOPTIONS + IN_A_ROW, within=300)
    return results


def _seconds_until_open(results: Sequence[Result]) -> str:
    return ", ".join(f"{found.took[Milestone.OPEN]:.1f}" for found in results) + " s until open"


def _describe(found: Result) -> str:
    steps = ", ".join(
        f"{milestone.value} {found.took[milestone]:.1f}" for milestone in Milestone if milestone in found.took
    )
    return (
        f"ledger {found.ledger / 1e6:.0f} MB, written to a joiner's volume {found.written / 1e6:.0f} MB, peak "
        f"memory of the winner {found.memory / 1e6:.0f} MB; seconds after the loss: {steps}"
    )


def _recover(network: Network) -> Result:
    os.sync()  # else the recovery waits for the disk to take the ledger
    primary = network.primary()
    backups = sorted(set(network.trusted()) - {primary})
    with Recorder(network.kubectl) as recorder:
        setup = Setup(network, recorder, network.object(), killed=[primary, backups[0]], survivor=backups[1])
        before = {claim: _used(network, claim) for claim in network.volumes()}
        ledger = min(_used(network, claim, "ledger_*") for claim in before)
        zero = setup.kill()
        winner, marks = by_operator.recover(setup)
    cast = Cast(killed=frozenset(setup.killed), old=frozenset(setup.old), winner=winner)
    volumes = {claim: _used(network, claim) for claim in network.volumes()}
    chosen = network.volume_of(winner)
    return Result(
        {milestone: at - zero for milestone, at in {**shown(recorder.events, cast), **marks}.items()},
        ledger=ledger,
        written=max(size - before.get(claim, 0) for claim, size in volumes.items() if claim != chosen),
        memory=_peak_memory(winner),
    )


def _used(network: Network, claim: str, pattern: str = "*") -> int:
    """Bytes of the files so named on a volume; a file with several names counts once."""
    root = network.setting.faults.volume_path(network.kubectl, claim)
    found = {}
    for path in root.rglob(pattern):
        with suppress(FileNotFoundError):  # nodes rename their files, and scrubbers remove some
            stat = path.lstat()
            found[stat.st_dev, stat.st_ino] = stat.st_blocks * 512
    return sum(found.values())


def _peak_memory(pod: str) -> int:
    """The most that the CCF process of a pod has held, in bytes. Raises RuntimeError where there is none."""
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
