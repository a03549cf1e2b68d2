"""`python -m e2e.bench.fresh_ledger [--size 1GB]`: measure a recovery that directly follows a burst of writes.

The benchmark neither waits for a scrub nor requests a snapshot. The network has an operator member, which the operator
needs to request snapshots before CCF 7.0.0. It needs the local test cluster, and disk space for three ledgers.
"""

import sys
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).parents[2] / "tests"))

from e2e.bench.filled_network import fill_ledger, main, new_network
from e2e.bench.long_ledger import describe, recover_empty_ledgers, timed_recovery
from e2e.bench.milestones import Milestone
from e2e.harness.environment import Environment
from e2e.harness.operator_member import add_operator_member


def measure(environment: Environment, size: int) -> Iterator[str]:
    """Compare the recovery of a ledger that has just been written with that of an empty ledger."""
    empty, summary = recover_empty_ledgers(environment)
    yield summary
    with new_network(environment) as network:
        add_operator_member(network, environment)
        fill_ledger(network.open(), size)
        fresh = timed_recovery(network)
        yield f"freshly written: {describe(fresh)}"
    yield f"loss to open: {fresh.took[Milestone.OPEN] / empty.took[Milestone.OPEN]:.2f} of that of the empty ledger"


if __name__ == "__main__":
    sys.exit(main(measure, "1GB"))
