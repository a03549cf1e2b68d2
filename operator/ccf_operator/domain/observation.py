"""Defines what one reconcile observes in the cluster and on the CCF nodes.

This immutable data is the only input of a decision. The code that builds a view makes the message of another program
one printable line of limited length (`model.text.quoted`), so that rules can quote it anywhere.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from enum import StrEnum
from functools import lru_cache

from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.api.decision import CCFRecoveryDecisionSpec
from ccf_operator.api.durability import Durability
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.reasons import MemberReason
from ccf_operator.api.rollout_status import Revision
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.site_status import ArchiveMemory
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.failure_log import lacks_task_failure, refused_attestation
from ccf_operator.ccf.governance.state import GovernanceState, ProposalState
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.constitution.opening import Evaluation
from ccf_operator.contract.archive import ArchiveReport
from ccf_operator.contract.volume_annotation import VolumeAnnotation, read_annotation
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.effects import Effect, NodeRequest, PublishEvent
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.model.allowed_secrets import ALL_SECRETS, AllowedSecrets
from ccf_operator.model.labels import ARCHIVE_ANNOTATION, HOSTNAME, READERS, ROLE, VOLUME, VOLUME_ANNOTATION, ZONE
from ccf_operator.model.names import NetworkRef, volume_scanner
from ccf_operator.model.node_proxy import ProxySettings
from ccf_operator.model.txid import TxID

FINAL_PHASES = frozenset({"Failed", "Succeeded"})
"""The phases that a pod never leaves. They do not prove that its containers have exited."""


@dataclass(frozen=True)
class Terminated:
    """The kubelet's report that a container has terminated.

    `message` is the container's output, unchanged for the code that parses it. Show it only as `quoted` text.
    """

    exit_code: int
    reason: str = ""
    message: str = ""
    finished_at: datetime | None = None

    @property
    def is_out_of_memory(self) -> bool:
        """Whether the container exceeded its memory limit."""
        return self.reason == "OOMKilled"


@dataclass(frozen=True)
class ContainerView:
    """The state of one container. If no field is set, the kubelet has not reported the container."""

    running: bool = False
    ready: bool = False
    """Whether later containers of the pod can start. This has no meaning for a terminated container."""
    started_at: datetime | None = None
    terminated: Terminated | None = None
    waiting_reason: str | None = None
    waiting_message: str | None = None


def staged_with(report: str) -> ContainerView:
    """Return the view of a `stage` container that has succeeded in another pod."""
    return ContainerView(terminated=Terminated(0, "Completed", report))


@dataclass(frozen=True)
class ReadProgress:
    """The progress of a running `stage` container: bytes read, total bytes, and the current file."""

    done: int
    total: int
    file: str = ""
    awaits_history: bool = False
    """Whether the container is waiting for or receiving ledger files that its volume lacks."""


@dataclass(frozen=True)
class SyncReport:
    """The seconds since a `sync` container's last known successful sync, and the problem that it has now, if any."""

    age: float
    problem: str | None = None

    @property
    def is_overdue(self) -> bool:
        """Whether the age is too high to be explained by a busy disk or by one lost request."""
        return self.age > 10


@dataclass(frozen=True)
class ProbeOutput:
    """The start of a pod's log, such as an image's version, or the reason why the log could not be read."""

    text: str | None = None
    problem: str = ""
    task_failure: str | None = None
    """Why a node aborted, if the end of its log was read instead of the start, and has the cause."""
    join_error: str | None = None
    """Why a stuck joiner's last request failed, if the end of its log was read and says so."""


@dataclass(frozen=True)
class StallLog:
    """What a node's log shows while commits are stalled. The defaults mean that it has shown nothing so far."""

    has_refusal: bool = False
    """Whether a backup has just failed to decrypt an entry."""
    new_secrets: frozenset[int] = frozenset()
    """The seqnos from which the primary's new ledger secrets apply."""
    is_unreadable: bool = False


@dataclass(frozen=True)
class NotReady:
    """The kubelet's explanation of why a pod is not Ready, and when that began."""

    reason: str
    message: str
    since: datetime | None = None


@dataclass(frozen=True)
class PodView:
    """One pod of the network.

    `stage` is the init container, and `ccf` runs CCF. A container has an empty view if the pod does not have it or the
    kubelet has not reported it.
    """

    name: str
    uid: str
    labels: Mapping[str, str]
    finalizers: tuple[str, ...]
    deleting: bool
    created_at: datetime
    phase: str
    ready: bool
    """Whether the pod is Ready, or would be without `sidecars`."""
    ip: str | None
    machine: str | None
    owner_uid: str | None
    """The UID of the owning CCFNetwork. Without a controller reference, this is the network that created the pod."""
    stage: ContainerView
    ccf: ContainerView
    unschedulable: str | None = None
    """The scheduler's message, if it could not schedule the pod."""
    scanner: ContainerView = ContainerView()
    """The only container of a helper pod that reads a volume."""
    sender: ContainerView = ContainerView()
    """The only container of a helper pod that sends ledger files."""
    reason: str = ""
    """The pod's `status.reason`, such as `NodeAffinity` or `Evicted`. It is usually empty."""
    message: str = ""
    """The pod's `status.message`."""
    disruption: str | None = None
    """The reason of the pod's `DisruptionTarget` condition, such as `PreemptionByScheduler`.

    It does not prove termination. The pod may keep running, and Kubernetes may remove the condition.
    """
    images: Mapping[str, str] = field(default_factory=dict)
    """The image of each container and init container, by container name."""
    spec_digest: str | None = None
    """The digest of the pod's inputs, recorded when it was created (`domain.spec_digests`)."""
    revision: Revision | None = None
    """The revision of a node, recorded when its pod was created. A rollout replaces nodes of other revisions."""
    join_target: str | None = None
    """The node that a joiner joins through, recorded when its pod was created."""
    join_port: int | None = None
    """The port of the node's interface for joiners, if it has one."""
    others: Mapping[str, ContainerView] = field(default_factory=dict)
    """The containers that other software has injected into the pod."""
    may_exit: frozenset[str] = frozenset()
    """The init containers, and the containers that the kubelet always restarts. The pod can be Ready after an exit."""
    sidecars: Mapping[str, ContainerView] = field(default_factory=dict)
    """The containers from `spec.pods.sidecars`."""
    has_deadline: bool = False
    """Whether the pod has the deadline that `StopSidecars` sets."""
    expires_at: datetime | None = None
    """When the kubelet stops the pod because of any other `activeDeadlineSeconds`, such as one that a policy added."""
    has_controller: bool = True
    """Whether the pod has a controller owner reference. A cluster restore may have removed it."""
    not_ready: NotReady | None = None
    """The kubelet's explanation, if it reports that the pod is not Ready."""
    claim: str | None = None
    """The name of the PVC that the pod spec mounts."""
    generation: int | None = None
    """The volume generation that a node's pod mounts for writing, or None if it mounts none."""
    image_digest: str | None = None
    """The digest (`sha256:…`) of the `ccf` container's image, if the kubelet has reported it."""
    run_as_user: int | None = None
    """The user ID that the containers run as."""
    runtime_class: str | None = None
    safe_to_evict: str | None = None
    """The value of the Cluster Autoscaler's annotation."""
    manages_safe_to_evict: bool = False
    """Whether the operator has set that annotation."""
    dns_suffix: str | None = None
    """The suffix of the name that a node publishes, or None if it publishes its name in cluster DNS."""
    own_vm: bool = False
    """Whether a node's pod has its own VM."""
    has_one_worker: bool = False
    durability: Durability = Durability.NONE
    """The durability that a node's pod was created for."""
    syncer: ContainerView | None = None
    """The sidecar that syncs the ledger periodically, or None if the pod does not have it."""
    is_staging: bool = False
    """Whether this is a staging pod, which runs only `stage` (`domain.staging_pods`)."""
    follows_staging_pod: bool = False
    """Whether this is a node's pod without an init container. `stage` then shows the result of the staging pod."""
    is_gated: bool = False
    """Whether the pod has the operator's scheduling gate. Such a pod has never run."""
    may_be_copy: bool = False
    """Whether this helper pod is a copy, or was never confirmed as the original (`contract.original_pod`)."""
    has_lost_sandbox: bool = False
    """Whether the pod stays Pending because it lost its sandbox while starting. This does not prove termination."""
    grace_ends_at: datetime | None = None
    """When the kubelet kills the containers of a pod that is being deleted."""
    is_in_ambient_mesh: bool = False
    """Whether Istio's ambient mode carries the pod's traffic."""
    proxy: ProxySettings | None = None
    """The proxy variables of the `ccf` container, if it may have a proxy."""

    @property
    def has_finished_staging(self) -> bool:
        """Whether this is a staging pod whose success the kubelet has reported."""
        return self.is_staging and self.stage.terminated is not None and self.stage.terminated.exit_code == 0

    @property
    def volume(self) -> str | None:
        """The name of the mounted volume. The pod spec takes priority over the label, which anyone can edit."""
        return self.claim or self.labels.get(VOLUME)

    @property
    def is_blocked_by_injected_container(self) -> bool:
        """Whether an injected container is running and keeps the operator's containers from starting."""
        begun = any(one.running or one.terminated is not None for one in (self.stage, self.ccf, self.scanner))
        return not begun and any(one.running and not one.ready for one in self.others.values())

    @property
    def every_container(self) -> Mapping[str, ContainerView]:
        """All containers by name, including injected ones."""
        ours = {"stage": self.stage, "ccf": self.ccf, "scanner": self.scanner, "sync": self.syncer or ContainerView()}
        return {
            **{name: view for name, view in ours.items() if view != ContainerView()},
            **self.sidecars,
            **self.others,
        }


@dataclass(frozen=True)
class VolumeSnapshotView:
    """One VolumeSnapshot.

    `taken` means that later writes to the volume are not included. `ready` means that volumes of at least
    `restore_size` can be created from it. `error` is the last error from the storage driver or the snapshot controller.
    """

    name: str
    uid: str
    taken: bool = False
    ready: bool = False
    error: str | None = None
    restore_size: str | None = None
    backup_uid: str | None = None
    """The UID of the CCFBackup that the VolumeSnapshot belongs to."""
    network: str | None = None
    """The name of the network whose volume the operator took the snapshot of."""
    volume: str | None = None
    """The name of the source PVC. A VolumeSnapshot that a cluster restore tool imported has none."""
    taken_at: datetime | None = None
    """The time of the snapshot, as the storage driver reports it."""


@dataclass(frozen=True)
class EventView:
    """A Kubernetes event about one object. Events can repeat, so it has a first and a last time."""

    reason: str
    message: str
    first_at: datetime
    last_at: datetime
    awaits_authorizer: bool = False
    """Whether a kubelet failed only because it saw the pod before the API server's node authorizer did."""
    at_attach_limit: bool = False
    """Whether the storage driver reports that the Kubernetes node cannot attach another volume."""
    hides_cause: bool = False
    """Whether the storage driver only declined to retry yet, so that an earlier event has the cause."""


@dataclass(frozen=True)
class PendingResize:
    """The PVC condition `FileSystemResizePending`: the disk has grown, and a kubelet must grow its file system."""

    message: str
    since: datetime | None


@dataclass(frozen=True)
class ClaimView:
    """One PersistentVolumeClaim of the network."""

    name: str
    uid: str
    phase: str
    volume_name: str | None
    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    deleting: bool = False
    reclaim_policy: str | None = None
    version: str | None = None
    """The `resourceVersion` of the PVC."""
    requested: str = ""
    """The requested size, as a Kubernetes quantity."""
    capacity: str = ""
    """The actual size of the volume, as Kubernetes reports it."""
    expansion_problem: str | None = None
    """The message from the storage driver or a kubelet that explains why the volume is not expanding."""
    pending_resize: PendingResize | None = None
    storage_class: str | None = None
    access_modes: tuple[str, ...] = ()


@dataclass(frozen=True)
class KubeServiceView:
    """One Kubernetes Service. `has_address` and `port_errors` describe its load balancer."""

    name: str
    uid: str
    type: str
    ports: frozenset[int]
    deleting: bool
    has_address: bool
    port_errors: tuple[str, ...]


@dataclass(frozen=True)
class CSIVolume:
    """How a storage driver identifies a disk."""

    driver: str
    handle: str


@dataclass(frozen=True)
class PersistentVolumeView:
    """One PersistentVolume.

    `claim` is the namespace and name of its PVC. `claim_uid` is None if the volume has no PVC, or is reserved for any
    PVC with that name. `capacity` is a Kubernetes quantity.
    """

    name: str
    uid: str
    reclaim_policy: str
    deleting: bool = False
    claim: tuple[str, str] | None = None
    claim_uid: str | None = None
    storage_class: str = ""
    capacity: str = ""
    access_modes: tuple[str, ...] = ()
    affinity: tuple[Mapping[str, frozenset[str]], ...] | None = None
    """The label values that each term of its node affinity accepts, or None if it has no node affinity."""
    csi: CSIVolume | None = None


@dataclass(frozen=True)
class MachineView:
    """One Kubernetes Node."""

    name: str
    uid: str
    ready: bool
    boot_id: str | None
    out_of_service: bool
    """Whether it has the taint `node.kubernetes.io/out-of-service`, which declares that it is shut down."""
    cordoned: bool = False
    """Whether it is marked unschedulable, for example during a drain."""
    deleting: bool = False
    """Whether the Node object is being deleted but still has a finalizer."""
    labels: Mapping[str, str] = field(default_factory=dict)

    @property
    def zone(self) -> str | None:
        """The zone, or None if the Kubernetes node has no zone label."""
        return self.labels.get(ZONE)


@dataclass(frozen=True)
class HostView:
    """A Kubernetes node that matches the network's node selector, whether or not the network uses it."""

    name: str
    domains: Mapping[str, str]
    """Its labels for the zone and for the topology keys in the spec."""
    schedulable: bool = True
    """Whether it is Ready, is not being drained, and has only taints that the network's pods tolerate."""
    labels: Mapping[str, str] = field(default_factory=dict, compare=False)

    def domain(self, key: str) -> str | None:
        """Return its domain for a topology key, or None if it lacks that label."""
        return self.name if key == HOSTNAME else self.domains.get(key)

    @property
    def group(self) -> tuple[object, ...]:
        """A value that is equal for Kubernetes nodes that are interchangeable for placement."""
        return self.schedulable, *sorted(self.domains.items())


@dataclass(frozen=True)
class MemberFiles:
    """A consortium member, with the contents of the files that the spec refers to."""

    name: str
    certificate: str
    encryption_public_key: str | None
    data: object | None
    recovery_role: str | None


@dataclass(frozen=True)
class PolicyInputs:
    """The security policies of a confidential network."""

    texts: Mapping[str, str] = field(default_factory=dict, repr=False)
    """The available policies by digest: the one in the user's ConfigMap, and saved ones that new nodes may need."""
    given: str | None = None
    """The digest of the policy in the user's ConfigMap, or None if `problem` explains why it is unusable."""
    problem: str = ""
    copies: frozenset[str] = frozenset()
    """The names of the ConfigMaps in which the operator has saved policies."""


@dataclass(frozen=True)
class SpecReferences:
    """The contents of the files that the spec refers to. `problems` lists those that are missing or invalid."""

    constitution: tuple[tuple[str, str], ...] = ()
    members: tuple[MemberFiles, ...] = ()
    problems: tuple[str, ...] = ()
    as_written: SpecReferences | None = field(default=None, repr=False, compare=False)
    """The same files before they were decoded and serialized again. Only `first_node_digest` may use them, because
    they can contain a private key."""
    policy: PolicyInputs = field(default_factory=PolicyInputs)

    def with_policy(self, policy: PolicyInputs) -> SpecReferences:
        """Return these references with the security policies, and with their problem if they have one."""
        return replace(self, policy=policy, problems=(*self.problems, *filter(None, [policy.problem])))


@dataclass(frozen=True)
class DecisionView:
    """A CCFRecoveryDecision for this network. `state` and `message` come from its status and are empty until then."""

    name: str
    uid: str
    created_at: datetime
    spec: CCFRecoveryDecisionSpec
    manager: str | None = None
    state: str | None = None
    message: str = ""
    legacy_refusal_at: datetime | None = None
    """When an earlier release refused the decision without setting the Stalled condition."""


@dataclass(frozen=True)
class ArchiveView:
    """The CCFArchive that applies to a network. `tx_id` and `service` are the last end that its status shows."""

    name: str
    spec: CCFArchiveSpec
    tx_id: TxID | None = None
    service: str | None = None


@dataclass(frozen=True)
class ShareReport:
    """A report from a member's kubectl plugin that CCF accepted the member's recovery share.

    `service` is the service key, and `member` is the member ID. At that time, CCF had `submitted` of `threshold`
    shares. `at` is when the API server received the report.
    """

    service: str
    member: str
    submitted: int
    threshold: int
    at: datetime


@dataclass(frozen=True)
class OperatorMemberView:
    """The operator member as its Secret describes it. This never contains the private key.

    `problem` and `detail` explain why the Secret is unusable. `refused` maps the token of each signed message to CCF's
    refusal, for the lifetime of this operator process.
    """

    secret: str
    member_id: str | None = None
    problem: MemberReason | None = None
    detail: str = ""
    refused: Mapping[str, str] = field(default_factory=dict)
    evaluation: Evaluation | None = None
    """Whether the other members in this observation could open a recovered service, or None if not known yet."""


@dataclass(frozen=True)
class OperatorView:
    """The operator's own location and its connectivity to CCF nodes.

    `pods` and `networks` count the Ready pods that the operator watches and their networks. `unreached_since` is the
    time since which it has reached no node. It is None if any node responds or no pod is Ready. `pod`, `namespace` and
    `machine` locate the operator, and are empty if unknown.
    """

    pod: str = ""
    namespace: str = ""
    machine: str = ""
    pods: int = 0
    networks: int = 0
    unreached_since: datetime | None = None


class Resolution(StrEnum):
    """The result of the operator's DNS lookup of a node's name."""

    ADDRESS = "Address"
    NO_IPV4 = "NoIPv4"
    UNKNOWN = "Unknown"
    NO_ANSWER = "NoAnswer"


@dataclass(frozen=True)
class NamesView:
    """The results of the operator's DNS lookups. `of` maps each queried name to its result.

    `search_domain` is the cluster domain in the operator's resolver configuration, or None if there is none.
    """

    of: Mapping[str, Resolution] = field(default_factory=dict)
    search_domain: str | None = None


class JoinPort(StrEnum):
    """The result of a TLS handshake on the join port of a node that serves the members."""

    OPEN = "Open"
    CLOSED = "Closed"
    PENDING = "Pending"
    """The first handshake is taking longer than it does on an open port."""


@dataclass(frozen=True)
class RefusedEffect:
    """A requested effect whose last try was refused.

    `about` is the object as `Kind name`, and `since` is the time of the first refusal. `passing` means that the refusal
    is probably transient, so it is reported only if it persists. `has_different_inputs` means that the network already
    has an object with this name, created from different inputs.
    """

    effect: Effect
    source: ObstacleSource
    about: str
    reason: str
    message: str
    since: datetime
    passing: bool = False
    has_different_inputs: bool = False
    repeated_for: timedelta = timedelta()
    """The time from the first to the last of the consecutive tries that were refused for this `reason`."""
    ledger_used_by: NetworkRef | None = None
    """The other network that continues the same ledger, if that is why the effect was refused."""


@dataclass(frozen=True)
class RequestFailure:
    """The node that did not carry out a request, and its answer."""

    node: str
    answer: UnusableAnswer


@dataclass(frozen=True)
class Observation:
    """Everything that one reconcile has observed about one network.

    Lists come from fresh reads and not from caches. `answers` holds the answers of each running node by pod name.
    `machines` is None if the Kubernetes nodes could not be read.
    """

    now: datetime
    namespace: str
    name: str
    uid: str
    generation: int
    deleting: bool
    spec: EffectiveSpec
    """The spec with the effective user ID (`domain.membership.volume_user`) and default durability filled in."""
    status: NetworkStatus
    inputs: SpecReferences
    pods: Mapping[str, PodView]
    claims: Mapping[str, ClaimView]
    config_maps: frozenset[str]
    """The names of the nodes' ConfigMaps."""
    machines: Mapping[str, MachineView] | None
    """The existing Kubernetes nodes among those that `machines_to_read` selects. Any other one was not read."""
    answers: Mapping[str, NodeAnswers]
    deleted_machines: frozenset[str] = frozenset()
    """The selected Kubernetes nodes that do not exist."""
    hosts: tuple[HostView, ...] | None = None
    """The Kubernetes nodes that the network could use, or None if the operator may not watch Kubernetes nodes.

    They come from the watch and can be stale. In a large cluster, they include only some of the interchangeable ones,
    and every one that the network uses.
    """
    persistent_volumes: Mapping[str, PersistentVolumeView | None] = field(default_factory=dict)
    """The current and former PersistentVolumes of the PVCs, by name.

    A value of None means that the volume does not exist. A missing key means that it could not be read.
    """
    volume_snapshots: Mapping[str, VolumeSnapshotView] = field(default_factory=dict)
    """The VolumeSnapshots that candidates wait for, by name, if they exist and could be read."""
    services: Mapping[str, KubeServiceView] | None = None
    """The Services that the network owns, by name, or None if they have never been read."""
    are_services_stale: bool = False
    """Whether `services` is from an earlier reconcile, because the read failed."""
    responding_without_pod: frozenset[str] = frozenset()
    """The nodes that were declared lost and have no pod, but still respond at their last addresses."""
    namespace_terminating: bool = False
    """Whether the namespace is being deleted, so that no object can be created in it."""
    identity: IdentityView | None = None
    """The service identity that is published for clients, or None if none is published."""
    requested_user: int | None = None
    """The value of `spec.pods.runAsUser` in the CCFNetwork itself, or None if it was not read."""
    cluster_domain: str = "cluster.local"
    allowed_secrets: AllowedSecrets = ALL_SECRETS
    stage_image: str = ""
    """The `stage` image for new pods. It is empty if unknown."""
    name_taken: tuple[str, ...] = field(default=())
    """The objects that have a name that this network needs, but another owner."""
    config_map_digests: Mapping[str, str] = field(default_factory=dict)
    """The recorded input digest of each node ConfigMap that has one, by name (`domain.spec_digests`)."""
    ownerless_config_maps: Mapping[str, str] = field(default_factory=dict)
    """The UIDs of this network's node ConfigMaps that have no controller reference, by name."""
    decisions: tuple[DecisionView, ...] = ()
    """The CCFRecoveryDecisions for this network, oldest first."""
    schedules: Mapping[str, BackupLocation] = field(default_factory=dict)
    """The searchable destinations of the network's CCFBackupSchedules, by name. Read only until the service opens."""
    archive: ArchiveView | None = None
    """The oldest CCFArchive that names the network. A failed read never appears as None."""
    archive_reports: Mapping[str, ArchiveReport] = field(default_factory=dict)
    """The last report of each running archiver and follower, by pod name."""
    share_reports: tuple[ShareReport, ...] = ()
    """The recovery share reports that the API server still has. They are read only while shares are needed."""
    published: frozenset[PublishEvent] = frozenset()
    """The events that this operator process has published, or that were permanently refused."""
    refusals: tuple[RefusedEffect, ...] = ()
    """The effects that are still requested and were refused on their last try."""
    are_writes_slow: bool = False
    """Whether a write to the API server is slow now, or was slow a short while ago."""
    request_failures: Mapping[NodeRequest, RequestFailure | None] = field(default_factory=dict)
    """The outcome of the last request of each kind. None means success. A kind is absent until it is first sent."""
    events: Mapping[str, tuple[EventView, ...]] = field(default_factory=dict)
    """The Kubernetes events of pods, PVCs and Services that have made no progress for a while, by object UID."""
    default_classes: Mapping[str, str] = field(default_factory=dict)
    """By the UID of a Pending PVC, the StorageClass that it would get if it were created now. Absent if unknown."""
    fixed_size_claims: frozenset[str] = frozenset()
    """The UIDs of the full PVCs of candidates whose StorageClass is known to forbid expansion."""
    governance: GovernanceState | None = None
    """The members and proposals that the agreed primary reported.

    The primary can belong to an open, an opening or a recovering service. The value is None if there is no known
    primary, or if nothing depends on this information.
    """
    allowed_host_data: frozenset[str] = frozenset()
    """The SEV-SNP host data in the join policy. It is read only while a new security policy waits to be rolled out."""
    read: Mapping[str, ReadProgress] = field(default_factory=dict)
    """The progress that each running `stage` container reported, by pod name."""
    syncs: Mapping[str, SyncReport] = field(default_factory=dict)
    """The last report of each running `sync` container, by pod name."""
    probes: Mapping[str, ProbeOutput] = field(default_factory=dict)
    """The logs of terminated image probe pods, and of refused or unidentified joiners, by pod UID."""
    stall_logs: Mapping[str, StallLog] = field(default_factory=dict)
    """What the logs have shown since commits stalled, by node name."""
    join_ports: Mapping[str, JoinPort] | None = None
    """The last probe of each node, by name, or None if the operator creates no NetworkPolicies."""
    is_disposable: bool = False
    """Whether the plugin created the network for development or for a drill."""
    answer_age: timedelta = timedelta()
    """The longest time that can have passed between any of the `answers` and `now`."""
    committed: HighWaterMark | None = None
    """The greatest committed TxID that nodes reported between reconciles, if they were polled."""
    operator: OperatorView = OperatorView()
    names: NamesView = NamesView()
    watched_since: datetime | None = None
    """The time since which this operator has watched the network continuously, or None if unknown."""
    operator_member: OperatorMemberView | None = None
    """The member in `spec.governance.operatorMember`, or None if the spec sets none."""

    @property
    def open_proposals(self) -> tuple[ProposalState, ...] | None:
        """All open proposals, or None if they were not read completely. Any proposal may then be open."""
        state = self.governance
        return None if state is None or state.problem else state.proposals

    def refusal(self, *kinds: type[Effect], of: str) -> RefusedEffect | None:
        """Return a refused effect of one of these kinds for the node, pod or volume with this name."""
        return next(
            (
                one
                for one in self.refusals
                if isinstance(one.effect, kinds) and one.effect.subject is not None and one.effect.subject.name == of
            ),
            None,
        )


_read_annotation = lru_cache(maxsize=64)(read_annotation)
"""This is cached because a reconcile reads the annotation of each PVC about six times."""


def memory_on(claim: ClaimView) -> ArchiveMemory | None:
    """Return what a PVC remembers of the archive. The result is shared, so do not change it."""
    return _parse_memory(text) if (text := claim.annotations.get(ARCHIVE_ANNOTATION)) else None


@lru_cache(maxsize=64)
def _parse_memory(text: str) -> ArchiveMemory:
    try:
        return ArchiveMemory.model_validate_json(text)
    except ValueError:  # Any text shows that the volume belongs to a site, whose recovery needs a claim.
        return ArchiveMemory()


def annotation_on(claim: ClaimView) -> VolumeAnnotation | None:
    """Return the parsed ledger annotation of a PVC.

    The result is cached and shared. Copy it before you change it or store it in a status.
    """
    return _read_annotation(claim.annotations.get(VOLUME_ANNOTATION))


def scanner_name(observation: Observation, claim_uid: str) -> str:
    """Return the name of the pod that scans a PVC."""
    return volume_scanner(observation.name, claim_uid)


def is_attestation_refused(pod: PodView) -> bool:
    """Return whether a pod's node exited because the service rejected its attestation."""
    return pod.ccf.terminated is not None and refused_attestation(pod.ccf.terminated.message) is not None


def is_abort_unexplained(pod: PodView) -> bool:
    """Return whether a pod's node aborted, and only a longer part of its log than the kubelet's report says why."""
    return pod.ccf.terminated is not None and lacks_task_failure(pod.ccf.terminated.message)


def only_reads(pod: PodView) -> bool:
    """Return whether a pod is a helper pod that writes no ledger."""
    return pod.labels.get(ROLE) in READERS
