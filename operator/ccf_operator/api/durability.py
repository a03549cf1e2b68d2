"""These models define when the ledger reaches the disk, and report what is in effect for each node."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import OpenEnum, StatusModel


class Durability(StrEnum):
    """When a node's ledger is synced to its disk."""

    SYNCHRONOUS = "Synchronous"
    PERIODIC = "Periodic"
    NONE = "None"


class SyncState(OpenEnum):
    """Whether a node's durability is in effect."""

    PENDING = "Pending"
    WORKING = "Working"
    FAILED = "Failed"
    OTHER = "Other"


class NodeDurability(StatusModel):
    """The durability of the generation that a node writes."""

    mode: Durability = Field(description="Value of `spec.storage.durability` when the node was planned.")
    state: SyncState = Field(
        default=SyncState.PENDING,
        description="Pending: nothing has been reported. Working: synchronous writes were verified, or the periodic "
        "sync succeeds. Failed: the mode is not in effect.",
    )
    message: str | None = Field(default=None, description="Why the state is Failed.")
    latency_ms: int | None = Field(
        default=None, description="Duration of one synchronous write in milliseconds, measured before CCF started."
    )
