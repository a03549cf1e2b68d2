"""Chooses the backlog at which a node refuses requests.

CCF answers a client before it writes the entry. With synchronous writes, its default limits admit a backlog that a
cloud's disk needs a minute for. Every commit waits that long, and so does an election (CCF facts §14.6).

The limit for unwritten bytes stays as it is. A backup at that limit drops entries, and the primary then sends it the
whole rest of the ledger again. A lower limit would multiply the primary's reads and memory while a node catches up.

These values are not defaults of the spec, because a changed default would replace the nodes of every network.
"""

import math
from dataclasses import dataclass

from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.render.node_spec import NodeOrder

UNCOMMITTED_TRANSACTIONS = 400
"""Two seconds of work for a disk that syncs 200 times a second."""

SIGNATURES_WITHIN_LIMIT = 4
"""A transaction stays uncommitted until the next signature, so several signatures must fit within any limit. Otherwise,
a node admits only its limit for each `ledgerSignatures.delay`."""


@dataclass(frozen=True)
class OverloadLimits:
    """The settings of a node. None leaves the value to CCF."""

    uncommitted_transactions: int | None
    signature_interval: int


def overload_limits(order: NodeOrder) -> OverloadLimits:
    """Return the limit in the spec, or a lower one than CCF's if the spec of a synchronous node sets none."""
    spec = order.spec
    count, interval = spec.consensus.max_uncommitted_tx_count, spec.ledger_signatures.tx_count
    if count is None and order.is_synchronous and supports(order.version, Capability.BACKPRESSURE_OF_SLOW_DISKS):
        count = UNCOMMITTED_TRANSACTIONS
    if count:
        interval = min(interval, math.ceil(count / SIGNATURES_WITHIN_LIMIT))
    return OverloadLimits(count, interval)
