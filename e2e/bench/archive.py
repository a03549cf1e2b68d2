"""`python -m e2e.bench.archive [--size 1GB]`: measure the lag and the costs of an archive, and the time of a failover.

It needs the local test cluster, and disk space for seven copies of the ledger.
"""

import os
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from e2e.bench import by_operator
from e2e.bench.archive_lag import archive_lags, open_report_port
from e2e.bench.backup import describe_latencies
from e2e.bench.filled_network import ENTRY, fill_ledger, new_network, report, size_parser
from e2e.bench.footprint import peak_memory_of_container
from e2e.bench.milestones import Milestone
from e2e.bench.recorder import Recorder
from e2e.bench.setup import STEP_TIMEOUT, Setup
from e2e.harness.client import commit_latencies, write_steadily
from e2e.harness.environment import Environment
from e2e.harness.operator_member import add_operator_member
from e2e.harness.shared_bucket import WRITE, SharedBucket
from e2e.harness.sites import ARCHIVE_CONTAINER, Site
from e2e.harness.waiting import eventually

ENTRIES_PER_SECOND = 5
DAY = 86_400


@dataclass(frozen=True)
class Periods:
    """The length of each period of the benchmark, in seconds."""

    latency: int = 20
    busy: int = 100
    settling: int = 130
    """The last snapshot can follow the last write by a minute. The archiver then stores it and deletes old segments."""
    idle: int = 50
    decision: int = 30
    """From fencing to the decision. An earlier decision waits to see whether the fenced site still serves."""


def measure(environment: Environment, size: int, periods: Periods) -> Iterator[str]:
    """Archive a network under steady writes. Then write `size` bytes, let it idle, and promote its standby."""
    with (
        tempfile.TemporaryDirectory() as scratch,
        SharedBucket(Path(scratch)) as bucket,
        new_network(environment) as first,
        new_network(environment) as second,
    ):
        east, west = Site("east", first, bucket), Site("west", second, bucket)
        # The default delay of one second would hide the cost of the archive.
        first.spec["ledgerSignatures"] = {"delay": "100ms"}
        add_operator_member(first, environment)
        open_report_port(east)
        second.consortium, second.client = first.consortium, first.client
        primary = first.open().interface(first.primary())
        with _in_background(partial(write_steadily, primary, ENTRIES_PER_SECOND, ENTRY)):
            yield from _compare_latency(east, periods.latency)
            west.stand_by()
            west.wait_until_caught_up(east)
            with _in_background(partial(archive_lags, east)) as lags:
                yield from _count_requests("steady writes", periods.busy, east, west)
        yield f"lag under steady writes (aim for the 99th centile: 5000 ms): {describe_latencies(lags.result())}"
        yield f"peak memory under steady writes: {_peak_memory(east, west)}"
        with _in_background(partial(archive_lags, east)) as lags:
            fill_ledger(first, size)
        yield f"lag at full speed: {describe_latencies(lags.result())}"
        west.wait_until_caught_up(east, STEP_TIMEOUT)
        time.sleep(periods.settling)
        yield from _count_requests("idle", periods.idle, east, west)
        yield f"peak memory at full speed (aim for the archiver: 100 MB): {_peak_memory(east, west)}"
        took = _fail_over(east, west, periods.decision)
        yield "seconds after the failover: " + ", ".join(f"{it.value} {took[it]:.1f}" for it in Milestone if it in took)


@contextmanager
def _in_background[T](work: Callable[[Callable[[], bool]], T]) -> Iterator[Future[T]]:
    """Run `work` in a thread. Its argument tells it whether the block has finished."""
    ended = threading.Event()
    with ThreadPoolExecutor() as pool:
        future = pool.submit(work, ended.is_set)
        try:
            yield future
        finally:
            ended.set()
    future.result()


def _compare_latency(site: Site, seconds: int) -> Iterator[str]:
    """Alternate between no archive and an archive. The archive exists afterwards."""
    bank = site.network

    def sample() -> list[float]:
        until = time.monotonic() + seconds
        return commit_latencies(bank.interface(bank.primary()), lambda: time.monotonic() > until)

    without, archived = [], []
    for _ in range(2):
        bank.kubectl.delete("ccfarchive", [bank.name])
        eventually("no archiver runs", lambda: not site.pods("archive"), within=60)
        without += sample()
        site.create_archive(WRITE)
        site.wait_until_caught_up(site)
        archived += sample()
    yield f"commit latency without the archive: {describe_latencies(without)}"
    yield f"commit latency with the archive: {describe_latencies(archived)}"
    yield f"median commit latency: {statistics.median(archived) / statistics.median(without):.2f} times (aim: 1.1)"


def _count_requests(load: str, seconds: int, active: Site, standby: Site) -> Iterator[str]:
    accounts = {"archiver": active.name, f"standby with {standby.network.nodes} volumes": standby.name}
    before = {who: active.bucket.requests(account) for who, account in accounts.items()}
    time.sleep(seconds)
    for who, account in accounts.items():
        counts = active.bucket.requests(account) - before[who]
        daily = ", ".join(f"{operation} {count * DAY // seconds}" for operation, count in counts.most_common())
        yield f"requests per day, {load}, {who}: {daily or 'none'}"


def _peak_memory(active: Site, standby: Site) -> str:
    def megabytes(site: Site, task: str) -> float:
        pods = [pod["metadata"]["name"] for pod in site.pods(task)]
        return max(peak_memory_of_container(site.network, pod, ARCHIVE_CONTAINER) for pod in pods) / 1e6

    return f"archiver {megabytes(active, 'archive'):.0f} MB, follower {megabytes(standby, 'follow'):.0f} MB"


def _fail_over(old: Site, new: Site, decision_seconds: int) -> dict[Milestone, float]:
    """Delete the active network, and return the seconds from the creation of the decision to each milestone."""
    old.network.delete()
    new.bucket.allow(new.name, WRITE)
    os.sync()
    time.sleep(decision_seconds)
    bank = new.network
    with Recorder(bank.kubectl) as recorder:
        setup = Setup(bank, recorder, bank.object(), killed=(), survivor="")
        token, began = bank.status()["archive"]["token"], time.monotonic()
        bank.decide("Failover", token, fencedSite=old.name)
        _, marks = by_operator.recover(setup)
    return {milestone: at - began for milestone, at in marks.items()}


if __name__ == "__main__":
    given = size_parser(__doc__).parse_args()
    sys.exit(report(lambda environment: measure(environment, given.size, Periods())))
