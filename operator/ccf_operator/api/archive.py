"""These models define CCFArchive, which connects a network to a continuous copy of its ledger in object storage."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.api.base import ApiModel, Moment, RecordedTxID
from ccf_operator.api.decision import NetworkName
from ccf_operator.api.health import StatusWithHealth
from ccf_operator.api.references import SiteName
from ccf_operator.api.status import Condition
from ccf_operator.model.durations import Duration


class CCFArchiveSpec(ApiModel):
    """The network that writes or follows the archive, and the location of the archive."""

    network: NetworkName = Field(
        description="Name of the CCFNetwork, in the same namespace. It cannot be changed. If several CCFArchives name "
        "one network, the oldest applies."
    )
    site: SiteName | None = Field(
        default=None,
        description="Name of this site, such as `east`. It enables a standby and a switchover, and requires "
        "object storage with conditional writes. Each site needs its own name. It cannot be changed once it is set.",
    )
    destination: BackupLocation = Field(
        description="Where the archive is stored. Set exactly one of s3, azure and gcs. All sites must use the same "
        "bucket and prefix. Backups to the same location share their files with the archive."
    )
    interval: Duration = Field(
        default=Duration("2s"),
        description="How often new transactions are uploaded, from 500ms to 1m. A longer interval needs fewer "
        "requests, but a failover can lose more transactions.",
    )


class ArchiveCondition(StrEnum):
    """The condition types of a CCFArchive."""

    READY = "Ready"


class ArchiveReason(StrEnum):
    """The reasons of a CCFArchive's conditions. A pod's `Result` and `Failure` are reasons too."""

    ARCHIVING = "Archiving"
    FOLLOWING = "Following"
    WAITING = "Waiting"
    STARTING = "Starting"
    LAGGING = "Lagging"
    NO_HEARTBEAT = "NoHeartbeat"
    NO_NETWORK = "NoNetwork"
    NO_ACTIVE_SITE = "NoActiveSite"
    DUPLICATE = "Duplicate"
    DUPLICATE_SITE = "DuplicateSite"
    AWAITING_TAKEOVER = "AwaitingTakeover"
    VOLUMES_NOT_SHARED = "VolumesNotShared"
    NOT_OWNED = "NotOwned"
    SUPERSEDED = "Superseded"


class CCFArchiveStatus(StatusWithHealth):
    """The observed state of the archive."""

    conditions: list[Condition] = Field(
        default_factory=list,
        description="Conditions of the archive. Ready: this site is writing or following the archive, and keeps up. "
        "Reconciling (starting or catching up) and Stalled (failed) are present only while they are True.",
    )
    tx_id: RecordedTxID | None = Field(
        default=None,
        alias="txID",
        description="TxID of the last archived transaction. On a standby, the last one that all volumes have.",
    )
    archived_at: Moment | None = Field(
        default=None,
        description="Time when the archive last grew. If it is old, the network is idle or does not archive here.",
    )
    service_key: str | None = Field(default=None, description="Key fingerprint of the service that wrote `txID`.")
    lag_seconds: int | None = Field(
        default=None,
        description="For how long a committed transaction has been waiting to be archived. On a standby, for how long "
        "an archived transaction has been waiting to be applied. It also grows while no pod reports.",
    )
    behind_since: Moment | None = Field(default=None, description="Time from which `lagSeconds` counts.")
    active_site: str | None = Field(default=None, description="Name of the site that may write to the archive.")
