"""A CCFBackup: one copy of a network's ledger in a place that outlives the cluster.

The object is the order and the record of it. Deleting it leaves the copy where it is, as deleting a network leaves its
volumes.
"""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.backup_location import Destination
from ccf_operator.api.base import ApiModel, Moment, RecordedTxID, StatusModel
from ccf_operator.api.decision import NetworkName
from ccf_operator.api.references import ObjectName
from ccf_operator.api.status import Condition
from ccf_operator.model.durations import Duration


class Verification(StrEnum):
    """Whether a backup is read back."""

    FULL = "Full"
    INCREMENTAL = "Incremental"
    NONE = "None"


class Retention(ApiModel):
    """How many of the copies of a schedule stay. The others go once a newer one is verified, with the files that only
    they need."""

    keep_last: int = Field(ge=1, le=10_000, description="How many of the newest stay.")
    keep_daily: int = Field(
        default=0, ge=0, le=10_000, description="Of how many of the last days the newest stays, too; days are of UTC."
    )


class ScheduleRef(Retention):
    """The schedule that a backup is of."""

    name: ObjectName = Field(description="Name of the CCFBackupSchedule.")


class CopyOptions(ApiModel):
    """What is to be copied, and where to."""

    network: NetworkName = Field(description="Name of the CCFNetwork, in this namespace.")
    destination: Destination = Field(description="Where the copy goes.")
    verify: Verification = Field(
        default=Verification.FULL,
        description="Full: all of the copy is read back, its signatures verified. Incremental: so is what is new "
        "since the last backup to this place, and all of it once a day; of a VolumeSnapshot always all. None: it is "
        "not read.",
    )
    verify_interval: Duration = Field(
        default=Duration("168h"),
        description="After how long all of it is read back again, for as long as the object exists. Never with 0s, or "
        "with verify: None.",
    )
    bytes_per_second: int = Field(
        default=50_000_000,
        ge=65536,
        description="How fast the pod reads the volume, sends and reads back, at most and all together, so that the "
        "node beside it is not slowed.",
    )
    progress_deadline: Duration = Field(
        default=Duration("10m"),
        description="How long its pod may come no further, whether the volume hangs or the store, until another goes "
        "on where it was. A store that does not answer is given up a little before. Of a VolumeSnapshot: how long the "
        "driver may need to take it.",
    )


class CCFBackupSpec(CopyOptions):
    """What is to be copied, and where to."""

    schedule: ScheduleRef | None = Field(
        default=None, description="Set by the schedule that has made the object: which of its copies stay."
    )


class BackupCondition(StrEnum):
    """The conditions of a backup."""

    COMPLETE = "Complete"
    VERIFIED = "Verified"


class BackupReason(StrEnum):
    """Reasons of these conditions, beside the ways in which a store fails (`contract.backup_report.Failure`)."""

    NO_NETWORK = "NoNetwork"
    NO_NODE = "NoNode"
    VOLUMES_NOT_SHARED = "VolumesNotShared"
    WAITING = "Waiting"
    STARTING = "Starting"
    COPYING = "Copying"
    TRYING_AGAIN = "TryingAgain"
    FAILED = "Failed"
    COPIED = "Copied"
    NOT_READ = "NotRead"
    WHOLE = "Whole"
    DAMAGED = "Damaged"


class VerificationStatus(StatusModel):
    """The reading of a backup by pods of its own, after it was made."""

    attempts: int = Field(default=0, description="How many pods were to read it.")
    pod: str | None = Field(default=None, description="The one that reads it now.")
    request: str | None = Field(
        default=None, description="The value that the annotation ccf.dev/verify-request had when the last one began."
    )
    ended_at: Moment | None = Field(default=None, description="When the last one ended.")
    problem: str | None = Field(
        default=None, description="Why it could not read the backup. Verified then says what was known before."
    )
    failures: int = Field(default=0, description="How many in a row could not.")


class SnapshotSource(StatusModel):
    """What the VolumeSnapshot of a backup is taken of."""

    network_uid: str = Field(description="UID of the CCFNetwork.")
    volume: str = Field(description="The claim.")
    generation: int = Field(description="The generation that its node wrote.")
    requested_at: Moment = Field(description="When it was asked for.")


class CCFBackupStatus(StatusModel):
    """What has become of the backup."""

    conditions: list[Condition] = Field(
        default_factory=list, description="Complete: the copy is there. Verified: it was read back, and is whole."
    )
    tx_id: RecordedTxID | None = Field(default=None, alias="txID", description="The last transaction in it.")
    recovery_count: int | None = Field(default=None, description="CCF's count of recoveries of the service by then.")
    service_key: str | None = Field(default=None, description="SHA-256 of the service's public key (DER), hex.")
    first_service_key: str | None = Field(default=None, description="The same of the service that began the ledger.")
    manifest_digest: str | None = Field(default=None, description="SHA-256 of its manifest in the store, hex.")
    bytes: int | None = Field(default=None, description="Size of all that the backup needs.")
    sent_bytes: int | None = Field(default=None, description="What had to be sent for it.")
    node: str | None = Field(default=None, description="The node beside which the ledger was read.")
    removed: list[str] = Field(
        default_factory=list, description="Backups of the same schedule whose copies have gone since, by its retention."
    )
    attempts: int = Field(default=0, description="How many pods were to copy it.")
    failures: int = Field(default=0, description="How many of them have failed; after 6 the backup has.")
    failed_at: Moment | None = Field(default=None, description="When the last of these did.")
    completed_at: Moment | None = Field(default=None, description="When the copy was there.")
    verified_at: Moment | None = Field(default=None, description="When it was last read back, whole or damaged.")
    verification: VerificationStatus = Field(
        default_factory=VerificationStatus, description="How it is read back after it was made."
    )
    snapshot_source: SnapshotSource | None = Field(
        default=None, description="Of a backup that is a VolumeSnapshot: what that is taken of."
    )

    def condition(self, kind: BackupCondition) -> Condition | None:
        """The condition of a type, if it is set."""
        return next((one for one in self.conditions if one.type == kind), None)
