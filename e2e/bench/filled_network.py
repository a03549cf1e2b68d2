"""What benchmarks share that take a network with a ledger of some size."""

from __future__ import annotations

import argparse
import re
import secrets
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from ccf_operator.ccf.governance.actions import trigger_snapshot
from ccf_operator.domain.nodes.volume_use import LEAST_GROWTH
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
"""More transactions of that size than a file of the ledger holds by default."""
NEVER = 1_000_000_000
"""Transactions between two snapshots where there are to be none."""


def main(measure: Callable[[Environment, int], Iterator[str]], default_size: str) -> int:
    """Print what is measured. Exit codes: 0, 1 where a run could not be finished, 2 where there is no cluster."""
    parser = argparse.ArgumentParser(description=measure.__doc__)
    parser.add_argument("--size", type=parse_size, default=default_size, help="of the ledger (default %(default)s)")
    size = parser.parse_args().size
    try:
        for line in measure(prepare(say), size):
            print(line, flush=True)
    except NotReady as problem:
        say(str(problem))
        return 2
    except (NeverHappened, KubectlFailed, RuntimeError, TimeoutError) as problem:
        say(f"stopped: {problem}")
        return 1
    return 0


def parse_size(text: str) -> int:
    """Bytes of a size in MB or GB. Raises ArgumentTypeError for anything else."""
    if (match := re.fullmatch(r"(\d+)(MB|GB)", text)) is None:
        raise argparse.ArgumentTypeError(f"{text!r} is no size such as 100MB or 1GB")
    return int(match[1]) * {"MB": 10**6, "GB": 10**9}[match[2]]


def snapshot_interval(size: int) -> int:
    """Transactions between two snapshots, for ten of them in a ledger of so many bytes."""
    return max(100, size // ENTRY // 10)


@contextmanager
def new_network(environment: Environment) -> Iterator[Network]:
    """One that is not created yet, in a namespace that lasts as long as the context."""
    setting = environment.in_namespace(f"bench-ledger-{secrets.token_hex(2)}")
    setting.faults.recycle_volumes()
    setting.kubectl.run("create", "namespace", setting.kubectl.namespace)
    try:
        yield Network(setting)
    finally:
        remove(environment, setting.kubectl)


def open_with_ledger(network: Network, size: int, tx_count: int) -> None:
    """Open a network and write so many bytes, with a snapshot after each `tx_count` transactions."""
    if not size:
        network.open()
        return
    network.spec["snapshots"] = {"txCount": tx_count}
    network.open()
    fill_ledger(network, size)
    _wait_until_scrubbed(network, 0.05 * _written(network), _has_snapshots_within(network, 2 * tx_count))


def tail_of(size: int) -> int:
    """Bytes of a ledger that follow its last snapshot on an average day: half of what the spec's defaults allow."""
    return min(max(LEAST_GROWTH, size // 20), size) // 2


def write_tail_after_snapshot(network: Network, tail: int) -> None:
    """Have a snapshot made and write so many bytes after it, until every volume is verified and has that snapshot."""
    least = propose_snapshot(network)
    fill_ledger(network, tail)
    _wait_until_scrubbed(network, OPEN_CHUNK, lambda status: min(_newest_snapshots(status)) >= least)


def propose_snapshot(network: Network) -> int:
    """The members have a snapshot made, as an operator's member would; a seqno that it is not before."""
    network.write(1)
    network.consortium.pass_actions(network.interface(network.primary()), [trigger_snapshot()])
    return _written(network)


def fill_ledger(network: Network, size: int) -> None:
    """Write so many bytes to the ledger of an open network."""
    say(f"writing {size / 1e6:.0f} MB")
    began = time.monotonic()
    lengthen_ledger(network.interface(network.primary()), size // ENTRY, ENTRY)
    network.write(5)
    network.wait_for("every node has caught up", lambda status: status["readyNodes"] == "3/3", within=300)
    say(f"written in {time.monotonic() - began:.0f} s")


def _written(network: Network) -> int:
    return tx_id(network.client.committed[-1].tx_id)[1]


def _newest_snapshots(status: dict[str, Any]) -> list[int]:
    return [(one.get("check") or {}).get("newestSnapshot") or 0 for one in status["volumes"]]


def _has_snapshots_within(network: Network, transactions: int) -> Callable[[dict[str, Any]], bool]:
    """Whether a status shows one on every volume, no more than so many transactions before what is written by now."""
    least = _written(network) - transactions
    return lambda status: min(_newest_snapshots(status)) >= least


def _wait_until_scrubbed(network: Network, unread: float, has_snapshots: Callable[[dict[str, Any]], bool]) -> None:
    """As a network is that has run for a day: ledgers are verified and have recent snapshots, and nobody reads them.

    So many transactions may stay `unread`: the file that is still written is not scrubbed.
    """
    written = _written(network)
    say("waiting until all ledgers are verified")
    network.spec["storage"] = {"scrubInterval": "10s"}
    network.kubectl.apply(network.manifest())

    def verified(status: dict[str, Any]) -> bool:
        checks = [one.get("check") or {} for one in status["volumes"]]
        up_to = min(tx_id(one.get("upTo") or "0.0")[1] for one in checks)
        return up_to >= written - unread and has_snapshots(status)

    network.wait_for("all ledgers are verified", verified, within=600)
    network.spec["storage"]["scrubInterval"] = "24h"
    network.kubectl.apply(network.manifest())
    network.wait_for(
        "nobody reads", lambda _: len(network.kubectl.names("pods", f"ccf.dev/network={network.name}")) == network.nodes
    )
