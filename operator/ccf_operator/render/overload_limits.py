"""Chooses the backlog at which a node refuses requests and entries, and the largest message that it accepts.

CCF answers a client before it writes the entry. With synchronous writes, its default limits admit a backlog that a
cloud's disk needs a minute for. Every commit waits that long, and so does an election (CCF facts §14.6).

CCF's limits in bytes are too low instead. A backup at either of them drops entries, and the primary then queues the
whole rest of the ledger again. That stalls commits, and can exhaust the primary's memory (CCF facts §14.5).

These values are not defaults of the spec, because a changed default would replace the nodes of every network.
"""

import math
from dataclasses import dataclass

from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.model.quantities import to_bytes
from ccf_operator.render.node_spec import NodeOrder

UNCOMMITTED_TRANSACTIONS = 400
"""Two seconds of work for a disk that syncs 200 times a second."""

SIGNATURES_WITHIN_LIMIT = 4
"""A transaction stays uncommitted until the next signature, so several signatures must fit within any limit. Otherwise,
a node admits only its limit for each `ledgerSignatures.delay`."""

MEMORY_PER_UNWRITTEN_BYTE = 8
"""A backup can hold an unwritten entry twice, so its backlog takes up to a quarter of its memory."""

ASSUMED_MEMORY = 1 << 30
"""The bytes of memory that a node without a limit can count on. It is what the manual recommends at least."""

LEAST_UNWRITTEN_MB, MOST_UNWRITTEN_MB = 16, 256
"""The first is CCF's default. More than the second would let large values delay commits for too long."""

LARGEST_MESSAGE = "4GB"
"""The most that the length of a message can express.

No setting limits what a primary sends. It batches entries by count, so a catch-up across large values can need any
size. A node allocates only what arrives.
"""


@dataclass(frozen=True)
class OverloadLimits:
    """The settings of a node. None leaves the value to CCF."""

    uncommitted_transactions: int | None
    signature_interval: int
    unwritten_bytes: str | None
    largest_message: str | None


def overload_limits(order: NodeOrder) -> OverloadLimits:
    """Return the limits of a new node. Those in the spec win, and CCF reads the two sizes from `memory` then."""
    spec = order.spec
    count, interval = spec.consensus.max_uncommitted_tx_count, spec.ledger_signatures.tx_count
    if count is None and order.is_synchronous and supports(order.version, Capability.BACKPRESSURE_OF_SLOW_DISKS):
        count = UNCOMMITTED_TRANSACTIONS
    if count:
        interval = min(interval, math.ceil(count / SIGNATURES_WITHIN_LIMIT))
    largest_message = LARGEST_MESSAGE if spec.memory.max_msg_size is None else None
    return OverloadLimits(count, interval, _unwritten_bytes(spec), largest_message)


def _unwritten_bytes(spec: EffectiveSpec) -> str | None:
    # A sole node commits before it writes, so only this limit bounds the commits that its crash loses.
    if spec.memory.circuit_size is not None or spec.nodes == 1:
        return None
    memory = to_bytes(str(spec.pods.resources.get("limits", {}).get("memory", 0))) or ASSUMED_MEMORY
    megabytes = memory // MEMORY_PER_UNWRITTEN_BYTE // 2**20
    return f"{min(max(megabytes, LEAST_UNWRITTEN_MB), MOST_UNWRITTEN_MB)}MB"
