"""`python -m e2e.bench.used_volumes [--size 1GB] [--runs 3]`: compare recoveries of a used network and of new ones.

The used network has a long ledger, and a rollout before each fault leaves it spare volumes. Every network has an
operator member and a client that keeps writing. It needs the local test cluster, and disk space for six ledgers.
"""

import argparse
import fcntl
import os
import signal
import sys
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Any

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from ccf_operator.contract import layout
from e2e.bench import by_operator, timeline
from e2e.bench.__main__ import say
from e2e.bench.copied_files import check_copies, take_inventory
from e2e.bench.filled_network import fill_ledger, new_network, parse_size, report
from e2e.bench.lost_host import lose_host, operator_hosts
from e2e.bench.milestones import Milestone, statuses
from e2e.bench.recorder import Recorder, WatchEvent
from e2e.bench.setup import STEP_TIMEOUT, Marks, Setup
from e2e.harness.environment import Environment
from e2e.harness.network import Network
from e2e.harness.operator_member import add_operator_member
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually
from e2e.harness.writer import Writer

AIM = 1.3
IDLE_POLLS = 4


@dataclass(frozen=True)
class Recovery:
    """The time of the loss and of each milestone, and the volume that a joiner must take afterwards, if any."""

    zero: float
    marks: Marks
    reused: str | None = None


Fault = Callable[[Network, Recorder], Recovery]


def measure(environment: Environment, size: int, runs: int) -> Iterator[str]:
    """Yield a line for each recovery, and then the ratios of the medians.

    Only one network exists at a time, because a lost host would disturb the other.
    """
    faults: dict[str, Fault] = {"skipped primary": _skip_primary, "lost host": _lose_host}
    used: dict[str, list[float]] = defaultdict(list)
    new: dict[str, list[float]] = defaultdict(list)
    with new_network(environment) as network:
        _open(network, environment)
        fill_ledger(network, size)
        for number, name in enumerate([*faults] * runs):
            _roll_out(network, number)
            seconds, details = _recover_and_check_copies(network, faults[name])
            used[name].append(seconds)
            yield f"{name}, used network: {details}"
    for name in [*faults] * runs:
        with new_network(environment) as network:
            _open(network, environment)
            seconds, details, _ = _recover(network, faults[name])
        new[name].append(seconds)
        yield f"{name}, new network: {details}"
    for name in faults:
        long, empty = median(used[name]), median(new[name])
        yield f"{name}: {long:.1f} s against {empty:.1f} s, a ratio of {long / empty:.2f} (aim: at most {AIM})"


def _open(network: Network, environment: Environment) -> None:
    network.spec["pods"] = {"hostSpread": "Preferred"}  # A rollout needs a fourth node on three hosts.
    add_operator_member(network, environment)
    network.open()


def _roll_out(network: Network, number: int) -> None:
    """Replace every node, and wait until each host runs one node and no helper pod."""
    say("rolling out")
    old = set(network.trusted())
    network.spec["historicalCacheSoftLimit"] = f"{500 + number}MB"
    network.kubectl.apply(network.manifest())

    def is_idle() -> bool:
        pods = network.kubectl.list("pods", f"ccf.dev/network={network.name}")
        hosts = {pod["spec"].get("nodeName") for pod in pods}
        return len(pods) == len(hosts) == len(set(network.serving()) - old) == network.nodes

    # The operator scrubs the new nodes' volumes one after another, so a single idle moment does not count.
    recent = deque([False], maxlen=IDLE_POLLS)

    def stays_idle() -> bool:
        recent.append(is_idle())
        return all(recent)

    eventually("the rollout and its scrubs have finished", stays_idle, within=STEP_TIMEOUT, every=2)
    if not _spare_volumes(network):
        raise RuntimeError("the rollout left no spare volume")


def _spare_volumes(network: Network) -> list[dict[str, Any]]:
    taken = {network.volume_of(node) for node in network.trusted()}
    return [volume for volume in network.status()["volumes"] if volume.get("lineage") and volume["name"] not in taken]


def _recover_and_check_copies(network: Network, fault: Fault) -> tuple[float, str]:
    volumes = network.volumes()
    spares = {volume["name"] for volume in _spare_volumes(network)}
    inventories = [take_inventory(network.setting.faults.volume_path(network.kubectl, name)) for name in volumes]
    seconds, details, snapshot = _recover(network, fault)
    if snapshot is None:
        raise RuntimeError("the winner started without a snapshot, so its joiners may copy the whole ledger")
    replicated = max(check_copies(inventory, snapshot) for inventory in inventories)
    taken = {network.volume_of(node) for node in network.trusted()}
    return seconds, (
        f"{details}; took {len(taken & spares)} of {len(spares)} spare volumes and {len(taken - volumes)} new ones; "
        f"CCF replicated up to {replicated / 1e6:.1f} MB of committed files after the snapshot again"
    )


def _recover(network: Network, fault: Fault) -> tuple[float, str, int | None]:
    """Recover until all nodes serve. Return the seconds until the opening, a summary and the winner's snapshot."""
    recoveries = network.status().get("recoveries", 0) + 1
    network.writer = Writer(network.interfaces, f"steady-{recoveries}")
    os.sync()
    try:
        with network.writer, Recorder(network.kubectl) as recorder:
            load = os.getloadavg()[0]
            recovery = fault(network, recorder)
            network.wait_for_recovered(recoveries, within=STEP_TIMEOUT)
            network.check_nothing_is_missing()
    finally:
        network.setting.faults.heal()
    say("events:\n" + timeline.text(timeline.changes(recorder.events), recovery.zero))
    if recovery.reused not in (None, *map(network.volume_of, network.trusted())):
        raise RuntimeError(f"no joiner took the volume {recovery.reused}")
    took = {milestone: at - recovery.zero for milestone, at in recovery.marks.items()}
    steps = ", ".join(f"{milestone} {took[milestone]:.1f}" for milestone in Milestone if milestone in took)
    attempt = _wait_for_choice(recorder)
    snapshot = _candidate(attempt, attempt["winner"]["volume"]).get("snapshot")
    return took[Milestone.OPEN], f"{steps}; load average {load:.1f}", snapshot


def _lose_host(network: Network, recorder: Recorder) -> Recovery:
    """Cut the power of a host without the operator or, if possible, a spare volume. Then kill the other two nodes."""
    operators = operator_hosts(network)
    spares = {_host_of(network, volume["name"]) for volume in _spare_volumes(network)}
    hosts = {node: network.machine_of(node) for node in network.trusted()}
    third, *others = sorted(hosts, key=lambda node: (hosts[node] in operators, hosts[node] in spares))
    lose_host(network, hosts[third])
    network.writer.wait_for_more()
    setup = Setup(network, recorder, network.object(), killed=others, survivor=third)
    zero = setup.kill()
    _, marks = by_operator.recover(setup)
    return Recovery(zero, marks)


def _host_of(network: Network, claim: str) -> str:
    volume = network.kubectl.get("pv", network.kubectl.get("pvc", claim)["spec"]["volumeName"])
    return str(volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"][0])


def _skip_primary(network: Network, recorder: Recorder) -> Recovery:
    """Kill the backups while the primary has signed more, and stall its candidate's `stage` until the choice."""
    primary = network.primary()
    volume = network.volume_of(primary)
    setup = Setup(network, recorder, network.object(), killed=network.backups(), survivor=primary)
    generation = layout.generation(network.record(primary)["generation"])
    with _blocking_readers(network.setting.faults.volume_path(network.kubectl, volume) / generation / "manifest.json"):
        tail = _sign_uncommitted_entry(setup)
        zero = setup.kill()
        attempt = _wait_for_choice(recorder)
    skipped, winner = _candidate(attempt, volume), attempt["winner"]
    if skipped.get("survey") or tx_id(winner["txID"]) >= tx_id(tail):
        raise RuntimeError(f"the primary's tail at {tail} was not skipped: {skipped}")
    say(f"the primary signed {tail}, its candidate is {skipped['result']}, and the winner ends at {winner['txID']}")
    _, marks = by_operator.recover(setup)
    return Recovery(zero, marks, reused=volume)


@contextmanager
def _blocking_readers(path: Path) -> Iterator[None]:
    """Make other processes wait when they open a file, as a slow disk does. Linux ends the wait after 45 seconds."""
    with path.open("rb") as file:
        fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # The default signal would end this process.
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        yield


def _sign_uncommitted_entry(setup: Setup) -> str:
    """Cut the primary off from its backups, wait until it has signed another entry, and return that entry's TxID."""
    network = setup.network
    interface = network.interface(setup.survivor)
    network.setting.faults.partition(network.kubectl, [setup.survivor], setup.killed)
    written = network.client.write_uncommitted(interface)[-1].tx_id

    def is_signed() -> bool:
        return bool(interface.ask(lambda client: client.get("/node/state"))["last_signed_seqno"] > tx_id(written)[1])

    eventually("the primary signs the entry", is_signed, within=30)
    return written


def _wait_for_choice(recorder: Recorder) -> dict[str, Any]:
    """Return the attempt as it was when its winner was chosen."""

    def chosen(events: list[WatchEvent]) -> dict[str, Any] | None:
        attempts = (status.get("attempt") or {} for _, status in statuses(events))
        return next((attempt for attempt in attempts if attempt.get("winner")), None)

    return recorder.wait_for("a winner is chosen", chosen, within=STEP_TIMEOUT)


def _candidate(attempt: dict[str, Any], volume: str) -> dict[str, Any]:
    return next(candidate for candidate in attempt["candidates"] if candidate["volume"] == volume)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--size", type=parse_size, default="1GB", help="of the ledger, at least 300MB, so that it has snapshots"
    )
    parser.add_argument("--runs", type=int, choices=range(1, 10), default=3, help="recoveries of each kind")
    given = parser.parse_args()
    sys.exit(report(lambda environment: measure(environment, given.size, given.runs)))
