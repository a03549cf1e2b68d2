"""`python -m e2e.bench.backup [--size 1GB] [--runs N]`: measure commit latency during a backup, and time a restore.

Only this host and the local test cluster can reach the S3 server.
"""

import os
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from e2e.bench.filled_network import new_network, open_with_ledger, report, size_parser, snapshot_interval
from e2e.harness.client import commit_latencies
from e2e.harness.environment import Environment
from e2e.harness.network import Network
from e2e.harness.shared_bucket import WRITE, SharedBucket

QUIET_SECONDS = 20
TIMEOUT = 900


def measure(environment: Environment, size: int, runs: int, quiet_seconds: float = QUIET_SECONDS) -> Iterator[str]:
    """Back up a ledger while a client writes, delete the network with its volumes, and restore the backup."""
    with (
        tempfile.TemporaryDirectory() as scratch,
        SharedBucket(Path(scratch)) as bucket,
        new_network(environment) as bank,
    ):
        # The default delay of one second would hide the cost of the backup.
        bank.spec["ledgerSignatures"] = {"delay": "100ms"}
        open_with_ledger(bank, size, snapshot_interval(size))
        bucket.allow(bank.name, WRITE)
        place = bucket.destination(bank.kubectl, bank.name)
        yield from _back_up(bank, place, quiet_seconds)
        _delete_with_volumes(bank)
        for number in range(runs):
            again = replace(bank, name=f"again-{number}", spec={**bank.spec, "restore": {"source": place}})
            yield from _restore(again)
            _delete_with_volumes(again)


def _back_up(bank: Network, place: dict[str, Any], quiet_seconds: float) -> Iterator[str]:
    primary = bank.interface(bank.primary())

    def without_a_copy() -> str:
        until = time.monotonic() + quiet_seconds
        return describe_latencies(commit_latencies(primary, lambda: time.monotonic() > until))

    yield f"before the backup: {without_a_copy()}"
    spec = {"network": bank.name, "destination": place}
    bank.kubectl.apply({"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFBackup", "metadata": {"name": "b"}, "spec": spec})
    with ThreadPoolExecutor() as pool:
        wait = ("wait", "ccfbackup/b", "--for=condition=Verified", f"--timeout={TIMEOUT}s")
        verified = pool.submit(bank.kubectl.run, *wait, timeout=TIMEOUT)
        yield f"during the backup: {describe_latencies(commit_latencies(primary, verified.done))}"
        verified.result()
    yield f"after the backup: {without_a_copy()}"


def describe_latencies(latencies: list[float]) -> str:
    """Return one line with the number of commits and three percentiles of their times."""
    centiles = [1000 * seconds for seconds in statistics.quantiles(latencies, n=100)]
    text_parts = ", ".join(f"{centile}th centile {centiles[centile - 1]:.0f} ms" for centile in (50, 95, 99))
    return f"{len(latencies)} commits; {text_parts}"


def _restore(again: Network) -> Iterator[str]:
    """Yield the time of each step, from the creation of the network."""
    again.setting.faults.recycle_volumes()
    os.sync()
    began = time.monotonic()

    def reached(step: str) -> str:
        return f"restore: {step} after {time.monotonic() - began:.1f} s"

    again.create()
    again.adopt(TIMEOUT)
    yield reached("on a volume, and adopted")
    again.wait_for("approval is required", lambda status: status["reason"] == "ApprovalRequired", TIMEOUT)
    yield reached("recovered")
    again.run_approval_command()
    yield reached("approved")
    again.let_members_act_until("the service is open", lambda status: status["recoveries"] == 1, TIMEOUT)
    yield reached("open on three nodes")
    again.let_members_recover(within=TIMEOUT)
    if missing := again.missing():
        raise RuntimeError(f"committed before the backup, missing now: {missing}")


def _delete_with_volumes(network: Network) -> None:
    volumes = network.volumes()
    network.delete()
    network.kubectl.delete("pvc", volumes)


if __name__ == "__main__":
    parser = size_parser(__doc__)
    parser.add_argument("--runs", type=int, choices=range(1, 10), default=3, help="restores")
    given = parser.parse_args()
    sys.exit(report(lambda environment: measure(environment, given.size, given.runs)))
