"""What the status of a CCFNetwork says of its CCF service: identity, consensus configuration, quorum."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, RecordedTxID, StatusModel


class Verdict(StrEnum):
    """What the observations prove about quorum."""

    UNKNOWN = "Unknown"
    HEALTHY = "Healthy"
    DEGRADED = "Degraded"
    SUSPECTED = "Suspected"
    LOST = "Lost"


class Participation(OpenEnum):
    """How a node of the configuration takes part in the service."""

    PRIMARY = "Primary"
    BACKUP = "Backup"
    """It follows a primary."""
    NO_PRIMARY = "NoPrimary"
    """It answers, and knows of no primary."""
    NOT_JOINED = "NotJoined"
    """It answers, and takes no part yet."""
    SILENT = "Silent"
    """It does not answer."""
    NOT_REPORTED = "NotReported"
    """It does not answer, and its kubelet does not say whether it still runs."""
    ENDED = "Ended"
    NO_RECORD = "NoRecord"
    """The operator does not know it."""
    OTHER = "Other"
    """A word that this version does not know."""


class LedgerVersions(StatusModel):
    """The versions of CCF that are known to have written a ledger, such as 7.0.22."""

    oldest: str = Field(description="The oldest.")
    newest: str = Field(description="The newest: no node of an older major version recovers the ledger.")
    running: str = Field(description="The oldest of the trusted nodes that answered last.")
    running_since: Internal[int] = Field(default=0, description="Seqno after which no older one has written.")


class ServiceStatus(StatusModel):
    """The CCF service as the operator knows it to be open (or, before the first opening, as it was created)."""

    status: str | None = Field(default=None, description="Service status in CCF's words.")
    certificate: str | None = Field(default=None, description="PEM of the current service certificate.")
    public_key: str | None = Field(default=None, description="SHA-256 of the service's public key (DER), hex.")
    first_public_key: str | None = Field(
        default=None,
        description="The same of the service that began the ledger: it stays through all recoveries and restores. "
        "Absent before the first of them, and where it is not known.",
    )
    previous_certificate: str | None = Field(
        default=None, description="PEM of the service certificate before the last recovery."
    )
    overlap_ended: Internal[bool] = Field(
        default=False, description="Whether clients are not told any more to trust the previous certificate, too."
    )
    recovery_count: int = Field(default=0, description="CCF's own count of recoveries.")
    create_tx_id: RecordedTxID | None = Field(
        default=None, alias="createTxID", description="TxID the service was created at."
    )
    opened_at: Moment | None = Field(default=None, description="When it was first seen open.")
    versions: LedgerVersions | None = Field(
        default=None,
        description="Versions of CCF that have written its ledger; absent where no node has told its version.",
    )
    adopted_from: list[str] | None = Field(
        default=None, description="UIDs of the CCFNetworks from whose volumes, or backups, it goes on."
    )
    approved_loss: str | None = Field(
        default=None,
        description="What a person has approved to be missing from it, where that is so: views and TxIDs of the lost "
        "range may then be used again, with other content.",
    )

    @property
    def first_key(self) -> str | None:
        """Key of the service that began the ledger, be it this one; None where it is not known."""
        return self.first_public_key or (self.public_key if self.recovery_count == 0 else None)


class HighWaterMark(StatusModel):
    """The greatest committed TxID seen while the service was open."""

    tx_id: RecordedTxID = Field(alias="txID", description="view.seqno")
    service: str = Field(description="Public key of the service it belongs to.")
    seen_at: Moment = Field(description="When it was seen.")


class Configuration(StatusModel):
    """A committed consensus configuration."""

    seqno: int = Field(description="Where in the ledger it was set.")
    nodes: list[str] = Field(description="CCF node ids.")
    pending: list[list[str]] = Field(
        default_factory=list, description="Configurations that were set after it and had not committed when last seen."
    )
    service: str = Field(description="Public key of the service it belongs to.")
    seen_at: Moment = Field(description="When this configuration was first seen.")


class QuorumEvidence(StatusModel):
    """What was observed of one node of the configuration."""

    node: str = Field(description="Name of the node, or its CCF node id where the name is not known.")
    state: Participation | None = Field(
        default=None, description="How it takes part in the service. Absent where an earlier operator has written this."
    )
    primary: str | None = Field(default=None, description="CCF node id of the node that it takes for the primary.")
    # Not required: the API server would refuse what an earlier operator writes until that is replaced.
    observation: str = Field(default="", description="The same in words, with what is known of it.")
    at: Moment = Field(description="Since when.")
    detail: str = Field(default="", description="What else is known, where it does not answer.")


class QuorumStatus(StatusModel):
    """The verdict and its evidence."""

    verdict: Verdict = Field(default=Verdict.UNKNOWN, description="What the observations prove.")
    since: Moment | None = Field(default=None, description="Since when.")
    unseen_since: Moment | None = Field(default=None, description="Since when no quorum has been seen.")
    message: str = Field(default="", description="The verdict in a sentence.")
    evidence: list[QuorumEvidence] = Field(default_factory=list, description="What it rests on.")
