"""`python -m e2e.bench.client_outage`: measure what the manual's example client sees in each event.

The network is the one that `init --unattended` writes, and the agents have the manual's policy. It needs the local test
cluster. Each run measures an empty network, one in use, and a young one, on the same slow disks.

If `EARLIER_OPERATOR` names a checkout, the runs alternate between its operator and the current one.
"""

import argparse
import random
import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, nullcontext
from enum import StrEnum
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from ccf_operator.api.ccf_settings import Snapshots
from ccf_operator.api.pod_settings import Spread
from ccf_operator.contract.layout import CCF, LEDGER
from e2e.bench import timeline
from e2e.bench.earlier_operator import alternating_runs, earlier_operator
from e2e.bench.filled_network import ENTRY, new_network, parse_size, report
from e2e.bench.footprint import peak_memory_of_container
from e2e.bench.outage_steps import describe_steps
from e2e.bench.recorder import KINDS, Recorder
from e2e.bench.slow_disks import boot_with_limits, slow_disks, without_write_limit
from e2e.cluster.layout import CLOUD_SHAPE, SMALL_CLOUD_SHAPE
from e2e.harness import client_events
from e2e.harness.agents import Agent
from e2e.harness.attachments import recording_detaches
from e2e.harness.client import lengthen_ledger
from e2e.harness.environment import Environment
from e2e.harness.example_clients import Application, Connections, running_application
from e2e.harness.network import Network, Setting
from e2e.harness.recommended_setup import open_recommended
from e2e.harness.running_agents import documented_settings, running_agents
from e2e.harness.steady_load import commit_one, steady_writes, wait_for_entries_after_snapshot
from e2e.harness.waiting import NeverHappened, eventually

# The recoveries come last, because the primary of a recovered service cannot hand over. The silent webhook is the
# last of them, because an earlier operator may not recover from it.
EVENTS = {
    "rollout": client_events.roll_out,
    "drain": client_events.drain_primary,
    "primary-crash": client_events.crash_primary,
    "backup-crash": client_events.crash_backup,
    "primary-hang": client_events.hang_primary,
    "backup-hang": client_events.hang_backup,
    "majority-crash": client_events.crash_majority,
    "crash-and-hang": client_events.crash_with_hang,
    "power-cut": client_events.cut_power,
    "majority-crash-silent-webhook": client_events.crash_majority_with_silent_webhook,
}
QUIET_WRITES = range(40, 60)
"""How many writes commit before an event. The network becomes idle, and the event meets the polls at a random phase."""
GROWTH_WRITES = 40
"""How many writes of one client commit while the growth of the ledger is measured."""
LARGE_ENTRY = 10 * ENTRY
"""Bytes of the entries that give a network its ledger and its state before the measurements."""


class Kind(StrEnum):
    """The networks of a run."""

    EMPTY = "empty"
    IN_USE = "in-use"
    """Other clients keep writing, and each event comes when many entries follow the last snapshot."""
    YOUNG = "young"
    """The same, but CCF has written no snapshot since the opening. That holds for only one event."""


def measure(environment: Environment, options: argparse.Namespace) -> Iterator[str]:
    """Yield the results of each event. Each run has its own network."""
    with _hosts(environment, options):
        yield from _measure_runs(environment, options)


def _hosts(environment: Environment, options: argparse.Namespace) -> AbstractContextManager[None]:
    if options.disks == "local":
        return slow_disks(environment.setting.faults, options.writes) if options.writes else nullcontext()
    shape = SMALL_CLOUD_SHAPE if options.small_hosts else CLOUD_SHAPE
    return environment.setting.faults.cloud_hosts(environment.operator_image, environment.setting.image, shape=shape)


def _open(setting: Setting, options: argparse.Namespace) -> Network:
    changes = {"ledgerSignatures": {"delay": options.delay}} if options.delay else {}
    if options.disks == "local":
        return open_recommended(setting, changes=changes)
    return open_recommended(
        setting,
        storage_class=setting.faults.zonal_disks(),
        host_spread=Spread.REQUIRED,
        has_requests=options.small_hosts,
        changes=changes,
    )


def _measure_runs(environment: Environment, options: argparse.Namespace) -> Iterator[str]:
    for run, is_earlier in alternating_runs(options.runs):
        if not is_earlier:
            yield from _measure_run(environment, options, f"run {run}")
            continue
        title = f"run {run}, earlier operator"
        with earlier_operator(environment):
            try:
                yield from _measure_run(environment, options, title)
            except NeverHappened as problem:  # This is a result of the comparison, so the other runs continue.
                yield f"{title}: stopped: {problem}"


def _measure_run(environment: Environment, options: argparse.Namespace, title: str) -> Iterator[str]:
    for kind in options.networks:
        yield from _measure_network(environment, options, kind, f"{title}, {kind}")


def _measure_network(environment: Environment, options: argparse.Namespace, kind: Kind, title: str) -> Iterator[str]:
    with new_network(environment) as unused, ExitStack() as stack:
        stack.callback(unused.setting.faults.heal)
        network = _open(unused.setting, options)
        if kind is Kind.IN_USE:
            _fill(network, options)
        network.write()
        changes = {"oldServiceDownFor": options.wait} if options.wait else {}
        agents = stack.enter_context(running_agents(network, **documented_settings(network) | changes))
        applications = [stack.enter_context(running_application(network, one)) for one in Connections]
        if kind is not Kind.EMPTY:
            stack.enter_context(steady_writes(network, options.rate, options.bytes))
        watched = (*KINDS, "endpointslices") if options.timeline else ()
        recorder = stack.enter_context(Recorder(network.kubectl, watched))
        if options.disks == "local":  # Only those volumes have a directory on this computer.
            yield f"{title}: the ledger grows by {_ledger_growth(network, applications[0]):.0f} bytes a second"
        for event in events_of(kind, options.events):
            yield f"{title}, {event}:"
            _wait_until_quiet(network, applications[0])
            if kind is not Kind.EMPTY:
                patience = 300 + 4 * Snapshots().tx_count / options.rate
                yield f"  {wait_for_entries_after_snapshot(network, options.tail, patience)} entries after the snapshot"
            began = time.monotonic()
            if options.disks == "local":
                yield from _measure_event(network, applications, event, options)
            else:
                with recording_detaches(network.kubectl) as detached:
                    yield from _measure_event(network, applications, event, options)
                yield f"  disks detached: {_tally(sorted(f'{one.claim} from {one.host}' for one in detached))}"
            if options.timeline:
                yield _timeline(recorder, agents, applications, began)
        network.client.committed += [entry for one in applications for entry in one.committed()]
        if missing := network.missing():
            raise RuntimeError(f"committed before, missing now: {missing}")
        yield f"{title}: all {len(network.committed())} committed entries are readable"


def events_of(kind: Kind, events: Sequence[str]) -> Sequence[str]:
    """Return the events that a network goes through. A young one gets the majority crash, or else the first event."""
    if kind is not Kind.YOUNG:
        return events
    return ["majority-crash"] if "majority-crash" in events else events[:1]


def _fill(network: Network, options: argparse.Namespace) -> None:
    """Write the state and the ledger at full speed, and end with the first snapshot that is due after them."""
    primary, interval = network.interface(network.primary()), Snapshots().tx_count
    with without_write_limit(options.writes) if options.writes else nullcontext():
        lengthen_ledger(primary, options.state // LARGE_ENTRY, LARGE_ENTRY, grows_state=True)
        lengthen_ledger(primary, options.size // LARGE_ENTRY, LARGE_ENTRY)
        lengthen_ledger(primary, interval - commit_one(network).seqno % interval, options.bytes)


def _cause(network: Network, event: str, options: argparse.Namespace) -> client_events.Notes:
    if event == "power-cut" and options.writes:
        return client_events.cut_power(network, lambda: boot_with_limits(network.setting.faults, options.writes))
    return EVENTS[event](network)


def _measure_event(
    network: Network, applications: Sequence[Application], event: str, options: argparse.Namespace
) -> Iterator[str]:
    view, memory = commit_one(network).view, _peak_mebibytes_of_primary(network)
    recoveries, began = network.status()["recoveries"], time.time()
    notes = _cause(network, event, options)
    ended = time.time()
    notes["until the network was whole"] = ended - began
    for application in applications:
        application.wait_for_commits(8, sent_after=ended, within=120)
    status = network.status()
    for application in applications:
        yield (
            f"  {application.connections} connections: longest gap {application.longest_gap(began):.1f} s, "
            f"failed {_tally(application.failures(began))}, rolled back {_tally(application.uncommitted(began))}"
        )
        if status["recoveries"] > recoveries:
            commits = application.commits_around_longest_gap(began)
            yield f"    steps: {describe_steps(status['history'][0]['timeline'], *commits)}"
    yield "  " + ", ".join(f"{what} {seconds:.1f} s" for what, seconds in notes.items())
    yield (
        f"  the view rose by {commit_one(network).view - view}, and the primary's peak memory "
        f"was {memory} MiB before and {_peak_mebibytes_of_primary(network)} MiB afterwards"
    )


def _peak_mebibytes_of_primary(network: Network) -> int:
    return peak_memory_of_container(network, network.primary(), CCF) >> 20


def _ledger_growth(network: Network, application: Application) -> float:
    """Return the bytes a second that the primary's ledger grows by while the clients write."""
    volume = network.setting.faults.volume_path(network.kubectl, network.volume_of(network.primary()))

    def size() -> int:
        return sum(file.stat().st_size for file in volume.glob(f"gen-*/{LEDGER}/ledger_*"))

    # CCF can rename a file during the listing.
    before, began = eventually("the ledger is listed", size, within=5), time.monotonic()
    application.wait_for_commits(GROWTH_WRITES, sent_after=time.time())
    return (eventually("the ledger is listed", size, within=5) - before) / (time.monotonic() - began)


def _timeline(recorder: Recorder, agents: Sequence[Agent], applications: Sequence[Application], zero: float) -> str:
    entries, epoch = list(timeline.changes(recorder.events)), time.time() - time.monotonic()
    for agent in agents:
        entries += timeline.audited(agent.member.name, agent.audit(), epoch)
    for application in applications:
        entries += timeline.written(application, epoch)
    return timeline.text(entries, zero)


def _tally(results: Sequence[str]) -> str:
    kinds = ", ".join(f"{result}: {count}" for result, count in Counter(results).items())
    return f"{len(results)} ({kinds})" if results else "0"


def _wait_until_quiet(network: Network, application: Application) -> None:
    """Wait until no node has been replaced for a while. A drain, for example, is followed by a rebalance."""
    pods = None
    while pods != network.uids():
        network.wait_for("no rollout is in progress", client_events.is_settled, within=300)
        pods = network.uids()
        application.wait_for_commits(random.choice(QUIET_WRITES), sent_after=time.time())


def parse_options(arguments: Sequence[str]) -> argparse.Namespace:
    """Return the options of the command line, or exit if they are invalid."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, choices=range(1, 10), default=3, help="networks for each operator")
    parser.add_argument("--events", nargs="+", choices=EVENTS, default=list(EVENTS), help="in the order to run them")
    parser.add_argument("--networks", nargs="+", type=Kind, choices=Kind, help="(default: all, on local disks)")
    parser.add_argument("--writes", type=int, help="requests a second for each local disk, or 0 (default 200)")
    parser.add_argument("--rate", type=int, default=50, help="writes a second in use (default %(default)s)")
    parser.add_argument("--bytes", type=int, default=500, help="of those writes (default %(default)s)")
    parser.add_argument("--tail", type=int, default=8700, help="entries after the snapshot (default %(default)s)")
    parser.add_argument("--size", type=parse_size, default="0MB", help="of further entries before that snapshot")
    parser.add_argument("--state", type=parse_size, default="0MB", help="of the state in use")
    parser.add_argument("--wait", help="the agents' oldServiceDownFor, such as 2m (default: the manual's)")
    parser.add_argument("--delay", help="spec.ledgerSignatures.delay, such as 200ms (default: the API's)")
    parser.add_argument("--disks", choices=("local", "zonal"), default="local", help="zonal disks come with six hosts")
    parser.add_argument("--small-hosts", action="store_true", help="use init's requests, on hosts that fit one node")
    parser.add_argument("--timeline", action="store_true", help="list what happened during each event, in order")
    given = parser.parse_args(arguments)
    if given.small_hosts and given.disks != "zonal":
        parser.error("--small-hosts requires --disks zonal")
    if given.rate < 1 or given.bytes < 1 or not 0 < given.tail < Snapshots().tx_count:
        parser.error(f"--rate, --bytes and --tail must be positive, and --tail below {Snapshots().tx_count}")
    if given.disks == "local":
        given.writes = 200 if given.writes is None else given.writes
        given.networks = given.networks or list(Kind)
    elif given.writes or given.networks not in (None, [Kind.EMPTY]):
        parser.error("only local disks can be slow, or belong to a network in use")
    else:
        given.networks = [Kind.EMPTY]
    return given


if __name__ == "__main__":
    chosen = parse_options(sys.argv[1:])
    sys.exit(report(lambda environment: measure(environment, chosen)))
