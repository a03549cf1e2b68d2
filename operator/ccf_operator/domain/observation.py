"""What a pass has seen of the cluster and the CCF nodes: plain, frozen data, the only input of every decision."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from functools import lru_cache

from ccf_operator.api.decision import CCFRecoveryDecisionSpec
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.reasons import MemberReason
from ccf_operator.api.rollout_status import Revision
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.failure_log import refused_attestation
from ccf_operator.ccf.governance.state import GovernanceState
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.contract.volume_annotation import VolumeAnnotation, read_annotation
from ccf_operator.domain.effects import Effect, NodeRequest, PublishEvent
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.model.labels import READERS, ROLE, VOLUME, VOLUME_ANNOTATION
from ccf_operator.model.names import earlier_volume_scanner, volume_scanner

FINAL_PHASES = frozenset({"Failed", "Succeeded"})
"""The phases that a pod never leaves. They do not prove that its containers have exited."""


@dataclass(frozen=True)
class Terminated:
    """The kubelet's report that a container has ended."""

    exit_code: int
    reason: str = ""
    message: str = ""
    finished_at: datetime | None = None


@dataclass(frozen=True)
class ContainerView:
    """State of one container of a pod; all unset: the kubelet has not reported it."""

    running: bool = False
    ready: bool = False
    """What comes after it in its pod need not wait for it; nothing is said of one that has ended."""
    started_at: datetime | None = None
    terminated: Terminated | None = None
    waiting_reason: str | None = None
    waiting_message: str | None = None


@dataclass(frozen=True)
class ReadProgress:
    """What a `stage` that runs says of its progress: bytes read, of how many, and the file it reads."""

    done: int
    total: int
    file: str = ""
    awaits_history: bool = False
    """Whether it waits for what its volume lacks of the ledger, or receives that."""


@dataclass(frozen=True)
class ProbeOutput:
    """The beginning of what a pod has printed, such as an image's version, or why that could not be read."""

    text: str | None = None
    problem: str = ""


@dataclass(frozen=True)
class NotReady:
    """Why a pod is not Ready, in the kubelet's words, and since when."""

    reason: str
    message: str
    since: datetime | None = None


@dataclass(frozen=True)
class PodView:
    """One pod of the network.

    `stage` is the init container, `ccf` the CCF process; a container the kubelet has not reported, or that the pod does
    not have, is an empty view.
    """

    name: str
    uid: str
    labels: Mapping[str, str]
    finalizers: tuple[str, ...]
    deleting: bool
    created_at: datetime
    phase: str
    ready: bool
    ip: str | None
    machine: str | None
    owner_uid: str | None
    """UID of the network object it belongs to: of its controller, or the one it was made for where it has none."""
    stage: ContainerView
    ccf: ContainerView
    unschedulable: str | None = None
    """The scheduler's message, if it could not place the pod."""
    scanner: ContainerView = ContainerView()
    """Of a pod that reads a volume: its one container."""
    reason: str = ""
    """Why it is in its phase, in the kubelet's or a controller's word (`NodeAffinity`, `Evicted`); mostly empty."""
    message: str = ""
    """The same in their sentence."""
    disruption: str | None = None
    """Why Kubernetes is about to end it: the reason of its condition `DisruptionTarget`, such as
    `PreemptionByScheduler`. It proves no end: the pod may run on, and the condition may be taken back."""
    images: Mapping[str, str] = field(default_factory=dict)
    """Image of each container, init containers too, by the containers' names."""
    spec_digest: str | None = None
    """Digest of what it is made of, as it was noted when it was created (`domain.spec_digests`)."""
    revision: Revision | None = None
    """Of a node: what it is replaced for when the spec wants another, as it was noted when it was created."""
    join_target: str | None = None
    """Of a joiner: the node it joins through, as it was noted when it was created."""
    join_port: int | None = None
    """Port of its node's interface for joiners, if it has one."""
    others: Mapping[str, ContainerView] = field(default_factory=dict)
    """Containers that others have put into the pod."""
    has_controller: bool = True
    """Whether an owner reference says whose it is; a restore may have taken that off."""
    not_ready: NotReady | None = None
    """Set where the kubelet says that the pod is not Ready, and why."""
    claim: str | None = None
    """Name of the claim that it mounts, by its spec."""
    generation: int | None = None
    """Of a node: the generation of its volume that it writes, by its spec; None: none is mounted to be written."""
    image_digest: str | None = None
    """Digest of the image that `ccf` runs, `sha256:…`, where its kubelet has reported it."""
    run_as_user: int | None = None
    """The user that its containers run as."""

    @property
    def volume(self) -> str | None:
        """Name of the volume that it mounts; its label says so, too, but anybody can change or remove that."""
        return self.claim or self.labels.get(VOLUME)

    @property
    def is_held_by_others(self) -> bool:
        """Whether a container that others have put before ours runs, and ours wait for it."""
        begun = any(one.running or one.terminated is not None for one in (self.stage, self.ccf, self.scanner))
        return not begun and any(one.running and not one.ready for one in self.others.values())

    @property
    def every_container(self) -> Mapping[str, ContainerView]:
        """All its containers by name, those of others included."""
        ours = {"stage": self.stage, "ccf": self.ccf, "scanner": self.scanner}
        return {**{name: view for name, view in ours.items() if view != ContainerView()}, **self.others}


@dataclass(frozen=True)
class VolumeSnapshotView:
    """A VolumeSnapshot. `taken`: what is written to the volume from now on is not in it; `ready`: volumes can be made
    of it, of `restore_size` at least; `error`: what the last try of the driver or its controller came to."""

    name: str
    uid: str
    taken: bool = False
    ready: bool = False
    error: str | None = None
    restore_size: str | None = None
    backup_uid: str | None = None
    """UID of the CCFBackup that it was made for."""


@dataclass(frozen=True)
class EventView:
    """A Kubernetes Event about one object: who writes it repeats it, so that it has a first and a last time."""

    reason: str
    message: str
    first_at: datetime
    last_at: datetime
    awaits_authorizer: bool = False
    """Whether a kubelet has failed only because it knew of the pod before the API server's node authorizer did."""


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
    """Kubernetes' resourceVersion."""
    requested: str = ""
    """The size it asks for, a quantity."""
    capacity: str = ""
    """The size that its volume has, as far as Kubernetes says."""
    expansion_problem: str | None = None
    """Why its volume does not grow, in the words of the storage driver or a kubelet."""
    storage_class: str | None = None


@dataclass(frozen=True)
class PersistentVolumeView:
    """One PersistentVolume.

    `claim` is namespace and name of the claim it is for and `claim_uid` that claim's UID, None where it is for none, or
    for whichever bears the name; `capacity` is a Kubernetes quantity.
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


@dataclass(frozen=True)
class MachineView:
    """One Kubernetes Node."""

    name: str
    uid: str
    ready: bool
    boot_id: str | None
    out_of_service: bool
    """It carries the taint `node.kubernetes.io/out-of-service`: a person's word that it is down."""
    cordoned: bool = False
    """No pod is placed on it any more: a person, or who drains it, has said so."""
    deleting: bool = False
    """Its Node object is being deleted; something waits for what runs there."""


@dataclass(frozen=True)
class MemberFiles:
    """A member of the consortium with its files resolved."""

    name: str
    certificate: str
    encryption_public_key: str | None
    data: object | None
    recovery_role: str | None


@dataclass(frozen=True)
class SpecReferences:
    """What the spec refers to, resolved; `problems` says what is missing or does not parse."""

    constitution: tuple[tuple[str, str], ...] = ()
    members: tuple[MemberFiles, ...] = ()
    problems: tuple[str, ...] = ()
    as_written: SpecReferences | None = field(default=None, repr=False, compare=False)
    """The same files before they were decoded and serialized again. Only `first_node_digest` may use them, because
    they can contain a private key."""


@dataclass(frozen=True)
class DecisionView:
    """A CCFRecoveryDecision about this network; `state` and `message` are of its status, None until that is written."""

    name: str
    uid: str
    created_at: datetime
    spec: CCFRecoveryDecisionSpec
    manager: str | None = None
    state: str | None = None
    message: str = ""


@dataclass(frozen=True)
class ShareReport:
    """A member's word, as its plugin gives it, that CCF has taken its recovery share.

    `service`: key of the service that took it; `member`: id; `submitted` of `threshold` shares were in then; `at`: when
    the API server was told.
    """

    service: str
    member: str
    submitted: int
    threshold: int
    at: datetime


@dataclass(frozen=True)
class OperatorMemberView:
    """The member whose key the operator may use, as its Secret shows it; never the key.

    `problem` and `detail` say why it cannot be used as far as the Secret tells. `refused` has CCF's words by the token
    of what was signed, as far as this life of the operator knows.
    """

    secret: str
    member_id: str | None = None
    problem: MemberReason | None = None
    detail: str = ""
    refused: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class OperatorView:
    """The operator that observes, and how far it reaches.

    `pods` of the `networks` that it watches are ready by the word of their kubelets; `unreached_since`: since when it
    has heard no node at all, None while it hears one or none is ready. `pod`, `namespace` and `machine` are its own,
    empty where it was not told.
    """

    pod: str = ""
    namespace: str = ""
    machine: str = ""
    pods: int = 0
    networks: int = 0
    unreached_since: datetime | None = None


class Resolution(StrEnum):
    """What the operator's resolver says of the name of a node."""

    ADDRESS = "Address"
    NO_IPV4 = "NoIPv4"
    UNKNOWN = "Unknown"
    NO_ANSWER = "NoAnswer"


@dataclass(frozen=True)
class NamesView:
    """What is known of names: `of` maps those that were asked for to what the resolver said.

    `search_domain`: the cluster's domain by the operator's own resolver configuration; None where that has none.
    """

    of: Mapping[str, Resolution] = field(default_factory=dict)
    search_domain: str | None = None


@dataclass(frozen=True)
class RefusedEffect:
    """An effect that is asked for, and that was refused when it was tried last.

    `about` is the object, as `Kind name`; `since` when it was refused first. One that is `passing` may well be done at
    the next try, and nobody needs to hear of it unless it stays. `made_otherwise`: an object of ours bears the name
    already, and is made of something else.
    """

    effect: Effect
    source: ObstacleSource
    about: str
    reason: str
    message: str
    since: datetime
    passing: bool = False
    made_otherwise: bool = False


@dataclass(frozen=True)
class RequestFailure:
    """The node that did not carry out a request, and its answer."""

    node: str
    answer: UnusableAnswer


@dataclass(frozen=True)
class Observation:
    """What one pass has observed of one network.

    Lists are fresh reads, not caches. `answers` holds what each live pod's node said, by pod name; `machines` is None
    where Kubernetes Nodes could not be read.
    """

    now: datetime
    namespace: str
    name: str
    uid: str
    generation: int
    deleting: bool
    spec: CCFNetworkSpec
    """As pods are made of it (`domain.membership.volume_user`)."""
    status: NetworkStatus
    inputs: SpecReferences
    pods: Mapping[str, PodView]
    claims: Mapping[str, ClaimView]
    config_maps: frozenset[str]
    """Names of the nodes' ConfigMaps."""
    machines: Mapping[str, MachineView] | None
    answers: Mapping[str, NodeAnswers]
    persistent_volumes: Mapping[str, PersistentVolumeView | None] = field(default_factory=dict)
    """Those of the claims, now or earlier, by name; None: it does not exist. One that is not here could not be read."""
    volume_snapshots: Mapping[str, VolumeSnapshotView] = field(default_factory=dict)
    """Those that candidates wait for, by name, as far as they exist and could be read."""
    namespace_terminating: bool = False
    """The namespace is being deleted: nothing can be made in it any more, and all in it goes."""
    identity: IdentityView | None = None
    """What clients are told; None while they are told nothing."""
    requested_user: int | None = None
    """What the network object says of `spec.pods.runAsUser`; None where that was not looked at."""
    cluster_domain: str = "cluster.local"
    stage_image: str = ""
    """The image of `stage` that new pods get; empty where it is not known."""
    name_taken: tuple[str, ...] = field(default=())
    """Objects that bear one of our names but belong to someone else."""
    config_map_digests: Mapping[str, str] = field(default_factory=dict)
    """What the nodes' ConfigMaps are made of (`domain.spec_digests`), by their names, where that was noted."""
    ownerless_config_maps: Mapping[str, str] = field(default_factory=dict)
    """UIDs, by their names, of the nodes' ConfigMaps that were made for this network and have no controller."""
    decisions: tuple[DecisionView, ...] = ()
    """What people have decided about this network, the oldest first."""
    share_reports: tuple[ShareReport, ...] = ()
    """Reports of recovery shares that the API server remembers; read only while shares are awaited."""
    published: frozenset[PublishEvent] = frozenset()
    """Events that this operator knows to have been published, or refused for good."""
    refusals: tuple[RefusedEffect, ...] = ()
    """Effects that this operator was refused when it last tried them, as far as they were still asked for."""
    request_failures: Mapping[NodeRequest, RequestFailure | None] = field(default_factory=dict)
    """The outcome of the last request of each kind. None means success. A kind is absent until it is first sent."""
    events: Mapping[str, tuple[EventView, ...]] = field(default_factory=dict)
    """What Events say of pods and claims that have not come further for a while, by the UIDs of these."""
    governance: GovernanceState | None = None
    """What the primary that its nodes agree on said of the members and their proposals: of the open service, of one not
    yet open, or of the recovering network of an attempt. None where it was not asked: no primary is known, or nothing
    that rests on it is awaited."""
    read: Mapping[str, ReadProgress] = field(default_factory=dict)
    """What each `stage` that runs said of its progress, by pod name, where it was heard."""
    probes: Mapping[str, ProbeOutput] = field(default_factory=dict)
    """What pods that have ended have printed, by their UIDs: those that asked an image, and refused joiners."""
    committed: HighWaterMark | None = None
    """The greatest TxID that nodes have said to be committed between two passes, if they were asked then."""
    operator: OperatorView = OperatorView()
    names: NamesView = NamesView()
    watched_since: datetime | None = None
    """Since when this operator has looked at the network without a gap; None where that is not known."""
    operator_member: OperatorMemberView | None = None
    """The member of `spec.governance.operatorMember`; None where the spec names none."""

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
"""A pass asks some six times what each claim says."""


def annotation_on(claim: ClaimView) -> VolumeAnnotation | None:
    """What a claim says of the ledger on its volume. It is shared: copy what is to be changed, or kept in a status."""
    return _read_annotation(claim.annotations.get(VOLUME_ANNOTATION))


def scanner_name(observation: Observation, claim_uid: str) -> str:
    """Name of the pod that scans a claim's volume. One that an earlier operator has made serves while it is there."""
    earlier = earlier_volume_scanner(observation.name, claim_uid)
    return earlier if earlier in observation.pods else volume_scanner(observation.name, claim_uid)


def is_refused_for_its_code(pod: PodView) -> bool:
    """Whether a pod's node has ended because the service does not allow what it attests."""
    return pod.ccf.terminated is not None and refused_attestation(pod.ccf.terminated.message) is not None


def only_reads(pod: PodView) -> bool:
    """Whether a pod is no node, and writes no ledger."""
    return pod.labels.get(ROLE) in READERS
