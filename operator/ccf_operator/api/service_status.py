"""These models record the identity, the consensus configuration and the quorum of a CCFNetwork's service."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, RecordedTxID, StatusModel


class Verdict(StrEnum):
    """The operator's assessment of the quorum, based on what it has observed."""

    UNKNOWN = "Unknown"
    HEALTHY = "Healthy"
    DEGRADED = "Degraded"
    SUSPECTED = "Suspected"
    LOST = "Lost"


class Participation(OpenEnum):
    """How a node in the consensus configuration takes part in the service."""

    PRIMARY = "Primary"
    BACKUP = "Backup"
    """The node follows a primary."""
    NO_PRIMARY = "NoPrimary"
    """The node responds but knows no primary."""
    NOT_JOINED = "NotJoined"
    """The node responds but has not joined yet."""
    SILENT = "Silent"
    """The node does not respond."""
    NOT_REPORTED = "NotReported"
    """The node does not respond, and its kubelet does not report whether it is running."""
    ENDED = "Ended"
    NO_RECORD = "NoRecord"
    """The operator has no record of the node."""
    OTHER = "Other"
    """A value that this release does not know."""


class LedgerVersions(StatusModel):
    """The CCF versions that are known to have written to a ledger."""

    oldest: str = Field(description="Oldest CCF version that has written to the ledger, such as 7.0.34.")
    newest: str = Field(
        description="Newest CCF version that has written to the ledger. An older major version cannot recover the "
        "ledger."
    )
    running: str = Field(description="Oldest CCF version among the trusted nodes that responded most recently.")
    running_since: Internal[int] = Field(
        default=0, description="Sequence number after which no version older than `running` has written to the ledger."
    )


class ServiceStatus(StatusModel):
    """The CCF service that the operator last saw open. Before the first opening, the service as it was created."""

    status: str | None = Field(default=None, description="Service status that CCF reports, such as Opening or Open.")
    certificate: str | None = Field(default=None, description="Current service certificate (PEM).")
    public_key: str | None = Field(
        default=None,
        description="Key fingerprint of the service: the SHA-256 digest of its public key (DER), in hexadecimal. "
        "Other status fields identify a service by this value.",
    )
    first_public_key: str | None = Field(
        default=None,
        description="Key fingerprint of the service that started the ledger. It stays the same across recoveries and "
        "restores. Absent before the first recovery or restore, or if it is unknown.",
    )
    previous_certificate: str | None = Field(
        default=None, description="Service certificate (PEM) from before the last recovery."
    )
    overlap_ended: Internal[bool] = Field(
        default=False,
        description="Whether the previous certificate has been removed from the bundle that clients trust.",
    )
    recovery_count: int = Field(default=0, description="Number of recoveries that CCF reports for the service.")
    create_tx_id: RecordedTxID | None = Field(
        default=None, alias="createTxID", description="TxID at which the service was created."
    )
    opened_at: Moment | None = Field(default=None, description="Time when the operator first saw the service open.")
    versions: LedgerVersions | None = Field(
        default=None,
        description="CCF versions that have written to the ledger. Absent if no node has reported its version.",
    )
    adopted_from: list[str] | None = Field(
        default=None, description="UIDs of the CCFNetworks from whose volumes or backups this service was recovered."
    )
    inherited_from: Internal[list[str] | None] = Field(
        default=None, description="Those whose own volumes were adopted. This network inherits their archive."
    )
    earlier_nodes: Internal[list[str] | None] = Field(
        default=None,
        description="Nodes of earlier services that still had a record when this service was recovered.",
    )
    exposed_to: list[str] | None = Field(
        default=None,
        description="CCF node IDs of the foreign nodes that this service or an earlier one trusted when it opened. "
        "They can read the private data. A recovery that an administrator starts clears the list.",
    )
    approved_loss: str | None = Field(
        default=None,
        description="Possible data loss that an administrator approved for this service, if any. The views and TxIDs "
        "of the lost transactions can be reused for different transactions.",
    )

    @property
    def first_key(self) -> str | None:
        """Return the key fingerprint of the service that started the ledger (possibly this one), or None if unknown."""
        return self.first_public_key or (self.public_key if self.recovery_count == 0 else None)


class UnknownNode(StatusModel):
    """A node that an unopened service trusts, and whose key belongs to no node that the operator has contacted."""

    node_id: str = Field(description="CCF node ID, which is the digest of the node's key.")
    address: str | None = Field(default=None, description="Host that the node has published. It can be false.")
    service: str = Field(description="Key fingerprint of the service that trusts the node.")
    since: Moment = Field(description="Time when the operator first saw that the service trusts the node.")
    is_foreign: bool | None = Field(
        default=None,
        description="True if the operator no longer expects the node to be its own, and has discarded the service.",
    )


class HighWaterMark(StatusModel):
    """The highest committed TxID that the operator saw while the service was open."""

    tx_id: RecordedTxID = Field(alias="txID", description="The TxID, in the form view.seqno.")
    service: str = Field(description="Key fingerprint of the service that committed the transaction.")
    seen_at: Moment = Field(description="Time when the operator saw this TxID.")
    confirmed_at: Moment | None = Field(
        default=None,
        description="No transaction after this TxID was committed before this time, as a primary with a quorum "
        "confirmed. It is updated only if `spec.recovery.standingApproval.outOfService` is set.",
    )


class Configuration(StatusModel):
    """A committed consensus configuration, which is the set of nodes that vote."""

    seqno: int = Field(description="Sequence number at which the configuration was set.")
    nodes: list[str] = Field(description="CCF node IDs in the configuration.")
    pending: list[list[str]] = Field(
        default_factory=list,
        description="Later configurations that were not yet committed when the operator last saw them.",
    )
    service: str = Field(description="Key fingerprint of the service that the configuration belongs to.")
    seen_at: Moment = Field(description="Time when the operator first saw this configuration.")


class QuorumEvidence(StatusModel):
    """What the operator observed about one node in the consensus configuration."""

    node: str = Field(description="Name of the node, or its CCF node ID if the name is unknown.")
    state: Participation | None = Field(
        default=None,
        description="How the node takes part in the service. Silent: it does not respond. NotReported: it does not "
        "respond, and its kubelet does not report on it. Ended: it has terminated. NoRecord: the operator does not "
        "know it. Absent if a previous operator release wrote this item.",
    )
    primary: str | None = Field(default=None, description="CCF node ID of the primary, according to this node.")
    # This field is optional, so that a previous operator release can still write the status during an upgrade.
    observation: str = Field(default="", description="Human-readable description of the node's state.")
    at: Moment = Field(description="Time since which the node has been in this state.")
    detail: str = Field(default="", description="Additional information about a node that does not respond.")


class StuckQuorum(StatusModel):
    """The wait of `spec.recovery.fenceStuckQuorumAfter`."""

    since: Moment = Field(description="Time since which the responding nodes have shown that no quorum exists.")
    commit: Internal[RecordedTxID | None] = Field(
        default=None, description="Last committed TxID that they report. Any change restarts the wait."
    )


class QuorumStatus(StatusModel):
    """The operator's assessment of the quorum, with its evidence."""

    verdict: Verdict = Field(
        default=Verdict.UNKNOWN,
        description="Assessment of the quorum. Healthy: the service has a quorum and no node is missing. Degraded: it "
        "has a quorum, but nodes are missing. Suspected: no quorum is visible, but its loss is not proven. Lost: the "
        "loss of quorum is proven. Unknown: there is no assessment yet.",
    )
    since: Moment | None = Field(default=None, description="Time when the verdict last changed.")
    unseen_since: Moment | None = Field(
        default=None, description="Time since which the operator has not seen a quorum."
    )
    stuck: StuckQuorum | None = Field(
        default=None, description="Set while the wait of `spec.recovery.fenceStuckQuorumAfter` is running."
    )
    message: str = Field(default="", description="Human-readable explanation of the verdict.")
    evidence: list[QuorumEvidence] = Field(
        default_factory=list, description="Observations that support the verdict, one for each node."
    )
