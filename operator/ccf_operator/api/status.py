"""The status of a CCFNetwork: what is, why, since when, and everything an attempt has decided.

The operator keeps no other state: whatever it must not forget between two effects is here.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from enum import StrEnum

from pydantic import Field

from ccf_operator.api.attempt_status import (
    Attempt,
    AttemptSummary,
    Opening,
    Paused,
    PriorNetwork,
    Start,
)
from ccf_operator.api.base import Internal, Moment, OpenEnum, StatusModel
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.deletion_status import ReportedDeletion
from ccf_operator.api.governance_status import GovernanceStatus
from ccf_operator.api.image_status import ImageRecord
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.obstacle_status import Obstacle, UnexpectedAnswer
from ccf_operator.api.operator_member_status import OperatorMemberStatus, ProposedSnapshot
from ccf_operator.api.required_action import RequiredAction
from ccf_operator.api.restore_status import Adopted, OrphanedVolumes, Outdated
from ccf_operator.api.rollout_status import CurrentRevision, Fallback, RolloutStatus
from ccf_operator.api.service_status import (
    Configuration,
    HighWaterMark,
    QuorumStatus,
    ServiceStatus,
)
from ccf_operator.api.volume_status import UnusedClaims, VolumeRecord


class Phase(StrEnum):
    """Where the network is in its life."""

    CREATING = "Creating"
    AWAITING_OPEN = "AwaitingOpen"
    RUNNING = "Running"
    DEGRADED = "Degraded"
    RECOVERING = "Recovering"
    AWAITING_MEMBERS = "AwaitingMembers"
    BLOCKED = "Blocked"
    DELETING = "Deleting"


class Condition(StatusModel):
    """A Kubernetes condition (`metav1.Condition`)."""

    type: str = Field(description="Name of the condition.", max_length=316)
    status: str = Field(description="True, False or Unknown.", json_schema_extra={"enum": ["True", "False", "Unknown"]})
    reason: str = Field(description="One CamelCase word that says why.", max_length=1024)
    message: str = Field(default="", description="A sentence for people.", max_length=32768)
    last_transition_time: Moment = Field(description="When the status of this condition last changed.")
    observed_generation: int | None = Field(
        default=None, description="The generation of the spec that the condition was set for."
    )


def transition_time(before: Condition | None, status: str, now: datetime) -> datetime:
    """Return a condition's `lastTransitionTime`, which changes only when its status changes."""
    return before.last_transition_time if before is not None and before.status == status else now


class AttestedCode(StatusModel):
    """What a joiner has logged that it attests. Nobody has verified it."""

    host_data: str = Field(description="Its host data, in hexadecimal.")
    snp_measurement: str | None = Field(default=None, description="On SEV-SNP its measurement, in hexadecimal.")


class RefusedAttestation(OpenEnum):
    """Which part of what a joiner attests the members have not allowed; Other is mostly its host data."""

    UVM_ENDORSEMENT = "UvmEndorsement"
    MEASUREMENT = "Measurement"
    OTHER = "Other"


class JoinFailures(StatusModel):
    """Joiners that ended before they were part of the service, since the last one that became so."""

    count: int = Field(description="How many times in a row.")
    last_at: Moment = Field(description="When the last one was seen to have ended.")
    message: str = Field(default="", description="What is known of its end.")
    node: str | None = Field(default=None, description="Name of the last one.")
    said: str | None = Field(default=None, description="Last words of CCF, where the last one gave up by itself.")
    refused: RefusedAttestation | None = Field(
        default=None, description="What the members had not allowed of the last one's attestation, if that was it."
    )
    attested: AttestedCode | None = Field(
        default=None, description="Of the last one whose code the members had not allowed, where its log tells."
    )
    out_of_memory: bool = Field(default=False, description="Whether the last one needed more memory than its limit.")
    full_volume: str | None = Field(
        default=None, description="The volume that had no room for what the last one was to write, if that was it."
    )
    missing_bytes: int | None = Field(default=None, description="How many bytes more it needed, where that is known.")
    no_snapshot: bool | None = Field(
        default=None, description="Whether the last one could start only from a snapshot, and got none."
    )
    spec_digest: Internal[str | None] = Field(
        default=None,
        description="Digest of all of the spec that its objects were made of: when that changes, the next is not "
        "waited for.",
    )


class DecisionRecord(StatusModel):
    """A CCFRecoveryDecision and what became of it."""

    name: str = Field(description="Name of the CCFRecoveryDecision.")
    uid: str = Field(description="Its UID.")
    action: str = Field(description="What was decided.")
    volume: str | None = Field(default=None, description="The volume it is about.")
    manager: str | None = Field(default=None, description="The field manager that created it (kubectl-create, …).")
    reason: str = Field(default="", description="Why, in its author's words.")
    state: DecisionState = Field(description="What became of it.")
    message: str = Field(default="", description="What was done, or why it was refused.")
    at: Moment = Field(description="When.")


class PendingEvent(StatusModel):
    """An event that was decided on and may not have been published yet; dropped as soon as it is known to be."""

    reason: str = Field(description="Its reason.")
    message: str = Field(description="Its note.")
    warning: bool = Field(default=False, description="Whether it is a warning.")
    at: Moment = Field(description="When what it tells of was decided; no two events have the same.")


class Counters(StatusModel):
    """Numbers that only grow."""

    next_node: int = Field(default=0, description="Number of the next node.")
    next_volume: int = Field(default=0, description="Number of the next volume.")
    next_attempt: int = Field(default=1, description="Number of the next attempt.")


class CCFStatus(StatusModel):
    """The CCF that a network runs, for people: nothing is decided by it."""

    version: str = Field(
        description="Such as 7.0.22: the oldest that a node tells which has not ended; while none does, that of the "
        "image which new nodes are made of. Of each node: `nodes[].ccfVersion`."
    )


class NetworkStatus(StatusModel):
    """The status of a CCFNetwork. A field whose description starts with "Internal:" is the operator's bookkeeping. Do
    not rely on it in scripts or alerts."""

    observed_generation: int | None = Field(default=None, description="The generation of the spec this is about.")
    phase: Phase = Field(default=Phase.CREATING, description="Where the network is in its life.")
    phase_since: Moment | None = Field(default=None, description="Since when.")
    reason: str = Field(default="", description="Why it is there, in one CamelCase word.")
    message: str = Field(default="", description="The same in a sentence.")
    next_step: str = Field(default="", description="What a person must do next, if anything.")
    required_action: RequiredAction | None = Field(
        default=None, description="The same for programs; absent while nobody has to do anything."
    )
    conditions: list[Condition] = Field(
        default_factory=list,
        description="Ready, QuorumHealthy, Recoverable, LedgersIntact, RecoveryInProgress, GovernanceRequired, "
        "ServiceIdentityChanged, CertificatesExpiring, VolumeFilling, VolumesExpanding, VersionOutdated, "
        "Progressing, Reconciling, Stalled; OperatorMemberUsable where the spec names such a member.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["type"]},
    )
    obstacles: list[Obstacle] = Field(
        default_factory=list,
        description="What the API server, the scheduler, a kubelet, CCF or the network says is in the way; each is "
        "gone when it has healed.",
    )
    unexpected_answers: list[UnexpectedAnswer] = Field(
        default_factory=list,
        description="Current answers of CCF nodes that the operator cannot use, at most three for each node. After one "
        "minute, the node also appears in `obstacles`.",
    )
    deletion: ReportedDeletion | None = Field(
        default=None, description="What is being taken away underneath the network, or is gone, while it needs that."
    )
    nodes_total: int = Field(default=0, description="Nodes that run or are being started (for the scale subresource).")
    ready_nodes: str = Field(default="", description="Nodes that serve clients / nodes wanted.")
    selector: str = Field(default="", description="Label selector of the network's pods (for the scale subresource).")
    recoveries: int = Field(default=0, description="Disaster recoveries this network has come through.")
    ccf: CCFStatus | None = Field(default=None, description="The CCF that it runs; absent while nobody knows which.")
    service: ServiceStatus = Field(default_factory=ServiceStatus, description="The CCF service.")
    quorum: QuorumStatus = Field(default_factory=QuorumStatus, description="The verdict about quorum.")
    governance: GovernanceStatus | None = Field(
        default=None, description="What the members have done; only while something is awaited of them."
    )
    high_water_mark: HighWaterMark | None = Field(default=None, description="Greatest committed TxID seen.")
    configuration: Configuration | None = Field(default=None, description="Last committed consensus configuration.")
    counters: Internal[Counters] = Field(default_factory=Counters, description="Numbers that only grow.")
    run_as_user: int | None = Field(
        default=None,
        description="User that the files on the volumes belong to: pods run as that, whatever the spec says by now.",
    )
    nodes: list[NodeRecord] = Field(
        default_factory=list,
        description="The network's nodes.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]},
    )
    volumes: list[VolumeRecord] = Field(
        default_factory=list,
        description="The network's volumes.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]},
    )
    images: list[ImageRecord] = Field(
        default_factory=list,
        description="The images that the spec and the nodes on record name, and the version of CCF in each.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["image"]},
    )
    unused_claims: UnusedClaims | None = Field(
        default=None, description="Claims that nobody uses any more, as those of joiners that never started."
    )
    recovery_token: str | None = Field(
        default=None,
        description="What a CCFRecoveryDecision that starts a recovery of the open service must name, good for one.",
    )
    start: Start | None = Field(
        default=None, description="A recovery that a person has started and whose attempt has not begun yet."
    )
    attempt: Attempt | None = Field(default=None, description="The disaster recovery in progress.")
    prior_networks: list[PriorNetwork] = Field(
        default_factory=list,
        description="Recovered networks that were lost before it was known whether the members had opened them: at "
        "most one for each `opening`.",
    )
    join_failures: JoinFailures | None = Field(
        default=None, description="Joiners that failed since the last that joined; the next one waits longer each time."
    )
    rollout: RolloutStatus | None = Field(
        default=None, description="The replacement of nodes by others, one at a time: the last one there was."
    )
    current_revision: CurrentRevision | None = Field(default=None, description="What all nodes were last made of.")
    fallback: Fallback | None = Field(
        default=None,
        description="What recoveries, and nodes that replace ended ones, go on with while nobody has seen the spec's "
        "image run.",
    )
    paused: Paused | None = Field(
        default=None, description="No attempt begins until a person resumes recovery or the quorum comes back."
    )
    outdated: Outdated | None = Field(
        default=None, description="What shows that this status is older than volumes, claims or running pods."
    )
    orphaned_volumes: OrphanedVolumes | None = Field(
        default=None,
        description="Volumes of an earlier network of this name; all of this one's, where the status is out of date.",
    )
    ignored: list[str] = Field(
        default_factory=list,
        description="UIDs of claims that a person has declared to be none of this network's, and keys of services in "
        "whose place another was started.",
    )
    adopted: Adopted | None = Field(default=None, description="The earlier network that is being recovered.")
    operator_member: OperatorMemberStatus | None = Field(
        default=None, description="The member whose key the operator has, where the spec names one."
    )
    requested_snapshot: Internal[ProposedSnapshot | None] = Field(
        default=None, description="The last snapshot that the primary was asked for: by time, by growth, for a rollout."
    )
    decisions: list[DecisionRecord] = Field(default_factory=list, description="The last decisions, newest first.")
    history: list[AttemptSummary] = Field(default_factory=list, description="The last attempts, newest first.")
    pending_events: Internal[list[PendingEvent]] = Field(
        default_factory=list, description="Events that may not have been published yet, the oldest first."
    )

    @property
    def active_fallback(self) -> Fallback | None:
        """The fallback, if new nodes currently use it instead of the spec."""
        return self.fallback if self.fallback is not None and self.fallback.is_used else None

    def node(self, name: str) -> NodeRecord | None:
        """The record of the node with this name."""
        for node in self.nodes:  # not `next`: a pass asks very often
            if node.name == name:
                return node
        return None

    def by_node_id(self, node_id: str) -> NodeRecord | None:
        """Return the record of the node with this CCF node ID."""
        return next((record for record in self.nodes if record.node_id == node_id), None)

    def live_nodes(self) -> Iterator[NodeRecord]:
        """Return the nodes whose termination is not proven."""
        return (record for record in self.nodes if record.ended is None)

    def joined_nodes(self) -> list[NodeRecord]:
        """Return the live nodes that have caught up with a primary and are not being stopped."""
        return [record for record in self.live_nodes() if record.joined_at is not None and record.stop is None]

    def service_nodes(self) -> list[NodeRecord]:
        """Return the nodes of the recorded service, which excludes those of an attempt in progress."""
        return [record for record in self.nodes if record.attempt is None]

    def nodes_on_volume(self, volume: str) -> Iterator[NodeRecord]:
        """Return the recorded nodes that write or wrote to a volume."""
        return (record for record in self.nodes if record.volume == volume)

    def node_names(self) -> dict[str, str]:
        """Return the names of the nodes by their CCF node IDs, where the ID is known."""
        return {record.node_id: record.name for record in self.nodes if record.node_id is not None}

    def node_title(self, node_id: str) -> str:
        """Return how a message refers to a CCF node: by its name if that is known, otherwise by its ID."""
        record = self.by_node_id(node_id)
        return record.name if record is not None else f"node {node_id[:8]}"

    def volume(self, name: str) -> VolumeRecord | None:
        """The record of the volume with this name."""
        for volume in self.volumes:
            if volume.name == name:
                return volume
        return None

    def prior_network(self, opening: Opening) -> PriorNetwork | None:
        """The recovered network that was lost and whose opening is as likely as this."""
        return next((prior for prior in self.prior_networks if prior.opening is opening), None)
