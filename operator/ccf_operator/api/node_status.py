"""These models record each CCF node in the status of a CCFNetwork."""

from __future__ import annotations

from enum import StrEnum
from typing import Any

from pydantic import Field, model_validator

from ccf_operator.api.base import Internal, Moment, OpenEnum, RecordedTxID, StatusModel
from ccf_operator.api.durability import NodeDurability
from ccf_operator.model import names
from ccf_operator.model.node_command import Command as Command


class TerminationEvidence(StrEnum):
    """The only kinds of evidence that prove that a node has terminated."""

    CONTAINER_TERMINATED = "ContainerTerminated"
    NEVER_STARTED = "NeverStarted"
    OUT_OF_SERVICE = "MachineOutOfService"
    MACHINE_DELETED = "MachineDeleted"


class UnresponsiveCause(StrEnum):
    """The connection error that explains why a running node does not respond to the operator."""

    REFUSED = "Refused"
    TIMED_OUT = "TimedOut"
    NO_REPLY = "NoReply"
    UNREACHABLE = "Unreachable"
    NAME_UNKNOWN = "NameDoesNotResolve"
    TLS = "TLS"
    PROTOCOL = "Protocol"


class PodState(StrEnum):
    """The lifecycle state of a node's pod."""

    NOT_CREATED = "NotCreated"
    UNSCHEDULED = "Unscheduled"
    ATTACHING = "Attaching"
    """The pod is scheduled, and the kubelet is preparing its volumes and network."""
    PULLING = "Pulling"
    """An image is being pulled, or the pull is failing."""
    CREATING = "Creating"
    """A container is being created, or its creation is failing."""
    STAGING = "Staging"
    """The init container is running."""
    STAGED = "Staged"
    """The init container has succeeded, and CCF has not started yet."""
    RUNNING = "Running"
    ENDED = "Ended"
    REJECTED = "Rejected"
    """The pod has finished, but the kubelet did not report that any container terminated."""


class StopReason(OpenEnum):
    """Why the operator stops a node."""

    REPLACED = "Replaced"
    """The node had not started, and it is recreated from a corrected spec."""
    NOT_STARTED = "NotStarted"
    """The node's pod did not start in time."""
    NOT_JOINED = "NotJoined"
    """The node terminated before it joined the service."""
    TARGET_GONE = "TargetGone"
    """The node that it was joining through is gone."""
    ROLLED_BACK = "RolledBack"
    """The transaction that added the node to the service was rolled back."""
    VOLUME_GONE = "VolumeGone"
    """The node's volume is permanently unavailable."""
    POD_GONE = "PodGone"
    """The pod disappeared before its termination was seen. The record is kept, because the node may still be running.
    """
    POD_OVER = "PodOver"
    """The pod was rejected or evicted, and no termination was reported. The record is kept, as for POD_GONE."""
    NOT_NEEDED = "NotNeeded"
    """The spec requests fewer nodes."""
    RETIRED = "Retired"
    """The members removed the node from the service."""
    GONE = "Gone"
    """The node has terminated and is not part of the service."""
    REKEY_STALLED = "RekeyStalled"
    """The node is the primary, and the other nodes cannot decrypt its entries since a rekey."""
    FENCED = "Fenced"
    """A recovery needs the node's volume."""
    EXCLUDED = "Excluded"
    """An administrator excluded the node's volume from the recovery."""
    ENDED = "Ended"
    """The candidate cannot recover its volume, for a reason unrelated to the ledger."""
    LABELS_REFUSED = "LabelsRefused"
    """The attempt needs a change to the node's labels, but admission would rewrite its pod."""
    FOREIGN_NODE = "ForeignNode"
    """The node's service has not opened, and trusts a node that the operator did not start."""
    LOSER = "Loser"
    """The operator chose another candidate."""
    ABANDONED = "Abandoned"
    """The node's attempt was cancelled."""
    SUPERSEDED = "Superseded"
    """The node's attempt could not succeed, and a new attempt follows."""
    RECOVERY_STARTED = "RecoveryStarted"
    """An administrator started a recovery of the node's service."""
    DELETED = "Deleted"
    """The network is being deleted."""
    OTHER = "Other"
    """A value that this release does not know."""


class NeverRan(StrEnum):
    """Why a node never ran, in the cases that the operator detects itself."""

    STAGE_FAILED = "StageFailed"
    """The init container failed. The exit code and the message come from `stage`."""
    NEVER_CREATED = "NeverCreated"
    """The operator abandoned the node before its pod was created."""
    NEVER_BOUND = "NeverBound"
    """The pod was deleted before it was scheduled."""


class Ended(StatusModel):
    """The proof that a node has terminated."""

    fields_with_lines = ("message",)

    evidence: TerminationEvidence = Field(description="Kind of evidence that proves the termination.")
    at: Moment = Field(description="Time when the operator saw the evidence.")
    exit_code: int | None = Field(
        default=None,
        description="Exit code of the `ccf` container. If `neverRan` is StageFailed, the exit code of the init "
        "container.",
    )
    reason: str | None = Field(
        default=None, description="Termination reason that the kubelet reported, or the value of `neverRan`."
    )
    never_ran: NeverRan | None = Field(
        default=None,
        description="Why the node never ran. StageFailed: its init container failed. NeverCreated: its pod was never "
        "created. NeverBound: its pod was deleted before it was scheduled.",
    )
    message: str | None = Field(default=None, description="Last part of the container's output.")
    disruption: str | None = Field(
        default=None,
        description="Why Kubernetes terminated the pod. This is the reason of the pod's `DisruptionTarget` condition, "
        "such as `EvictionByEvictionAPI` or `PreemptionByScheduler`, or `DeadlineExceeded` if the pod reached an "
        "`activeDeadlineSeconds` that the operator did not set.",
    )
    disk_kept: bool = Field(
        default=False,
        description="Whether the Kubernetes node has kept running, with the same boot ID, since the process "
        "terminated. If so, the volume has everything that the process wrote. The value is final once `durable` is "
        "true. Always false with `ownVM`.",
    )
    durable: bool | None = Field(
        default=None,
        description="True once all writes of the process are known to survive a power failure, because they were "
        "synchronous or because a recovery candidate has synced them.",
    )
    out_of_memory: bool = Field(
        default=False, description="Whether the container was killed because it exceeded its memory limit."
    )
    unseen: Internal[bool] = Field(
        default=False,
        description="Whether the node may have run even though the operator never saw it start, because the operator "
        "was not watching.",
    )

    @property
    def has_all_writes(self) -> bool:
        """Return whether the volume is known to have everything that the process wrote."""
        return self.disk_kept or bool(self.durable)

    @model_validator(mode="before")
    @classmethod
    def _default_reason(cls, data: Any) -> Any:
        """Use the value of `neverRan` as the `reason`, unless there is another one."""
        why = data.get("neverRan", data.get("never_ran")) if isinstance(data, dict) else None
        return data if why is None else {"reason": str(why), **data}


class Machine(StatusModel):
    """The Kubernetes node that a pod was scheduled on."""

    name: str = Field(description="Name of the Kubernetes node.")
    zone: str | None = Field(default=None, description="Zone of the Kubernetes node. Absent if it is unknown.")
    uid: Internal[str | None] = Field(default=None, description="UID of the Kubernetes node.")
    boot_id: Internal[str | None] = Field(
        default=None, description="Boot ID of the Kubernetes node while the pod ran on it."
    )


class Placement(StatusModel):
    """How the operator guides the scheduler, so that the nodes are spread after a new node has joined."""

    uncounted: list[str] = Field(
        default_factory=list, description="Nodes that will leave, and that the pod's spread constraints do not count."
    )
    zones: list[str] = Field(default_factory=list, description="Zones that the pod prefers.")
    fallback_zones: list[str] = Field(default_factory=list, description="Zones that it prefers if those are full.")
    full_zones: list[str] = Field(
        default_factory=list, description="Zones in which the previous pod for this place could not be scheduled."
    )
    tentative: bool = Field(
        default=False, description="Whether the operator accepts a worse place if the pod is not scheduled soon."
    )
    failed: bool = Field(default=False, description="Whether the node was stopped for that reason.")
    host_wanted_at: Internal[Moment | None] = Field(
        default=None, description="Time when this pod, or the one that it replaces, began to wait for a new host."
    )


class Silence(StatusModel):
    """The details of a running node that does not respond to the operator. This does not prove that the node has
    failed.
    """

    since: Moment = Field(description="Time when the node stopped responding.")
    cause: UnresponsiveCause | None = Field(default=None, description="Kind of connection error.")
    address: str = Field(default="", description="Address (IP:port) at which the operator tries to reach the node.")
    words: str = Field(default="", description="Human-readable description of the connection error.")
    machine_ready: bool | None = Field(
        default=None, description="Whether the Kubernetes node is Ready. Absent if the operator cannot read its state."
    )


class StageProgress(StatusModel):
    """The progress of a container that reads or copies a ledger, such as the `stage` init container."""

    done: int = Field(description="Number of bytes read so far.")
    total: int = Field(description="Total number of bytes to read, as far as known.")
    at: Moment = Field(description="Time when the operator last saw progress.")


class Staging(StatusModel):
    """The pod that prepares a node's volume before the node's own pod is created."""

    pod_uid: str | None = Field(default=None, description="UID of the staging pod. Set after the pod is created.")
    report: str | None = Field(default=None, description="Report of the staging pod. Set after it has succeeded.")


class Fallback(OpenEnum):
    """Why a node replays, compares or copies a whole ledger."""

    EXCLUSIVE_VOLUME = "ExclusiveVolume"
    SNAPSHOT_FAILED = "SnapshotFailed"
    SCRUB_FAILED = "ScrubFailed"
    LEDGER_DAMAGED = "LedgerDamaged"
    NO_SNAPSHOT = "NoSnapshot"
    COMPARISON_FAILED = "ComparisonFailed"
    NOT_DEFERRED = "NotDeferred"
    NEW_VOLUME = "NewVolume"
    OTHER = "Other"


class LedgerHistory(StatusModel):
    """The settings that let a node start from a snapshot instead of replaying or copying the ledger before it."""

    least_snapshot: int | None = Field(
        default=None,
        description="Lowest sequence number of a snapshot that the node can use. If absent, the node uses no snapshot, "
        "except one that was requested for it.",
    )
    recent_snapshot: int = Field(
        default=0,
        description="A joining node uses a snapshot before this sequence number only if no later snapshot is "
        "available.",
    )
    fresh_snapshot: Internal[int | None] = Field(
        default=None,
        description="Lowest sequence number of the snapshot that the operator requested for a joining node. The node "
        "waits a limited time for it, unless it has little to copy.",
    )
    required: bool = Field(
        default=False, description="Whether a joining node must start from a snapshot at or after `leastSnapshot`."
    )
    lineage: list[int] = Field(
        default_factory=list,
        description="For a joining node, the generations of its volume that already hold a ledger.",
    )
    service: str | None = Field(
        default=None,
        description="Key fingerprint of the service that wrote that ledger. Absent if a previous service wrote it, or "
        "if its candidate did not check it for changes. The node then uses the ledger only as far as the data that it "
        "receives confirms it.",
    )
    until: RecordedTxID | None = Field(
        default=None,
        description="TxID up to which that ledger is part of the joined service's ledger. If absent, all of its "
        "committed transactions are.",
    )
    joins: str | None = Field(default=None, description="Key fingerprint of the service that the node joins.")
    backfill: bool | None = Field(
        default=None,
        description="Whether a joining node can start from a snapshot alone, before the earlier ledger is on its "
        "volume.",
    )
    compare_ms: int | None = Field(
        default=None,
        description="For a candidate, the time in milliseconds to spend checking previously verified files for "
        "changes before CCF starts. If absent, all files are checked first.",
    )


class Backfill(StatusModel):
    """The state of a backfill, which copies the ledger before a node's snapshot to its volume while the node runs."""

    read: StageProgress | None = Field(
        default=None, description="How much of the earlier ledger has been received and verified."
    )
    failures: int = Field(default=0, description="Number of backfill pods that have failed.")
    failed_at: Internal[Moment | None] = Field(default=None, description="Time when the operator saw the last failure.")
    message: str | None = Field(default=None, description="Why the last backfill pod failed.")
    no_room: bool | None = Field(
        default=None,
        description="Whether the backfill failed because the volume is full and has made no progress since.",
    )
    missing_bytes: int | None = Field(
        default=None, description="Additional free space, in bytes, that the backfill needed, if known."
    )


class UnhealthyReason(OpenEnum):
    """Why a node is unhealthy even though it is running and responding."""

    LAGGING = "Lagging"
    """The node lacks committed transactions and is not catching up."""
    LEDGER_DAMAGED = "LedgerDamaged"
    """The ledger on the node's volume is corrupted."""
    CLOCK_SKEWED = "ClockSkewed"
    """The clock of the Kubernetes node is wrong."""
    OTHER = "Other"
    """A value that this release does not know."""


class Unhealthy(StatusModel):
    """A problem for which the operator replaces a node if it persists."""

    reason: UnhealthyReason = Field(
        description="Kind of problem. Lagging: the node is not catching up with the primary. LedgerDamaged: its "
        "ledger is corrupted. ClockSkewed: the clock of its Kubernetes node is wrong."
    )
    since: Moment = Field(description="Time when the problem was first seen.")
    lag: int = Field(default=0, description="Number of committed transactions that the node lacked at that time.")


class AbsenceCause(OpenEnum):
    """The likely reason why a node that may be running takes no part in the service."""

    HUNG = "Hung"
    DISK_HUNG = "DiskHung"
    HOST_DOWN = "HostDown"
    DISCONNECTED = "Disconnected"
    REJECTS_ENTRIES = "RejectsEntries"
    TERMINATING = "Terminating"
    OTHER = "Other"
    """A value that this release does not know."""


class NodeAbsence(StatusModel):
    """Evidence that a node takes no part in the service. It does not prove that the node has terminated."""

    cause: AbsenceCause = Field(
        description="Likely cause. Hung: the process or its disk hangs. DiskHung: a sync of the ledger does not "
        "finish. HostDown: no working kubelet reports the node as running. Disconnected: the network fails. "
        "RejectsEntries: the node replies to the primary but does not follow it. Terminating: the node has not "
        "exited after its pod was deleted."
    )
    since: Moment = Field(description="Time since which the node has taken no part.")
    acknowledged: Internal[int] = Field(
        default=0, description="Last sequence number that the node had acknowledged. A later one restarts the wait."
    )


class NodePlatform(OpenEnum):
    """The platform that a node names in its attestation report."""

    VIRTUAL = "Virtual"
    SEV_SNP = "SEV-SNP"
    OTHER = "Other"


class WriteCheckResult(OpenEnum):
    """Whether a pod outside a node's runtime found the node's ledger on the volume."""

    PENDING = "Pending"
    FOUND = "Found"
    MISSING = "Missing"
    UNCHECKED = "Unchecked"
    OTHER = "Other"


class WriteCheck(StatusModel):
    """The check that a node's writes reach its volume. Some container runtimes give the pod only a copy of it."""

    result: WriteCheckResult = Field(
        description="Found: the transaction is on the volume. Missing: it is not. Unchecked: the check could not run."
    )
    at: Moment = Field(description="Time of the result.")
    runtime_class: str = Field(description="RuntimeClass of the node's pod.")
    tx_id: RecordedTxID | None = Field(
        default=None, description="Transaction to look for. The node wrote it and reported it as committed."
    )
    message: str | None = Field(default=None, description="Why the result is Missing or Unchecked.")


class NodeRecord(StatusModel):
    """The record of one CCF node. Each node has one pod at a time, one process and one CCF node ID."""

    name: str = Field(description="Name of the node. Its pod and its ConfigMap have the same name.")
    volume: str = Field(description="Name of the PVC that holds the node's ledger.")
    generation: int = Field(
        description="Generation of the volume that the node writes. A generation is a directory that only one node "
        "ever writes."
    )
    command: Command = Field(description="CCF command that the node was started with.")
    attempt: int | None = Field(
        default=None, description="Number of the recovery attempt that the node was created for."
    )
    join_target: Internal[str | None] = Field(
        default=None, description="Name of the node that this node joins through."
    )
    join_address: Internal[str | None] = Field(
        default=None,
        description="Address (host:port) that this node joins through. It is fixed when the node is planned.",
    )
    join_port: int | None = Field(
        default=None,
        description="Port on which this node accepts join requests and serves snapshots. It is fixed when the node is "
        "planned. Absent if a previous operator release planned the node without this port.",
    )
    dns_suffix: str | None = Field(
        default=None,
        description="Value of `spec.dnsSuffix` when the node was planned. If absent, the node publishes its name in "
        "cluster DNS.",
    )
    awaits_dns: bool | None = Field(
        default=None,
        alias="awaitsDNS",
        description="True for a joining node until its name under `dnsSuffix` resolves. Do not trust it before then.",
    )
    own_vm: bool | None = Field(
        default=None,
        alias="ownVM",
        description="True if the pod has its own VM. Any termination can then lose the node's last writes.",
    )
    has_one_worker: bool | None = Field(
        default=None,
        description="True if the node runs only one worker thread. A rekey then cannot race with a write, but the "
        "node stops responding while its disk hangs. It is fixed when the node is planned.",
    )
    durability: NodeDurability | None = Field(
        default=None, description="When the node's ledger reaches the disk. Absent if nothing syncs it."
    )
    closed_endpoints: list[str] | None = Field(
        default=None,
        description="Paths that the node rejects on the client port. They are fixed when the node is planned. Absent "
        "if they are unknown, or if a previous operator release planned the node without closing any.",
    )
    service_certificate: Internal[str | None] = Field(
        default=None, description="Certificate (PEM) of the service that the node joins or, for a candidate, recovers."
    )
    planned_at: Moment = Field(
        description="Time when the operator planned the node. The operator records a node before it creates the pod."
    )
    first_planned_at: Internal[Moment | None] = Field(
        default=None, description="Value of `plannedAt` before a clock was set back. It identifies the node's pod."
    )
    pod_uid: Internal[str | None] = Field(
        default=None, description="UID of the node's pod. Set after the pod is created."
    )
    staging: Internal[Staging | None] = Field(
        default=None,
        description="Set if a staging pod prepares the volume instead of an init container. It is fixed when the node "
        "is planned. Until the node's own pod exists, the other fields describe the staging pod.",
    )
    preferred_host: Internal[str | None] = Field(
        default=None,
        description="Kubernetes node that the pod prefers, usually because the volume was still attached to it.",
    )
    move_deadline: Internal[Moment | None] = Field(
        default=None, description="Deadline for scheduling a joining node whose volume may have to change hosts."
    )
    placement: Internal[Placement | None] = Field(
        default=None,
        description="Guidance for the scheduler. It is fixed when a joining node is planned. Absent if the operator "
        "could not list the Kubernetes nodes.",
    )
    machine: Machine | None = Field(default=None, description="The Kubernetes node that the pod was scheduled on.")
    started_at: Moment | None = Field(
        default=None, description="Time when the operator first saw the `ccf` container running."
    )
    pod_ip: str | None = Field(
        default=None,
        alias="podIP",
        description="Last known IP address of the pod. If the pod is rejected, the operator checks this address for a "
        "running node.",
    )
    node_id: str | None = Field(
        default=None,
        description="CCF node ID, which is the SHA-256 digest of the node's public key. It is recorded when the node "
        "first responds, or from the log of a joining node that does not.",
    )
    ccf_version: str | None = Field(default=None, description="CCF version that the node reports.")
    platform: NodePlatform | None = Field(
        default=None,
        description="Platform that the node names in its attestation report. The operator does not verify the "
        "report. Virtual protects nothing. Absent until the node has joined and reported it.",
    )
    image_version: Internal[str | None] = Field(
        default=None,
        description="CCF version of the image when the node was planned. The node's configuration is written for this "
        "version. Absent if the version was unknown.",
    )
    snapshot_interval_ms: Internal[int | None] = Field(
        default=None,
        description="Interval in milliseconds at which the node creates snapshots while it is the primary. It is "
        "fixed when the node is planned. If absent, only the number of transactions triggers snapshots.",
    )
    snapshot_limit: Internal[int | None] = Field(
        default=None,
        description="Number of snapshots above which the node deletes its oldest. It is fixed when the node is "
        "planned. If absent, only scrubs delete the node's snapshots.",
    )
    least_ledger_bytes: Internal[int | None] = Field(
        default=None,
        description="For a joining node, the known size of the ledger in bytes when the node was planned. The node "
        "does not start if its volume has no space for the part that it lacks.",
    )
    certificate_expires_at: Moment | None = Field(
        default=None, description="Expiry time of the certificate that the node presents."
    )
    joined_at: Moment | None = Field(
        default=None, description="Time when the node was first seen to be trusted and caught up with its service."
    )
    unhealthy: Unhealthy | None = Field(
        default=None, description="A problem for which the operator replaces the node if it persists."
    )
    replaces_unhealthy: Internal[bool | None] = Field(
        default=None, description="Whether the node joined in place of an unhealthy or absent node."
    )
    absence: NodeAbsence | None = Field(
        default=None,
        description="Set while the node takes no part in the service. After 30 seconds, the node counts as failed.",
    )
    silence: Silence | None = Field(
        default=None,
        description="Set while the node's container is running but the node does not respond to the operator.",
    )
    unregistered_since: Internal[Moment | None] = Field(
        default=None,
        description="For a responsive joining node, the time since which the primary has had no record of it. The "
        "node may be unable to reach the node that it joins through.",
    )
    rolled_back_since: Moment | None = Field(
        default=None,
        description="For a node that reports that it has joined, the time since which the primary has continuously "
        "had no record of it. The transaction that added the node was rolled back, and CCF does not retry the join.",
    )
    state: PodState | None = Field(
        default=None,
        description="State of the node's pod. Attaching: its volumes and network are being prepared. Pulling: it is "
        "waiting for an image. Creating: it is waiting for a container. Staging: the init container is running. "
        "Staged: the init container has succeeded, and CCF has not started yet. Rejected: the pod has finished, but "
        "no container was reported as terminated.",
    )
    state_since: Moment | None = Field(default=None, description="Time when the pod entered its current state.")
    staged: StageProgress | None = Field(
        default=None, description="Progress of the init container. Set while it is running and reports progress."
    )
    tries: Internal[int] = Field(
        default=0, description="Number of earlier nodes that were planned in this node's place and never started."
    )
    image: str | None = Field(
        default=None,
        description="Image of the `ccf` container. It is fixed when the node is planned. Absent if a previous "
        "operator release planned the node.",
    )
    host_data: str | None = Field(
        default=None,
        description="SHA-256 digest of the security policy that the operator gave the node's pod. It is not read from "
        "the node's attestation report.",
    )
    entrypoint: Internal[list[str]] = Field(
        default_factory=list,
        description="Command of the `ccf` container, without the arguments that the operator adds. It is fixed when "
        "the node is planned.",
    )
    spec_digest: Internal[str | None] = Field(
        default=None,
        description="Digest of the spec fields that determine the node's objects. The operator creates the objects "
        "only from a spec with this digest. If the digest changes before the node starts, the node is replaced.",
    )
    revision: Internal[str | None] = Field(
        default=None,
        description="Digest of the spec fields whose change causes a running node to be replaced.",
    )
    stage_image: Internal[str | None] = Field(
        default=None, description="Image of the init container. It is fixed when the node is planned."
    )
    serving: bool = Field(
        default=False,
        description="Whether the node serves clients, or will serve them as soon as its `backfill` is complete.",
    )
    stop: StopReason | None = Field(
        default=None, description="Why the operator is stopping the node. Absent while the node should keep running."
    )
    fallback: Fallback | None = Field(default=None, description="Why the node reads or copies a whole ledger.")
    history: Internal[LedgerHistory | None] = Field(
        default=None,
        description="Settings that let the node start from a snapshot. If absent, a joining node copies the entire "
        "ledger.",
    )
    backfill: Backfill | None = Field(
        default=None,
        description="Set while the node's volume may lack the ledger before its snapshot. Until the backfill has "
        "copied that ledger, the node receives no client traffic and its volume cannot be used for recovery.",
    )
    write_check: WriteCheck | None = Field(
        default=None, description="Whether the node's writes reach its volume. Set only if its pod has a RuntimeClass."
    )
    started_from: Internal[str | None] = Field(
        default=None,
        description="For the first node of a service, a digest of the spec and the files that it started from. If the "
        "node fails, the operator starts another one only after they change.",
    )
    ended: Ended | None = Field(default=None, description="Proof that the node has terminated.")
    alive_evidence: str | None = Field(
        default=None,
        description="Evidence that the node is still running even though it was declared terminated. The operator "
        "then distrusts every such declaration about its Kubernetes node. The evidence ends when the kubelet reports "
        "the termination, when the node runs normally again, or when an Abort decision names it in stoppedNodes.",
    )
    sightings: Internal[int | None] = Field(
        default=None,
        description="How many times the node has received aliveEvidence. It tells new evidence from earlier evidence.",
    )
    may_share_boot: Internal[bool | None] = Field(
        default=None,
        description="True if, after the Kubernetes node was declared lost, a candidate that has since terminated "
        "staged the volume under the same boot ID or an unknown one. Absent if the boot IDs were not compared.",
    )
    released: Internal[bool] = Field(
        default=False,
        description="Whether the node's termination is recorded and the finalizer of its pod has been removed.",
    )
    note: str | None = Field(default=None, description="Additional information about the node for administrators.")

    @property
    def serves_complete_ledger(self) -> bool:
        """Return whether the node is serving and its volume needs no backfill."""
        return self.serving and self.backfill is None

    @property
    def pod_name(self) -> str:
        """Return the name of the node's current pod, which may be its staging pod."""
        return self.name if self.staging is None or self.has_own_pod else names.staging_pod(self.name)

    @property
    def has_own_pod(self) -> bool:
        """Return whether `pod_uid` is that of the pod that runs CCF, and not that of a staging pod."""
        return self.pod_uid is not None and (self.staging is None or self.pod_uid != self.staging.pod_uid)
