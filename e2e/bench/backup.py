"""`python -m e2e.bench.backup [--size 1GB]`: measure commit latency during a backup, and the time of a restore.

The restore is compared with `rclone`. Only this host and the local test cluster can reach the S3 server.
"""

import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from e2e.bench.filled_network import main, new_network, open_with_ledger, snapshot_interval
from e2e.cluster.layout import HOST_ADDRESS
from e2e.harness.client import commit_latencies
from e2e.harness.environment import Environment, NotReady
from e2e.harness.network import Network
from integration.bucket import BUCKET, KEYS, rclone_configuration, serving_private_bucket

QUIET_SECONDS = 20
RESTORES = 3
TIMEOUT = 900


def measure(environment: Environment, size: int) -> Iterator[str]:
    """Back up a ledger while a client writes, delete the network, recover it from one volume, and restore the backup.

    A restore is timed from the creation of its network. The baseline is the download plus the recovery of the volume,
    timed from its adoption: finding and scanning the volume is the operator's work, not CCF's.
    """
    if shutil.which("rclone") is None:
        raise NotReady("install rclone: the restore is compared with it")
    with (
        tempfile.TemporaryDirectory() as scratch,
        serving_private_bucket(Path(scratch), HOST_ADDRESS) as store,
        new_network(environment) as bank,
    ):
        # The default delay of one second would hide the cost of the backup.
        bank.spec["ledgerSignatures"] = {"delay": "100ms"}
        open_with_ledger(bank, size, snapshot_interval(size))
        keys = {**KEYS, "ca.crt": store.authority}
        bank.kubectl.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}, "stringData": keys})
        bucket = {
            "bucket": BUCKET,
            "endpoint": store.endpoint,
            "credentialsSecretRef": {"name": "keys"},
            "certificateAuthority": {"secretKeyRef": {"name": "keys", "key": "ca.crt"}},
        }
        place = {"s3": bucket, "prefix": "b"}
        yield from _back_up(bank, place)
        others = bank.volumes() - {bank.volume_of(bank.primary())}
        bank.kubectl.delete("ccfnetwork", [bank.name])
        bank.kubectl.delete("pvc", sorted(others))
        began = time.monotonic()
        download = ["rclone", "copy", "--config", "", f"bucket:{BUCKET}", f"{scratch}/downloaded"]
        subprocess.run(download, env={"PATH": os.environ["PATH"], **rclone_configuration(store)}, check=True)
        downloaded = time.monotonic() - began
        yield f"download by rclone: {downloaded:.1f} s"
        os.sync()  # rclone does not sync its files.
        yield f"the same, on the disk: {time.monotonic() - began:.1f} s"
        shutil.rmtree(f"{scratch}/downloaded")
        adopted, opened = yield from _open_again("recovery of one volume", bank)
        baseline = downloaded + opened - adopted
        yield f"download, and recovery from the adoption on: {baseline:.1f} s"
        for number in range(RESTORES):
            again = replace(bank, name=f"again-{number}", spec={**bank.spec, "restore": {"source": place}})
            _, restored = yield from _open_again("restore", again)
            yield f"restore: {restored / baseline:.2f} times that"


def _back_up(bank: Network, place: dict[str, Any]) -> Iterator[str]:
    primary = bank.interface(bank.primary())

    def without_a_copy() -> str:
        until = time.monotonic() + QUIET_SECONDS
        return describe_latencies(commit_latencies(primary, lambda: time.monotonic() > until))

    yield f"before the copy: {without_a_copy()}"
    spec = {"network": bank.name, "destination": place}
    bank.kubectl.apply({"apiVersion": "ccf.dev/v1alpha1", "kind": "CCFBackup", "metadata": {"name": "b"}, "spec": spec})
    with ThreadPoolExecutor() as pool:
        wait = ("wait", "ccfbackup/b", "--for=condition=Verified", f"--timeout={TIMEOUT}s")
        verified = pool.submit(bank.kubectl.run, *wait, timeout=TIMEOUT)
        yield f"beside the copy: {describe_latencies(commit_latencies(primary, verified.done))}"
        verified.result()
    yield f"after the copy: {without_a_copy()}"


def describe_latencies(latencies: list[float]) -> str:
    """Return one line with the number of commits and three percentiles of their times."""
    centiles = [1000 * seconds for seconds in statistics.quantiles(latencies, n=100)]
    text_parts = ", ".join(f"{centile}th centile {centiles[centile - 1]:.0f} ms" for centile in (50, 95, 99))
    return f"{len(latencies)} commits; {text_parts}"


def _open_again(how: str, again: Network) -> Generator[str, None, tuple[float, float]]:
    """Yield progress lines. Return the seconds until the volume was adopted and until the service was open."""
    again.setting.faults.recycle_volumes()
    os.sync()
    began = time.monotonic()

    def reached(step: str) -> str:
        return f"{how}: {step} after {time.monotonic() - began:.1f} s"

    again.create()
    again.adopt(TIMEOUT)
    adopted = time.monotonic() - began
    yield reached("on a volume, and adopted")
    again.wait_for("approval is required", lambda status: status["reason"] == "ApprovalRequired", TIMEOUT)
    yield reached("recovered")
    again.run_approval_command()
    yield reached("approved")
    again.let_members_act_until("the service is open", lambda status: status["recoveries"] == 1, TIMEOUT)
    opened = time.monotonic() - began
    yield reached("open on three nodes")
    volumes = sorted(again.volumes())
    again.kubectl.delete("ccfnetwork", [again.name])
    again.kubectl.delete("pvc", volumes)
    return adopted, opened


if __name__ == "__main__":
    sys.exit(main(measure, "100MB"))
