"""These models report backup searches, orphaned volumes, their adoption, and evidence that the status is outdated."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, RecordedTxID, StatusModel
from ccf_operator.api.node_status import StageProgress

ARCHIVE_NAME = "archive/"
"""The name of a RestoredBackup that comes from an archive. No backup can have this name."""


class RestoredBackup(StatusModel):
    """A backup that was restored to a volume. A field is absent if a previous operator release did not record it."""

    name: str | None = Field(default=None, description="Name of the backup or the VolumeSnapshot, or `archive/`.")
    created_at: Moment | None = Field(default=None, description="Time when the backup was created.")
    tx_id: RecordedTxID | None = Field(
        default=None, alias="txID", description="TxID of the last transaction in the backup."
    )
    warning: str | None = Field(default=None, description="Why this may be the wrong backup.")


class DrillResult(OpenEnum):
    """Whether CCF recovered the backup of a restore drill."""

    RUNNING = "Running"
    RECOVERED = "Recovered"
    FAILED = "Failed"
    OTHER = "Other"


class RestoreDrillStatus(StatusModel):
    """The result of a restore drill."""

    result: DrillResult = Field(
        default=DrillResult.RUNNING, description="Running, Recovered or Failed. Recovered and Failed are final."
    )
    tx_id: RecordedTxID | None = Field(
        default=None, alias="txID", description="TxID up to which CCF recovered the public ledger."
    )
    backup: RestoredBackup | None = Field(default=None, description="The backup that was restored.")
    service_key: str | None = Field(default=None, description="Key fingerprint of the service that wrote the backup.")
    first_service_key: str | None = Field(
        default=None, description="Key fingerprint of the service that started the backup's ledger."
    )
    message: str = Field(default="", description="Human-readable cause of a failure.")
    state: Internal[str | None] = Field(
        default=None, description="The status fields that describe the copy, as JSON that earlier releases ignore."
    )


class SearchResult(OpenEnum):
    """What a backup location holds."""

    PENDING = "Pending"
    EMPTY = "Empty"
    FOUND = "Found"
    OWN = "Own"
    FAILED = "Failed"
    OTHER = "Other"


class BackupSearch(StatusModel):
    """A search of one location for the backups of an earlier network."""

    schedule: str | None = Field(default=None, description="CCFBackupSchedule whose destination is searched.")
    archive: str | None = Field(
        default=None, description="CCFArchive whose destination is searched. Both are absent for `spec.restore.source`."
    )
    pod: str = Field(description="Name of the pod that searches. It changes with the location.")
    result: SearchResult = Field(
        default=SearchResult.PENDING,
        description="Pending, Empty, Found (backups of another network), Own (backups of this network) or Failed. The "
        "operator retries a failed search.",
    )
    message: str = Field(default="", description="Human-readable description of the result.")
    since: Moment = Field(description="Time when the result last changed.")

    @property
    def is_of_source(self) -> bool:
        """Whether the location is `spec.restore.source`."""
        return self.schedule is None and self.archive is None

    @property
    def is_finished(self) -> bool:
        """Whether the content of the location is known."""
        return self.result in (SearchResult.EMPTY, SearchResult.FOUND, SearchResult.OWN)


class OrphanedVolume(StatusModel):
    """A volume that a previous network with the same name left behind."""

    name: str = Field(description="Name of the PVC.")
    uid: str = Field(description="UID of the PVC.")
    service: str | None = Field(
        default=None, description="Key fingerprint of the service whose ledger is on the volume, if known."
    )
    recovery_count: int | None = Field(
        default=None, description="Number of recoveries that CCF recorded for that service."
    )
    later_service: str | None = Field(
        default=None,
        description="Key fingerprint of the service that the PVC's annotation names, if the disk is older and holds an "
        "earlier service. A recovery from this volume loses everything that the later service committed.",
    )
    backup: RestoredBackup | None = Field(
        default=None, description="The backup that the volume holds, if the volume was restored."
    )
    shows: str = Field(default="", description="Human-readable summary of what is known about the volume.")
    reading_since: Moment | None = Field(
        default=None,
        description="Time when the operator requested a scan of the volume. Absent while pods may still write to the "
        "volume, and after the scan.",
    )
    read: StageProgress | None = Field(default=None, description="Progress of the pod that scans the volume.")
    being_read: bool = Field(
        default=False, description="Whether a decision must wait until the volume has been scanned."
    )


class OrphanedVolumes(StatusModel):
    """The volumes of a previous network with the same name. An administrator must adopt or ignore them."""

    token: str | None = Field(
        default=None,
        description="Token that a CCFRecoveryDecision about these volumes must contain. Absent while a volume is "
        "being scanned, or while a pod may still write to one.",
    )
    volumes: list[OrphanedVolume] = Field(description="The orphaned volumes.")
    to_choose_from: list[str] = Field(
        default_factory=list,
        description="If the volumes belong to several services, one volume of each service. An Adopt decision must "
        "then name one of them. Otherwise, this list is empty.",
    )


class WriteRisk(OpenEnum):
    """Why a node's writes may never have left its pod."""

    OWN_VM = "OwnVM"
    WRITES_MISSING = "WritesMissing"
    OTHER = "Other"


class Adopted(StatusModel):
    """A previous network that an administrator adopted. This record is removed when its service is open again."""

    decision: str = Field(description="Name of the CCFRecoveryDecision.")
    at: Moment = Field(description="Time of the adoption.")
    network_uids: Internal[list[str]] = Field(
        default_factory=list, description="UIDs of the CCFNetwork objects that the adopted network had."
    )
    copied_from: Internal[str | None] = Field(
        default=None, description="UID of the CCFNetwork that wrote the ledger, if it may still exist elsewhere."
    )
    node_volumes: dict[str, str] = Field(
        default_factory=dict, description="PVC name for each CCF node ID of the adopted network."
    )
    backups: dict[str, RestoredBackup] | None = Field(
        default=None, description="The backup on each adopted volume that was restored, by PVC name."
    )
    restore_digest: Internal[str | None] = Field(
        default=None, description="Digest of spec.restore at the time of the adoption."
    )
    possible_loss: list[str] = Field(
        default_factory=list,
        description="Services that were opened after the adopted one and whose ledgers are not on any volume. Each "
        "item is one sentence.",
    )
    skipped_services: Internal[list[str] | None] = Field(
        default=None,
        description="Key fingerprints of the later services that the PVC annotations named, although the disks have "
        "the adopted one.",
    )
    disks_kept: Internal[list[str]] = Field(
        default_factory=list,
        description="CCF node IDs of the nodes whose writes are all known to have reached their volumes.",
    )
    write_risks: Internal[dict[str, WriteRisk] | None] = Field(
        default=None, description="Why a node's writes may never have left its pod, by CCF node ID."
    )


class OutdatedEvidence(StatusModel):
    """An observation that is newer than the status."""

    where: str = Field(description="Where the operator found the newer information.")
    what: str = Field(description="What the operator found.")


class Outdated(StatusModel):
    """Evidence from volumes, PVCs or running pods that the status is outdated. The operator then does not act on it."""

    since: Moment = Field(description="Time when the operator detected that the status is outdated.")
    evidence: list[OutdatedEvidence] = Field(
        default_factory=list, description="Observations that are newer than the status."
    )
    next_node: Internal[int] = Field(description="Number of the next node according to the outdated status.")
    next_volume: Internal[int] = Field(description="Number of the next volume according to the outdated status.")
    next_generations: Internal[dict[str, int]] = Field(
        default_factory=dict, description="Next generation of each volume according to the outdated status."
    )
