"""Decides whether the ledger is long. No other module compares its size or its number of entries with a limit."""

from __future__ import annotations

from enum import Enum, auto

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.volumes.disk_space import known_ledger_bytes, last_measurement

LARGE_LEDGER = 64 << 20
"""The size, in bytes, from which a ledger counts as long regardless of its transaction count.

Below it, the primary can buffer one copy for each of two joiners within the default memory request.
"""


class LedgerLength(Enum):
    """What the operator knows about the length of the ledger."""

    SHORT = auto()
    """No client has written to it yet."""
    UNKNOWN = auto()
    """It is not known to be long. A few entries can be large, and each measurement is only a lower bound.

    A joiner measures such a ledger when it starts (see `stage/fresh_snapshot.py`).
    """
    LONG = auto()
    """It has `spec.snapshots.txCount` entries or `LARGE_LEDGER` bytes."""


def ledger_length(status: NetworkStatus, spec: CCFNetworkSpec, reaches: int = 0) -> LedgerLength:
    """Return the length of the service's ledger. `reaches` is a seqno that the caller knows the ledger to have."""
    mark, attempt = status.high_water_mark, status.attempt
    entries = max(reaches, mark.tx_id.seqno if mark is not None else 0)
    # During a recovery, no live node shows the size, so use the measurements of all volumes too.
    measured = (it.ledger_bytes or 0 for it in map(last_measurement, status.volumes) if it is not None)
    if entries >= spec.snapshots.tx_count or max([known_ledger_bytes(status), *measured]) >= LARGE_LEDGER:
        return LedgerLength.LONG
    is_new = status.service.opened_at is None and not status.service.recovery_count and attempt is None
    return LedgerLength.SHORT if is_new else LedgerLength.UNKNOWN
