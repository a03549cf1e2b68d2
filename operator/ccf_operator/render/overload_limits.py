"""Chooses the backlog at which a node refuses requests.

CCF answers a client before it writes the entry. With synchronous writes, its default limits admit a backlog that a
cloud's disk needs a minute for. Every commit waits that long, and so does an election (CCF facts §14.6).

These values are not defaults of the spec, because a changed default would replace the nodes of every network.
"""

from __future__ import annotations

from dataclasses import dataclass

from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.render.node_spec import NodeOrder

UNCOMMITTED_TRANSACTIONS = 400
"""Two seconds of work for a disk that syncs 200 times a second. Unlike the bytes, it also covers slow backups."""

SIGNATURE_INTERVAL = 100
"""A transaction stays uncommitted until the next signature, so several signatures must fit within that count."""

UNWRITTEN_BYTES = "2MB"
"""This limit comes first for large transactions, each of which needs several writes."""


@dataclass(frozen=True)
class OverloadLimits:
    """The settings of a node. None leaves the value to CCF, or to `spec.memory`."""

    uncommitted_transactions: int | None
    signature_interval: int
    unwritten_bytes: str | None


def overload_limits(order: NodeOrder) -> OverloadLimits:
    """Return the limits in the spec, and lower ones than CCF's where the spec of a synchronous node sets none."""
    spec = order.spec
    count, interval = spec.consensus.max_uncommitted_tx_count, spec.ledger_signatures.tx_count
    if not order.is_synchronous or not supports(order.version, Capability.BACKPRESSURE_OF_SLOW_DISKS):
        return OverloadLimits(count, interval, None)
    if count is None:
        count, interval = UNCOMMITTED_TRANSACTIONS, min(interval, SIGNATURE_INTERVAL)
    return OverloadLimits(count, interval, UNWRITTEN_BYTES if spec.memory.circuit_size is None else None)
