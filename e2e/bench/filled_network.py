"""What benchmarks share that take a network with a ledger of some size."""

from __future__ import annotations

import argparse
import re
import secrets
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from e2e.bench.__main__ import remove, say
from e2e.harness.client import lengthen_ledger
from e2e.harness.environment import Environment, NotReady, prepare
from e2e.harness.kubectl import KubectlFailed
from e2e.harness.network import Network
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import NeverHappened

ENTRY = 20_000
"""Bytes of one entry of the journal."""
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
    _wait_until_scrubbed(network, tx_count)


def fill_ledger(network: Network, size: int) -> None:
    """Write so many bytes to the ledger of an open network."""
    say(f"writing {size / 1e6:.0f} MB")
    began = time.monotonic()
    lengthen_ledger(network.interface(network.primary()), size // ENTRY, ENTRY)
    network.write(5)
    network.wait_for("every node has caught up", lambda status: status["readyNodes"] == "3/3", within=300)
    say(f"written in {time.monotonic() - began:.0f} s")


def _wait_until_scrubbed(network: Network, tx_count: int) -> None:
    """As a network is that has run for a day: ledgers are verified and have recent snapshots, and nobody reads them."""
    written = tx_id(network.client.committed[-1].tx_id)[1]
    say("waiting until all ledgers are verified")
    network.spec["storage"] = {"scrubInterval": "10s"}
    network.kubectl.apply(network.manifest())

    def verified(status: dict[str, Any]) -> bool:
        checks = [one.get("check") or {} for one in status["volumes"]]
        up_to = min(tx_id(one.get("upTo") or "0.0")[1] for one in checks)
        snapshot = min(one.get("newestSnapshot") or 0 for one in checks)
        return up_to >= 0.95 * written and (tx_count == NEVER or snapshot >= written - 2 * tx_count)

    network.wait_for("all ledgers are verified", verified, within=600)
    network.spec["storage"]["scrubInterval"] = "24h"
    network.kubectl.apply(network.manifest())
    network.wait_for(
        "nobody reads", lambda _: len(network.kubectl.names("pods", f"ccf.dev/network={network.name}")) == network.nodes
    )
