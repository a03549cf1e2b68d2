"""These models record each volume in the status of a CCFNetwork."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, RecordedTxID, StatusModel


class ReservedGeneration(StatusModel):
    """A generation on a volume that belongs to a node which is not recorded in the status."""

    generation: int = Field(description="Number of the generation.")
    node: str | None = Field(
        default=None,
        description="Name of the node that claimed the generation, according to the generation's manifest.",
    )
    recoveries: int | None = Field(
        default=None,
        description="Upper bound on the recovery count of the service whose ledger the generation may hold. Absent if "
        "unknown.",
    )


class ScrubFailure(OpenEnum):
    """Why a scrubber could not read a volume."""

    DISK_ERROR = "DiskError"
    """The disk or its file system reported an error."""
    OTHER = "Other"
    """The scrubber failed for any other reason."""


class LedgerCheck(StatusModel):
    """The result of the last scrub of a volume. A scrub reads and verifies the committed ledger files."""

    at: Moment = Field(description="Time when the scrub finished.")
    generation: Internal[int] = Field(description="Generation whose node was writing the ledger during the scrub.")
    without_node: bool | None = Field(
        default=None,
        description="True if no node was running on the volume. The scrub then used the last generation in the "
        "volume's lineage.",
    )
    whole_at: Moment | None = Field(
        default=None,
        description="Time of the last full scrub, which read the ledger from its first entry instead of continuing "
        "from an earlier scrub.",
    )
    committed: Internal[RecordedTxID | None] = Field(
        default=None, description="Committed TxID at the time of the scrub."
    )
    up_to: RecordedTxID | None = Field(default=None, description="TxID up to which the ledger was verified as intact.")
    earlier_up_to: RecordedTxID | None = Field(
        default=None,
        description="TxID up to which an earlier scrub verified the ledger. Set only if it is later than `upTo`.",
    )
    damage: str | None = Field(
        default=None, description="Description of corrupted or missing data. Absent if the scrub found none."
    )
    problem: str | None = Field(
        default=None, description="Why the scrub could not read the volume. Absent if it could."
    )
    failure: ScrubFailure | None = Field(
        default=None,
        description="Category of `problem`. DiskError means that the disk or its file system reported an error.",
    )
    interruptions: int | None = Field(
        default=None, description="Number of consecutive scrubs that were interrupted. They change no earlier result."
    )
    snapshots: int = Field(default=0, description="Number of snapshots that the scrub found.")
    newest_snapshot: int | None = Field(
        default=None, description="Sequence number of the newest snapshot that was verified against the ledger."
    )
    snapshot_bytes: int | None = Field(
        default=None, description="Size in bytes of the newest snapshot, whether or not it was verified."
    )
    proven_snapshots: list[int] = Field(
        default_factory=list,
        description="Sequence numbers of the newest snapshots that were verified against the ledger, at most eight.",
    )
    unproven_snapshots: list[int] = Field(
        default_factory=list,
        description="Sequence numbers of the newest snapshots that could not be verified against the committed "
        "ledger, at most eight. They are corrupted, from a diverged ledger, or too recent.",
    )
    generations_with_snapshots: list[int] = Field(
        default_factory=list,
        description="Earlier generations outside the current ledger that still contain snapshots. At most the oldest "
        "64 are listed.",
    )
    clock_skew_seconds: int | None = Field(
        default=None,
        description="Clock skew of the Kubernetes node in seconds, positive if its clock was ahead. Absent if the "
        "skew was less than five minutes.",
    )
    ledger_bytes: int | None = Field(default=None, description="Total size of the committed ledger files, in bytes.")
    free_bytes: int | None = Field(default=None, description="Free space on the volume, in bytes.")
    size_bytes: int | None = Field(default=None, description="Size of the volume, in bytes.")
    capacity: Internal[str | None] = Field(
        default=None, description="Capacity of the PVC at the time of the scrub, as a Kubernetes quantity."
    )


class StagedDiskSpace(StatusModel):
    """The disk space on a volume, as the init container measured it just before the last node started."""

    at: Moment = Field(description="Time when the operator saw the measurement.")
    generation: Internal[int] = Field(
        description="Generation of the node whose init container measured the disk space."
    )
    ledger_bytes: int = Field(description="Size in bytes of the ledger that the node started with.")
    free_bytes: int | None = Field(
        default=None, description="Free space on the volume, in bytes. Absent if the file system does not report it."
    )
    capacity: Internal[str | None] = Field(
        default=None, description="Capacity of the PVC at the time of the measurement, as a Kubernetes quantity."
    )


class StorageStatus(StatusModel):
    """What the bound PVCs have. The API server checks changes of `spec.storage` against these values."""

    minimum_size: str = Field(
        description="Smallest size to which you can lower `spec.storage.size`. It is the size of the smallest volume "
        "that a node uses."
    )
    access_mode: str | None = Field(default=None, description="Access mode of the PVCs. Absent if they differ.")


class UnusedClaims(StatusModel):
    """PVCs that the network no longer needs."""

    names: list[str] = Field(description="Names of the PVCs.")
    command: str = Field(description="Command that deletes these PVCs. The operator never deletes them.")


class VolumeRecord(StatusModel):
    """The record of one PVC. Each node that uses it writes to a new directory, which is called a generation."""

    name: str = Field(description="Name of the PVC.")
    uid: Internal[str | None] = Field(
        default=None, description="UID of the PVC. Set after the operator has seen the PVC."
    )
    lineage: list[int] = Field(
        default_factory=list,
        description="Generations that together hold the ledger of the last open service on this volume. A generation "
        "is a directory that only one node ever writes.",
    )
    service: str | None = Field(
        default=None, description="Key fingerprint of the open service that the lineage last belonged to."
    )
    continued_by: Internal[str | None] = Field(
        default=None, description="Key fingerprint of the latest service that follows `service` without any data loss."
    )
    archive_lineage: Internal[list[int] | None] = Field(
        default=None, description="Generations into which the archive was copied, if the volume began as such a copy."
    )
    kept_generations: list[int] | None = Field(
        default=None,
        description="Earlier generations that may hold the only copy of transactions which a recovery dropped. They "
        "are never removed, and the volume is never surplus.",
    )
    next_generation: int = Field(default=0, description="Generation that the next node on this volume will write.")
    # The status and the plans and reports of `stage` keep the names `doubtful`, `doubts` and `openedLater`.
    possibly_opened: Internal[list[int]] = Field(
        default_factory=list,
        alias="doubtful",
        description="Generations that failed attempts wrote, and whose service the members may have opened without "
        "being asked.",
    )
    removed: list[int] = Field(
        default_factory=list,
        description="Generations whose files were deleted according to `spec.storage.retention`. At most the newest "
        "64 are listed.",
    )
    claimed: Internal[list[ReservedGeneration]] = Field(
        default_factory=list,
        description="Generations that `stage` found to belong to nodes which are not recorded in this status.",
    )
    storage_class: str | None = Field(
        default=None,
        description="StorageClass in the spec when the volume was created or discovered. Empty if the spec named none.",
    )
    set_aside: str | None = Field(
        default=None,
        description="Why the operator does not assign this volume to new joining nodes. Absent if the volume can be "
        "reused.",
    )
    newer_layout: int | None = Field(
        default=None,
        description="The layout version that a node found on the volume, if the operator did not support it. The "
        "operator does not change or reuse such a volume.",
    )
    unstarted: Internal[int] = Field(
        default=0, description="Number of consecutive nodes that never started on this volume."
    )
    storage: Internal[str | None] = Field(
        default=None, description="Digest of the storage settings from which the PVC is created."
    )
    machine: str | None = Field(default=None, description="Kubernetes node on which the volume was last used.")
    zone: str | None = Field(default=None, description="Zone of that Kubernetes node.")
    left_at: Internal[Moment | None] = Field(default=None, description="Time when the last joined node terminated.")
    move_failed_at: Internal[Moment | None] = Field(
        default=None, description="Time when a joining node last failed to use the volume on another Kubernetes node."
    )
    check: LedgerCheck | None = Field(
        default=None, description="Result of the last scrub, which reads and verifies the committed ledger files."
    )
    deferred_generation: Internal[int | None] = Field(
        default=None, description="Generation of the last candidate that left older ledger files to a later scrub."
    )
    room: StagedDiskSpace | None = Field(
        default=None, description="Disk space on the volume just before its last node started."
    )
    note: str | None = Field(default=None, description="Additional information about the volume for administrators.")
    persistent_volume: str | None = Field(
        default=None, description="Name of the PersistentVolume that the PVC is or was bound to."
    )
    persistent_volume_uid: Internal[str | None] = Field(default=None, description="UID of that PersistentVolume.")
    retained_since: Internal[Moment | None] = Field(
        default=None,
        description="For a PVC that is being deleted, the time since which its PersistentVolume is known to be "
        "retained.",
    )
