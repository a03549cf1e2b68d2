"""What the status of a CCFNetwork records of each volume."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, RecordedTxID, StatusModel


class ClaimedGeneration(StatusModel):
    """A generation that a node has claimed which this status knows nothing of."""

    generation: int = Field(description="Its number.")
    node: str | None = Field(default=None, description="The node that has claimed it, as its manifest says.")
    recoveries: int | None = Field(
        default=None,
        description="How many recoveries the service has come through at most whose ledger it may hold; absent: it is "
        "not known.",
    )


class ScrubFailure(OpenEnum):
    """Why a scrubber could not read a volume."""

    DISK_ERROR = "DiskError"
    """The disk or its file system has failed."""
    OTHER = "Other"
    """Anything else."""


class LedgerCheck(StatusModel):
    """What the last scrubbing of a volume has found: all of its committed files are read and verified."""

    at: Moment = Field(description="When it ended.")
    generation: Internal[int] = Field(description="The generation whose node wrote the ledger meanwhile.")
    without_node: bool | None = Field(
        default=None, description="True: no node ran on the volume, and `generation` is the last of its lineage."
    )
    whole_at: Moment | None = Field(
        default=None,
        description="When the ledger was last read from its first entry on, and not from where it had been.",
    )
    committed: Internal[RecordedTxID | None] = Field(default=None, description="TxID that was committed by then.")
    up_to: RecordedTxID | None = Field(default=None, description="TxID up to which the ledger was found whole.")
    earlier_up_to: RecordedTxID | None = Field(
        default=None, description="TxID up to which it was found whole before, where that was farther."
    )
    damage: str | None = Field(default=None, description="What is damaged or missing; absent: nothing.")
    problem: str | None = Field(default=None, description="Why it could not be read, where it could not.")
    failure: ScrubFailure | None = Field(default=None, description="Of which kind that problem is.")
    snapshots: int = Field(default=0, description="How many snapshots there are.")
    newest_snapshot: int | None = Field(
        default=None, description="Seqno of the newest snapshot that the ledger proves."
    )
    snapshot_bytes: int | None = Field(default=None, description="Size of the newest snapshot, proven or not.")
    proven_snapshots: list[int] = Field(
        default_factory=list, description="Seqnos of the snapshots that the ledger proves, the newest eight at most."
    )
    unproven_snapshots: list[int] = Field(
        default_factory=list,
        description="The same of those that its committed files do not prove: damaged, of another branch, or too new.",
    )
    generations_with_snapshots: list[int] = Field(
        default_factory=list,
        description="Earlier generations, not of this ledger, in which snapshots are left; the oldest 64.",
    )
    clock_skew_seconds: int | None = Field(
        default=None, description="How far the clock of its machine was ahead, or behind; absent below five minutes."
    )
    ledger_bytes: int | None = Field(default=None, description="Size of the ledger's committed files.")
    free_bytes: int | None = Field(default=None, description="Room that was left on the volume.")
    size_bytes: int | None = Field(default=None, description="Size of the volume.")
    capacity: Internal[str | None] = Field(
        default=None, description="Size that its claim had then, in Kubernetes' words."
    )


class StagedRoom(StatusModel):
    """The room on a volume when its last node was about to start, as the node's init container has found it."""

    at: Moment = Field(description="When that was seen.")
    generation: Internal[int] = Field(description="The generation of that node.")
    ledger_bytes: int = Field(description="Size of the ledger that the node began with.")
    free_bytes: int | None = Field(
        default=None, description="Room that was left; absent where the volume does not tell."
    )
    capacity: Internal[str | None] = Field(
        default=None, description="Size that its claim had then, in Kubernetes' words."
    )


class UnusedClaims(StatusModel):
    """Claims without a ledger that nobody uses any more."""

    names: list[str] = Field(description="Names of the PersistentVolumeClaims.")
    command: str = Field(description="The command that removes them; the operator never does.")


class VolumeRecord(StatusModel):
    """One volume: a claim whose generations hold ledgers."""

    name: str = Field(description="Name of the PersistentVolumeClaim.")
    uid: Internal[str | None] = Field(default=None, description="UID of the claim, once seen.")
    lineage: list[int] = Field(
        default_factory=list,
        description="The generations that together hold the ledger of the last open service on this volume.",
    )
    service: str | None = Field(
        default=None, description="Public key of the open service the lineage last belonged to."
    )
    next_generation: int = Field(default=0, description="The generation the next node on this volume writes.")
    # Statuses, and plans and reports of `stage`, keep the names `doubtful`, `doubts` and `openedLater`: an earlier
    # operator or `stage`, which a rollback brings back, would pass over others, and forget a service that may have been
    # opened.
    possibly_opened: Internal[list[int]] = Field(
        default_factory=list,
        alias="doubtful",
        description="Generations of failed attempts whose service members may have opened without having been asked.",
    )
    removed: list[int] = Field(
        default_factory=list,
        description="Generations whose files were removed, by `spec.storage.retention`; the newest 64.",
    )
    claimed: Internal[list[ClaimedGeneration]] = Field(
        default_factory=list,
        description="Generations that `stage` has found to be claimed by nodes that this status knows nothing of.",
    )
    storage_class: str | None = Field(
        default=None, description="The storage class that the spec named when it was made, or found; empty: none."
    )
    set_aside: str | None = Field(default=None, description="Why no new joiner is given it, where none is.")
    newer_layout: int | None = Field(
        default=None,
        description="The layout version that a node found on the volume, if the operator did not support it. The "
        "operator does not change or reuse such a volume.",
    )
    unstarted: Internal[int] = Field(default=0, description="How many nodes in a row never started on it.")
    storage: Internal[str | None] = Field(
        default=None, description="Digest of the spec's storage that its claim is made of."
    )
    machine: str | None = Field(default=None, description="The Kubernetes Node on which it was last used.")
    check: LedgerCheck | None = Field(default=None, description="What its last scrubbing has found.")
    room: StagedRoom | None = Field(default=None, description="The room that its last node found on it.")
    note: str | None = Field(default=None, description="What a person should know about it.")
    persistent_volume: str | None = Field(
        default=None, description="Name of the PersistentVolume that the claim is or was bound to."
    )
    persistent_volume_uid: Internal[str | None] = Field(default=None, description="UID of that PersistentVolume.")
    retained_since: Internal[Moment | None] = Field(
        default=None, description="Since when it is seen, of a claim that is being deleted, that its volume will stay."
    )
