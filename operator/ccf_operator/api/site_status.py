"""These models report a network's role among the sites that share its archive.

They hold only what changes rarely. The archived TxID and the lag are in the status of the CCFArchive.
"""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, RecordedTxID, StatusModel
from ccf_operator.model.stored_formats import ARCHIVE_MEMORY

UNNAMED_SITE = "unnamed"
"""The name by which the status and a Failover decision refer to a network without a site."""


class SiteRole(StrEnum):
    """What a network does with its archive."""

    ACTIVE = "Active"
    STANDBY = "Standby"
    PROMOTING = "Promoting"
    SUPERSEDED = "Superseded"


class Absence(StrEnum):
    """Why the active site may not be using a location, so that it would not notice a failover there."""

    MOVED = "Moved"
    STOPPED = "Stopped"
    SILENT = "Silent"
    """The location may be a copy. Release 0.4.0 also stored this value after a long silence."""
    COPIED = "Copied"


class OpenLocation(StatusModel):
    """A location at which a standby could take over."""

    location: str = Field(description="Digest of the location.")
    epoch: int | None = Field(default=None, description="Epoch in which the site left it. Absent for a new location.")
    tx_id: RecordedTxID | None = Field(default=None, alias="txID", description="TxID that a new location must reach.")


class Original(StatusModel):
    """A network whose service was restored here without a claim, so that it still owns the archive."""

    uid: str = Field(description="UID of that CCFNetwork.")
    replaced_at: Moment = Field(description="Time when an administrator approved the restore.")
    epoch: int | None = Field(default=None, description="Epoch in which this site first found it as the owner.")


class ForeignArchive(StatusModel):
    """An archive that another network owns."""

    location: str = Field(description="Digest of its location.")
    owner: str | None = Field(default=None, description="UID of the CCFNetwork that owns it.")
    service: str = Field(description="Key fingerprint of its latest service.")
    tx_id: RecordedTxID = Field(alias="txID", description="Its last transaction.")
    archived_at: Moment | None = Field(default=None, description="Time of that upload.")


class ArchiveMemory(StatusModel):
    """The JSON value of the PVC annotation `ccf.dev/archive`."""

    version: int = Field(default=ARCHIVE_MEMORY.version, description="Version of this format.")
    revision: int = Field(default=0, description="Number that grows with each change.")
    location: str | None = Field(default=None, description="Digest of the archive's location.")
    owners: list[str] = Field(default_factory=list, description="UIDs of the archive's owners, which identify it.")
    epoch: int = Field(default=0, description="Latest known epoch of the archive.")
    recovery_count: int = Field(default=0, description="Recovery count of the archive's latest known service.")
    owned_service: str | None = Field(default=None, description="Its latest service when this site last owned it.")
    active_site: str | None = Field(default=None, description="Site that has taken over. Absent on the active site.")
    others: list[OpenLocation] = Field(default_factory=list, description="Other locations that are not closed yet.")
    is_unnamed: bool | None = Field(default=None, description="Whether the network has no site, and needs no claim.")
    handed_over: int | None = Field(default=None, description="Recovery count of the last service that it handed over.")
    failed_over: str | None = Field(default=None, description="Service that it last took over without a handover.")
    stopped_copy: str | None = Field(default=None, description="UID of this network, if it gave way as a mere copy.")
    original: Original | None = Field(default=None, description="The network that this one replaced without a claim.")

    @property
    def locations(self) -> set[str]:
        """The digests of all locations that are not closed."""
        return {*filter(None, [self.location]), *(other.location for other in self.others)}


class Promotion(StatusModel):
    """A takeover of the archive from another site."""

    decision: str | None = Field(default=None, description="Name of the Failover decision. Absent in a switchover.")
    from_site: str | None = Field(default=None, description="Site that owned the archive.")
    fenced_epoch: Internal[int | None] = Field(default=None, description="Epoch in which that site was fenced.")
    fenced_at: Internal[Moment | None] = Field(default=None, description="Creation time of the decision.")
    aborted_by: str | None = Field(default=None, description="Name of an Abort decision that is being checked.")
    service: Internal[str | None] = Field(default=None, description="Service that a standby has claimed.")
    claimed_at: Moment | None = Field(default=None, description="Time when a standby's claim succeeded.")
    problem: Internal[str | None] = Field(default=None, description="Why the last try of that claim failed.")
    failure: Internal[str | None] = Field(default=None, description="Storage failure behind `problem`, if any.")
    lossless: bool = Field(
        default=False, description="Whether the previous site handed its ledger over, and found nothing missing."
    )
    is_unprotected: Internal[bool | None] = Field(default=None, description="Whether the claim can be overwritten.")


class SiteStatus(StatusModel):
    """The role of this network among the sites that share its archive."""

    role: SiteRole = Field(
        description="Active: this site runs the service. Standby: it follows the archive. Promoting: it is taking "
        "over. Superseded: another site has taken over."
    )
    site: str | None = Field(default=None, description="Name of this site.")
    active_site: str | None = Field(default=None, description="Name of the site that owns the archive, or `unnamed`.")
    location: Internal[str | None] = Field(default=None, description="Digest of the location that the role is for.")
    epoch: Internal[int | None] = Field(default=None, description="Latest known epoch of the archive.")
    active_site_recovering: bool | None = Field(
        default=None, description="Whether that site has begun a recovery and archived nothing since."
    )
    absence: Internal[Absence | None] = Field(default=None, description="Why that site may have left this location.")
    superseded_at: Internal[Moment | None] = Field(default=None, description="Time when this site gave way.")
    handed_over: Internal[bool | None] = Field(default=None, description="Whether a switchover superseded this site.")
    token: str | None = Field(default=None, description="Token for a Failover decision, if one is possible.")
    abort_token: str | None = Field(default=None, description="Token for an Abort decision that cancels a failover.")
    possible_loss: list[str] | None = Field(default=None, description="What a failover may lose.")
    tx_id: RecordedTxID | None = Field(
        default=None, alias="txID", description="Last transaction that the latest failover or switchover kept."
    )
    promotion: Promotion | None = Field(default=None, description="The takeover that is in progress.")
    memory: Internal[ArchiveMemory | None] = Field(default=None, description="What the site's PVCs must remember.")
    settings: Internal[dict[str, str] | None] = Field(
        default=None, description="The CCFArchive's spec for each open location, as JSON. It is needed to close them."
    )
    closing_since: Internal[Moment | None] = Field(default=None, description="Since when a location is being closed.")
    is_forgetting: Internal[bool | None] = Field(
        default=None, description="Whether the site has stopped archiving, and removes the memory from its PVCs."
    )
    foreign: Internal[ForeignArchive | None] = Field(
        default=None, description="The archive as last read, while this network neither owns nor follows it."
    )
    unreachable_since: Internal[Moment | None] = Field(default=None, description="Since when the bucket is unusable.")
    last_silence: Internal[Moment | None] = Field(default=None, description="Start of the owner's latest silence.")
    ended_silence: Internal[Moment | None] = Field(
        default=None, description="Start of the latest silence after which the owner has served again."
    )

    @property
    def unclaimed(self) -> ForeignArchive | None:
        """The archive, if this network runs without owning it."""
        return self.foreign if self.role is SiteRole.ACTIVE else None

    @property
    def name(self) -> str:
        """The name under which this network would own the archive."""
        return self.site or UNNAMED_SITE
