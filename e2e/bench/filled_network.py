"""Helpers for the benchmarks that need a ledger of a given size."""

import argparse
import re
import secrets
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from ccf_operator.ccf.governance.actions import trigger_ledger_chunk, trigger_snapshot
from ccf_operator.domain.volumes.disk_space import LEAST_GROWTH
from e2e.bench.__main__ import remove, say
from e2e.harness.client import lengthen_ledger
from e2e.harness.environment import Environment, NotReady, prepare
from e2e.harness.kubectl import KubectlFailed
from e2e.harness.network import Network
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import NeverHappened

ENTRY = 20_000
"""Bytes of one entry of the journal."""
OPEN_CHUNK = 400
"""An upper bound for the number of such entries in a ledger file of the default size."""
NO_SNAPSHOTS = 1_000_000_000
"""A snapshot interval, in transactions, that effectively disables snapshots."""
READ_TIMEOUT = 1800
"""Seconds to wait for a step that reads all of three long ledgers."""


def size_parser(description: str | None) -> argparse.ArgumentParser:
    """Return a parser with the option `--size`."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--size", type=parse_size, default="100MB", help="of the ledger (default %(default)s)")
    return parser


def report(measure: Callable[[Environment], Iterator[str]]) -> int:
    """Print the measurements. Return 0 on success, 1 if a run fails, and 2 if the cluster cannot be prepared."""
    try:
        for line in measure(prepare(say, enforces_policies=True)):
            print(line, flush=True)
    except NotReady as problem:
        say(str(problem))
        return 2
    except (NeverHappened, KubectlFailed, RuntimeError, TimeoutError) as problem:
        say(f"stopped: {problem}")
        return 1
    return 0


def parse_size(text: str) -> int:
    """Convert a size in MB or GB to bytes. Raises ArgumentTypeError for any other text."""
    if (match := re.fullmatch(r"(\d+)(MB|GB)", text)) is None:
        raise argparse.ArgumentTypeError(f"{text!r} is not a size such as 100MB or 1GB")
    return int(match[1]) * {"MB": 10**6, "GB": 10**9}[match[2]]


def snapshot_interval(size: int) -> int:
    """Return the interval, in transactions, that gives ten snapshots in a ledger of `size` bytes."""
    return max(100, size // ENTRY // 10)


@contextmanager
def new_network(environment: Environment) -> Iterator[Network]:
    """Yield a network that is not created yet, in a temporary namespace. It has the default durability."""
    setting = environment.in_namespace(f"bench-ledger-{secrets.token_hex(2)}")
    setting.faults.recycle_volumes()
    setting.kubectl.run("create", "namespace", setting.kubectl.namespace)
    try:
        yield Network(setting)
    finally:
        remove(environment, setting.kubectl)


def open_with_ledger(network: Network, size: int, tx_count: int) -> None:
    """Open a network and write `size` bytes, with a snapshot every `tx_count` transactions."""
    network.spec["snapshots"] = {"txCount": tx_count}
    network.open()
    fill_ledger(network, size)
    unread = max(OPEN_CHUNK, 0.05 * _written(network))
    _wait_until_scrubbed(network, unread, _has_snapshots_within(network, 2 * tx_count))


def tail_of(size: int) -> int:
    """Return the average number of bytes after the last snapshot, which is half of what the default spec allows."""
    return min(LEAST_GROWTH, size) // 2


def write_tail_after_snapshot(network: Network, tail: int) -> None:
    """Trigger a snapshot, write `tail` bytes, and wait until every volume is verified and has the snapshot."""
    least = propose_snapshot(network)
    fill_ledger(network, tail)
    # A scrub proves a snapshot only from a closed ledger file, and a short tail closes none.
    network.consortium.pass_actions(network.interface(network.primary()), [trigger_ledger_chunk()])
    _wait_until_scrubbed(network, OPEN_CHUNK, lambda status: min(_newest_snapshots(status)) >= least)


def propose_snapshot(network: Network) -> int:
    """Trigger a snapshot with a proposal, as an operator member would. Return a lower bound for its seqno."""
    network.write(1)
    network.consortium.pass_actions(network.interface(network.primary()), [trigger_snapshot()])
    return _written(network)


def fill_ledger(network: Network, size: int) -> None:
    """Write `size` bytes to the ledger of an open network."""
    say(f"writing {size / 1e6:.0f} MB")
    began = time.monotonic()
    lengthen_ledger(network.interface(network.primary()), size // ENTRY, ENTRY)
    network.write(5)
    network.wait_for("every node has caught up", lambda status: status["readyNodes"] == "3/3", within=300)
    say(f"written in {time.monotonic() - began:.0f} s")


def set_scrub_interval(network: Network, interval: str) -> None:
    """Change how often the network's volumes are read in full."""
    network.spec.setdefault("storage", {})["scrubInterval"] = interval
    network.kubectl.apply(network.manifest())


def _written(network: Network) -> int:
    return tx_id(network.client.committed[-1].tx_id)[1]


def _newest_snapshots(status: dict[str, Any]) -> list[int]:
    return [(one.get("check") or {}).get("newestSnapshot") or 0 for one in status["volumes"]]


def _has_snapshots_within(network: Network, transactions: int) -> Callable[[dict[str, Any]], bool]:
    """Return a status check that every volume has a snapshot within `transactions` of the current end."""
    least = _written(network) - transactions
    return lambda status: min(_newest_snapshots(status)) >= least


def _wait_until_scrubbed(network: Network, unread: float, has_snapshots: Callable[[dict[str, Any]], bool]) -> None:
    """Wait until the ledgers are verified, the snapshots are recent and no scrubber runs, as after a day in service.

    Up to `unread` transactions may stay unverified, because the scrubber skips the open ledger file.
    """
    written = _written(network)
    say("waiting until all ledgers are verified")
    set_scrub_interval(network, "10s")

    def verified(status: dict[str, Any]) -> bool:
        checks = [one.get("check") or {} for one in status["volumes"]]
        up_to = min(tx_id(one.get("upTo") or "0.0")[1] for one in checks)
        return up_to >= written - unread and has_snapshots(status)

    network.wait_for("all ledgers are verified", verified, within=READ_TIMEOUT)
    set_scrub_interval(network, "24h")
    network.wait_for(
        "no scrubber runs",
        lambda _: len(network.kubectl.names("pods", f"ccf.dev/network={network.name}")) == network.nodes,
        within=READ_TIMEOUT,
    )
