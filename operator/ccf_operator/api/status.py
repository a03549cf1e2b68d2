"""These models define the status of a CCFNetwork.

The status reports the state of the network and records every decision of a recovery attempt. The operator has no other
persistent state, so everything that it must remember between two effects is stored here.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from enum import StrEnum

from pydantic import Field, field_validator

from ccf_operator.api.attempt_status import (
    Attempt,
    AttemptSummary,
    Opening,
    Paused,
    PriorNetwork,
    SpecTrial,
    Start,
)
from ccf_operator.api.base import Internal, Moment, OpenEnum, StatusModel
from ccf_operator.api.condition_types import ConditionType
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.deletion_status import ReportedDeletion
from ccf_operator.api.durability import Durability
from ccf_operator.api.governance_status import GovernanceStatus
from ccf_operator.api.image_status import ImageRecord
from ccf_operator.api.label_status import RefusedLabels
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.api.obstacle_status import Obstacle, UnexpectedAnswer
from ccf_operator.api.operator_member_status import OperatorMemberStatus, ProposedSnapshot
from ccf_operator.api.placement_status import PlacementStatus
from ccf_operator.api.required_action import RequiredAction
from ccf_operator.api.restore_status import (
    Adopted,
    BackupSearch,
    DrillResult,
    OrphanedVolumes,
    Outdated,
    RestoreDrillStatus,
)
from ccf_operator.api.rollout_status import CurrentRevision, Fallback, RolloutStatus
from ccf_operator.api.service_status import (
    Configuration,
    HighWaterMark,
    QuorumStatus,
    ServiceStatus,
    UnknownNode,
)
from ccf_operator.api.site_status import Promotion, SiteRole, SiteStatus
from ccf_operator.api.stall_status import CommitStall, ConnectionStall
from ccf_operator.api.volume_status import StorageStatus, UnusedClaims, VolumeRecord
from ccf_operator.api.wording import LONGEST_TEXT
from ccf_operator.model.text import printable_line


class Phase(StrEnum):
    """The lifecycle phase of a network."""

    CREATING = "Creating"
    AWAITING_OPEN = "AwaitingOpen"
    RUNNING = "Running"
    DEGRADED = "Degraded"
    RECOVERING = "Recovering"
    AWAITING_MEMBERS = "AwaitingMembers"
    BLOCKED = "Blocked"
    DELETING = "Deleting"


_LONGEST_REASON = 1024

INTERNAL_ERROR = "InternalError"
"""The reason of an Unknown condition that the operator failed to derive."""


class Condition(StatusModel):
    """A Kubernetes condition (`metav1.Condition`)."""

    fields_with_lines = ("message",)

    type: str = Field(description="Type of the condition.", max_length=316)
    status: str = Field(
        description="Status of the condition: True, False or Unknown.",
        json_schema_extra={"enum": ["True", "False", "Unknown"]},
    )
    reason: str = Field(description="Reason for the status, as one CamelCase word.", max_length=_LONGEST_REASON)
    message: str = Field(default="", description="Human-readable explanation of the status.", max_length=LONGEST_TEXT)
    last_transition_time: Moment = Field(description="Time when the status of the condition last changed.")
    observed_generation: int | None = Field(
        default=None, description="Value of `metadata.generation` that the condition is based on."
    )

    @field_validator("reason", mode="before")
    @classmethod
    def _fit_reason(cls, value: object) -> object:
        """Shorten a reason, which can come from a kubelet or a helper pod."""
        return printable_line(value, _LONGEST_REASON) if isinstance(value, str) else value


def transition_time(before: Condition | None, status: str, now: datetime) -> datetime:
    """Return a condition's `lastTransitionTime`, which changes only when its status changes."""
    return before.last_transition_time if before is not None and before.status == status else now


class AttestedCode(StatusModel):
    """The code identity that a joining node wrote to its log. The operator has not verified it."""

    host_data: str = Field(description="Host data of the node, in hexadecimal.")
    snp_measurement: str | None = Field(
        default=None, description="Measurement of the node, in hexadecimal. Set only on SEV-SNP."
    )
    snp_cpuid: str | None = Field(default=None, description="CPU model on SEV-SNP, in hexadecimal.")
    snp_tcb: str | None = Field(default=None, description="Firmware versions on SEV-SNP, in hexadecimal.")


class RefusedAttestation(OpenEnum):
    """The part of a joining node's attestation that the service refused. OTHER is an unknown or invalid one."""

    HOST_DATA = "HostData"
    UVM_ENDORSEMENT = "UvmEndorsement"
    MEASUREMENT = "Measurement"
    TCB = "Tcb"
    OTHER = "Other"


class JoinFailures(StatusModel):
    """The nodes that terminated before they joined the service, counted since the last successful join."""

    fields_with_lines = ("said",)

    count: int = Field(description="Number of consecutive join failures.")
    last_at: Moment = Field(description="Time when the operator saw the last failure.")
    message: str = Field(default="", description="Human-readable description of the last failure.")
    node: str | None = Field(default=None, description="Name of the node that failed last.")
    said: str | None = Field(default=None, description="Last log output of CCF, if the node exited with an error.")
    refused: RefusedAttestation | None = Field(
        default=None,
        description="Part of the node's attestation that the members have not allowed, if that caused the failure. "
        "Other means that the operator does not know the part, or that the attestation is invalid.",
    )
    attested: AttestedCode | None = Field(
        default=None,
        description="Code identity of the last node whose code the members have not allowed. It comes from the node's "
        "log and is not verified.",
    )
    out_of_memory: bool = Field(
        default=False, description="Whether the node that failed last exceeded its memory limit."
    )
    full_volume: str | None = Field(
        default=None, description="Name of the PVC that had too little free space, if that caused the failure."
    )
    missing_bytes: int | None = Field(
        default=None, description="Additional free space that the node needed, in bytes, if known."
    )
    no_snapshot: bool | None = Field(
        default=None, description="Whether the node failed because it required a snapshot and could not get one."
    )
    unscheduled: Internal[bool | None] = Field(
        default=None, description="True if the pod of each node that `count` includes was never scheduled."
    )
    spec_digest: Internal[str | None] = Field(
        default=None,
        description="Digest of the spec fields from which the failed node was created. If they change, the operator "
        "retries immediately.",
    )


class DecisionRecord(StatusModel):
    """A CCFRecoveryDecision and its outcome."""

    name: str = Field(description="Name of the CCFRecoveryDecision.")
    uid: str = Field(description="UID of the CCFRecoveryDecision.")
    action: str = Field(description="Action that the decision requested.")
    volume: str | None = Field(default=None, description="Name of the PVC that the decision applies to, if any.")
    manager: str | None = Field(
        default=None, description="Field manager that created the decision, such as kubectl-create."
    )
    reason: str = Field(default="", description="Reason that the author of the decision gave.")
    state: DecisionState = Field(description="Whether the operator applied or refused the decision.")
    message: str = Field(default="", description="What the operator did, or why it refused the decision.")
    at: Moment = Field(description="Time when the operator processed the decision.")


class PendingEvent(StatusModel):
    """An event that may not have been published yet. The record is removed once the event is known to be published."""

    fields_with_lines = ("message",)

    reason: str = Field(description="Reason of the event.")
    message: str = Field(description="Message of the event.")
    warning: bool = Field(default=False, description="Whether the event has the type Warning.")
    at: Moment = Field(description="Time of the change that the event reports. It is unique for each event.")


class Counters(StatusModel):
    """The counters that number nodes, volumes and attempts. They never decrease."""

    next_node: int = Field(default=0, description="Number of the next node.")
    next_volume: int = Field(default=0, description="Number of the next volume.")
    next_attempt: int = Field(default=1, description="Number of the next attempt.")


class CCFStatus(StatusModel):
    """Information about the CCF release that a network runs. The operator does not base decisions on it."""

    version: str = Field(
        description="Oldest CCF version that a live node reports, such as 7.0.34. If no node reports one, the version "
        "of the image for new nodes. For the version of each node, see `nodes[].ccfVersion`."
    )


class StandbyColumns(StatusModel):
    """The printer columns of a standby."""

    ready: str = Field(description="Number of volumes that can take over and number of desired nodes, such as 2/3.")
    phase: str = Field(description="Standby or Promoting.")


class NetworkStatus(StatusModel):
    """The observed state of the CCF network. A field whose description starts with "Internal" is the operator's
    bookkeeping. Do not rely on it in scripts or alerts.
    """

    observed_generation: int | None = Field(
        default=None,
        description="Value of `metadata.generation` that this status is based on. It is -1 before the first reconcile.",
    )
    phase: Phase = Field(default=Phase.CREATING, description="Lifecycle phase of the network.")
    phase_since: Moment | None = Field(default=None, description="Time when the network entered its current phase.")
    reason: str = Field(default="", description="Reason for the current phase, as one CamelCase word.")
    message: str = Field(default="", description="Human-readable explanation of `reason`.")
    next_step: str = Field(
        default="", description="What an administrator or the members must do next. Empty if no action is needed."
    )
    required_action: RequiredAction | None = Field(
        default=None, description="Machine-readable form of `nextStep`. Absent if no action is needed."
    )
    conditions: list[Condition] = Field(
        default_factory=list,
        description="Conditions of the network: Ready, QuorumHealthy, Recoverable, LedgersIntact, RecoveryInProgress, "
        "GovernanceRequired, ServiceIdentityChanged, CertificatesExpiring, VolumeFilling, VolumesExpanding, "
        "VersionOutdated, FailureTolerant, SevSnpReported, Durable, EvictionProtected, JoinProtected, ServicesReady, "
        "Progressing, Reconciling and Stalled. OperatorMemberUsable is present only if the spec configures an "
        "operator member.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["type"]},
    )
    obstacles: list[Obstacle] = Field(
        default_factory=list,
        description="Problems that block the operator, as reported by the API server, the storage system, the "
        "scheduler, a kubelet, CCF or the network. An item is removed when the problem is resolved.",
    )
    unexpected_answers: list[UnexpectedAnswer] = Field(
        default_factory=list,
        description="Current responses from CCF nodes that the operator cannot use, at most three for each node. "
        "After one minute, the node also appears in `obstacles`.",
    )
    deletion: ReportedDeletion | None = Field(
        default=None, description="Objects that the network depends on and that are being deleted or are missing."
    )
    nodes_total: int = Field(
        default=0, description="Number of nodes that are running or starting. The scale subresource uses this field."
    )
    ready_nodes: str = Field(
        default="", description="Number of serving nodes and number of desired nodes, such as 2/3."
    )
    standby: Internal[StandbyColumns | None] = Field(
        default=None, description="What `kubectl get` shows for a standby in place of `readyNodes` and `phase`."
    )
    selector: str = Field(
        default="", description="Label selector for the network's pods. The scale subresource uses this field."
    )
    recoveries: int = Field(default=0, description="Number of disaster recoveries that this network has completed.")
    failed_nodes_removed: int | None = Field(
        default=None,
        description="Number of nodes that were removed from the service because they had terminated or were "
        "unhealthy. Drains and recoveries do not count. Absent until the first such removal.",
    )
    ccf: CCFStatus | None = Field(
        default=None, description="The CCF release that the network runs. Absent while the version is unknown."
    )
    service: ServiceStatus = Field(default_factory=ServiceStatus, description="Identity and state of the CCF service.")
    quorum: QuorumStatus = Field(
        default_factory=QuorumStatus, description="The operator's assessment of the quorum, with its evidence."
    )
    commit_stall: Internal[CommitStall | None] = Field(
        default=None, description="Set while signed entries wait and the commit point does not advance."
    )
    connection_stall: Internal[ConnectionStall | None] = Field(
        default=None, description="Set while every serving node is at its connection limit."
    )
    governance: GovernanceStatus | None = Field(
        default=None,
        description="Proposals, votes and recovery shares of the members. Set only while the members need to act.",
    )
    opening_hold: str | None = Field(
        default=None,
        description="Reason why the members must not open the new or recovered service yet, such as PlatformMismatch. "
        "While it is set, `kubectl ccf` refuses to open the service and to submit recovery shares.",
    )
    open_join_ports: Internal[list[str] | None] = Field(
        default=None,
        description="Nodes whose join ports the NetworkPolicy did not close at the last probe. They hold back the next "
        "opening. Empty if the ports were closed. Absent if they were not probed.",
    )
    unknown_nodes: Internal[list[UnknownNode] | None] = Field(
        default=None,
        description="Nodes that the unopened service trusts although the operator does not know their keys, and those "
        "for which the current recovery has discarded a service.",
    )
    high_water_mark: HighWaterMark | None = Field(
        default=None, description="Highest committed TxID that the operator has seen."
    )
    configuration: Configuration | None = Field(
        default=None, description="Last committed consensus configuration, which is the set of nodes that vote."
    )
    counters: Internal[Counters] = Field(
        default_factory=Counters, description="Counters that number nodes, volumes and attempts. They never decrease."
    )
    run_as_user: int | None = Field(
        default=None,
        description="User ID that owns the files on the volumes. Pods run as this user, even if the spec has a "
        "different value.",
    )
    default_durability: Durability | None = Field(
        default=None,
        description="Mode that applies if `spec.storage.durability` is absent. A mode in the spec replaces it when its "
        "rollout is complete.",
    )
    periodic_by_default: bool | None = Field(
        default=None,
        description="Whether an absent `spec.storage.durability` means Periodic if `defaultDurability` is absent, as "
        "it is after a rollback of the operator. It otherwise means None.",
    )
    nodes: list[NodeRecord] = Field(
        default_factory=list,
        description="The CCF nodes of the network.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]},
    )
    volumes: list[VolumeRecord] = Field(
        default_factory=list,
        description="The volumes of the network.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]},
    )
    storage: StorageStatus | None = Field(
        default=None, description="Size and access mode of the bound PVCs, which limit changes of `spec.storage`."
    )
    images: list[ImageRecord] = Field(
        default_factory=list,
        description="The CCF version of each image that the spec or a recorded node uses.",
        json_schema_extra={"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["image"]},
    )
    unused_claims: UnusedClaims | None = Field(
        default=None,
        description="PVCs that hold no ledger and are no longer used, such as those of joining nodes that never "
        "started.",
    )
    surplus_claims: UnusedClaims | None = Field(
        default=None,
        description="PVCs with an old copy of the ledger that no recovery or new node needs. At most 50 are listed, "
        "and only while the network is healthy.",
    )
    recovery_token: str | None = Field(
        default=None,
        description="Token that a CCFRecoveryDecision must contain to start a recovery of the open service. It is "
        "valid for one recovery.",
    )
    start: Start | None = Field(
        default=None, description="A recovery that an administrator has requested and whose attempt has not begun yet."
    )
    attempt: Attempt | None = Field(default=None, description="The disaster recovery attempt that is in progress.")
    prior_networks: list[PriorNetwork] = Field(
        default_factory=list,
        description="Recovered networks that were lost before the operator knew whether the members had opened them. "
        "There is at most one for each value of `opening`.",
    )
    refused_labels: Internal[RefusedLabels | None] = Field(
        default=None,
        description="Set from the time when admission keeps a node from getting its labels, until all nodes have them.",
    )
    join_failures: JoinFailures | None = Field(
        default=None,
        description="Failures of joining nodes since the last successful join. The delay before a retry increases "
        "with each failure.",
    )
    rollout: RolloutStatus | None = Field(
        default=None, description="The current or most recent rollout. A rollout replaces nodes one at a time."
    )
    placement: PlacementStatus = Field(
        default_factory=PlacementStatus,
        description="The failures that the network survives with its current placement, and the state of rebalancing.",
    )
    host_data: str | None = Field(
        default=None,
        description="SHA-256 digest of the security policy that the spec requests. The members must allow this host "
        "data before nodes with the policy can join. Set only with `spec.confidential`.",
    )
    current_revision: CurrentRevision | None = Field(
        default=None, description="The last revision that all nodes ran. A failed or aborted rollout returns to it."
    )
    fallback: Fallback | None = Field(
        default=None,
        description="A previously used image for recoveries and for replacing terminated nodes. It applies until a "
        "node with the spec's image has joined.",
    )
    paused: Paused | None = Field(
        default=None,
        description="Set after an administrator aborts an attempt. No new attempt begins until you resume recovery or "
        "the quorum returns.",
    )
    outdated: Outdated | None = Field(
        default=None,
        description="Evidence from volumes, PVCs or running pods that this status is outdated. While it is set, the "
        "operator does not act on the status.",
    )
    orphaned_volumes: OrphanedVolumes | None = Field(
        default=None,
        description="Volumes that a previous network with the same name left behind. If the status is outdated, it "
        "lists all volumes of this network. You must adopt or ignore them with a CCFRecoveryDecision.",
    )
    ignored: list[str] = Field(
        default_factory=list,
        description="UIDs of PVCs that an administrator has chosen to ignore, and key fingerprints of services that a "
        "new service replaced.",
    )
    adopted: Adopted | None = Field(
        default=None, description="The previous network that an administrator adopted and that is being recovered."
    )
    archive: SiteStatus | None = Field(
        default=None, description="Role of this network among the sites that share its CCFArchive."
    )
    backup_searches: list[BackupSearch] | None = Field(
        default=None,
        description="Searches for the backups of an earlier network, in the source of `spec.restore.ifEmpty: Create` "
        "and, until a new service is open, in the destinations of its schedules and its archive.",
    )
    restore_drill: RestoreDrillStatus | None = Field(default=None, description="Result of `spec.restoreDrill`.")
    initial_restore: Internal[str | None] = Field(
        default=None, description="Digest of `spec.restore` when the network started. Empty or absent if it had none."
    )
    operator_member: OperatorMemberStatus | None = Field(
        default=None, description="State of the operator member. Set if `spec.governance.operatorMember` is configured."
    )
    requested_snapshot: Internal[ProposedSnapshot | None] = Field(
        default=None,
        description="The last snapshot that the operator requested from the primary because of elapsed time, ledger "
        "growth, an upgrade or a joining node.",
    )
    decisions: list[DecisionRecord] = Field(
        default_factory=list, description="The most recent CCFRecoveryDecisions, newest first."
    )
    history: list[AttemptSummary] = Field(
        default_factory=list, description="The most recent recovery attempts, newest first."
    )
    pending_events: Internal[list[PendingEvent]] = Field(
        default_factory=list, description="Events that may not have been published yet, oldest first."
    )

    @property
    def tries_stopped_spec(self) -> bool:
        """Return whether the recovery in progress ignores the failure of the rollout."""
        return self.attempt is not None and self.attempt.spec_trial is SpecTrial.RUNNING

    @property
    def active_fallback(self) -> Fallback | None:
        """Return the fallback if new nodes currently use it instead of the spec, otherwise None."""
        return self.fallback if self.fallback is not None and self.fallback.is_used else None

    @property
    def needs_services(self) -> bool:
        """Whether the Services should exist. A standby has them in advance, because a load balancer takes minutes."""
        return bool(self.nodes) or self.is_standby

    @property
    def is_drill_finished(self) -> bool:
        """Whether the network is a restore drill that has its result."""
        return self.restore_drill is not None and self.restore_drill.result is not DrillResult.RUNNING

    @property
    def is_standby(self) -> bool:
        """Return whether the network follows an archive. That lasts until a promotion has adopted its volumes."""
        return self.archive is not None and self.archive.role in (SiteRole.STANDBY, SiteRole.PROMOTING)

    @property
    def promotion(self) -> Promotion | None:
        """Return the takeover from another site, until the recovered service is open."""
        return self.archive.promotion if self.archive is not None else None

    def condition(self, kind: ConditionType) -> Condition | None:
        """Return the condition of this type, or None if it is not set."""
        return next((one for one in self.conditions if one.type == kind), None)

    def decision(self, name: str | None) -> DecisionRecord | None:
        """Return the record of the newest applied decision with this name, or None."""
        return next((one for one in self.decisions if (one.name, one.state) == (name, DecisionState.APPLIED)), None)

    def node(self, name: str) -> NodeRecord | None:
        """Return the record of the node with this name, or None."""
        for node in self.nodes:  # a loop is faster than `next`, and each reconcile calls this very often
            if node.name == name:
                return node
        return None

    def by_node_id(self, node_id: str) -> NodeRecord | None:
        """Return the record of the node with this CCF node ID."""
        return next((record for record in self.nodes if record.node_id == node_id), None)

    @property
    def is_site(self) -> bool:
        """Whether a recovery must claim the archive. A network without a site has a role only around a takeover."""
        return self.archive is not None and not (self.archive.memory is not None and self.archive.memory.is_unnamed)

    @property
    def is_unclaimed(self) -> bool:
        """Whether the network runs although another one owns its archive."""
        return self.archive is not None and self.archive.unclaimed is not None

    @property
    def copied_from(self) -> str | None:
        """The UID of the network that may still exist, while copies of its volumes are being recovered."""
        return self.adopted.copied_from if self.adopted is not None else None

    @property
    def recovers_copies(self) -> bool:
        """Whether a recovery uses copies of another network's ledger, so that the nodes of that network stay fenced."""
        return self.copied_from is not None or self.promotion is not None

    @property
    def is_superseded(self) -> bool:
        """Whether another site has taken over, so that no node may run."""
        return self.archive is not None and self.archive.role is SiteRole.SUPERSEDED

    def live_nodes(self) -> Iterator[NodeRecord]:
        """Return the nodes whose termination is not proven."""
        return (record for record in self.nodes if record.ended is None)

    def dns_suffixes(self) -> frozenset[str | None]:
        """Return the DNS suffixes of the live nodes. They differ while `spec.dnsSuffix` changes."""
        return frozenset(record.dns_suffix for record in self.live_nodes())

    def joined_nodes(self) -> list[NodeRecord]:
        """Return the live nodes that have caught up with a primary and are not being stopped."""
        return [record for record in self.live_nodes() if record.joined_at is not None and record.stop is None]

    def current_nodes(self) -> Iterator[NodeRecord]:
        """Return the live nodes that are not removed. To find the users of a volume, use `live_nodes` instead."""
        return (record for record in self.live_nodes() if not self.is_removed(record))

    def service_nodes(self) -> list[NodeRecord]:
        """Return the nodes of the recorded service, without removed ones and those of an attempt in progress."""
        return [record for record in self.nodes if record.attempt is None and not self.is_removed(record)]

    def possible_participants(self) -> list[NodeRecord]:
        """Return the `service_nodes` that can take part in the recorded service's consensus (rule 2).

        A node of an earlier service cannot, even as a joiner, because it trusts only the certificate of that service.
        """
        return [record for record in self.service_nodes() if record.name not in (self.service.earlier_nodes or ())]

    def is_removed(self, record: NodeRecord) -> bool:
        """Return whether CCF has listed a node as removable, and no configuration contains it (rule 39).

        Such a node counts toward no quorum. It may still be running, and writing to its volume.
        """
        return record.stop is StopReason.RETIRED and record.node_id not in self.relevant_node_ids()

    def relevant_node_ids(self) -> set[str | None]:
        """Return the node IDs of every committed, pending or discovered configuration that may count a quorum."""
        attempt = self.attempt
        configurations = [self.configuration, *(prior.configuration for prior in self.prior_networks)]
        found: set[str | None] = set()
        if attempt is not None:
            configurations.append(attempt.network)
            found.update(attempt.configuration, *attempt.pending, *_discovered_configurations(attempt))
        for configuration in configurations:
            if configuration is not None:
                found.update(configuration.nodes, *configuration.pending)
        return found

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
        """Return the record of the volume with this name, or None."""
        for volume in self.volumes:
            if volume.name == name:
                return volume
        return None

    def prior_network(self, opening: Opening) -> PriorNetwork | None:
        """Return the prior network with this `opening`, or None."""
        return next((prior for prior in self.prior_networks if prior.opening is opening), None)


def _discovered_configurations(attempt: Attempt) -> Iterator[list[str]]:
    """Yield the configurations in the candidates' ledgers that are later than the recorded one."""
    for survey in (candidate.survey for candidate in attempt.candidates if candidate.survey is not None):
        for seqno, nodes in zip(survey.configuration_seqnos, survey.configurations, strict=False):
            if seqno > attempt.configuration_seqno:
                yield nodes
