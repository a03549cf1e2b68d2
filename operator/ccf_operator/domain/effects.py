"""Defines the actions that a reconcile can request. Each effect is plain data and is idempotent.

The operator runs no effect before it has written the status that justifies it. An effect describes itself: the object
that it concerns, when it runs, and how a failed attempt is recognized. `controller/execute/executor.py` carries it out.
"""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import dataclass, field
from datetime import datetime
from enum import IntEnum, StrEnum, auto
from typing import ClassVar, Literal, NamedTuple

from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.api.decision import DecisionState
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.contract.archive import Task
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.model import labels
from ccf_operator.model.txid import TxID


class Order(IntEnum):
    """When an effect starts within a reconcile. While writes are slow, effects wait only as `execute.jobs` requires."""

    PREREQUISITES = auto()
    """First and concurrently, because new pods and new labels need these objects."""
    PODS = auto()
    """Next and concurrently, because a recovery waits for these pods to start, to stop or to get their labels."""
    NORMAL = auto()
    """One at a time, which leaves the API server free for the scheduler and the kubelets."""
    LAST = auto()
    """One at a time, after everything else. These effects are optional, or let the CCFNetwork disappear."""


class Subject(NamedTuple):
    """The Kubernetes object that an effect concerns."""

    kind: Literal["Pod", "PersistentVolumeClaim", "ConfigMap", "CCFRecoveryDecision"]
    name: str


class NodeRequest(StrEnum):
    """A request with which the operator asks a node to change something."""

    REMOVE_ROW = "RemoveRow"
    CREATE_SNAPSHOT = "CreateSnapshot"
    SIGN = "Sign"


class _Effect:
    """The defaults for all effects."""

    order: ClassVar[Order] = Order.NORMAL

    @property
    def subject(self) -> Subject | None:
        """The object that this effect concerns, or None for the network as a whole.

        The status reports a refusal against this object. If it is a pod or a PVC, a change to it triggers a retry.
        """
        return None

    @property
    def retry_key(self) -> Hashable | None:
        """The key under which the operator recognizes a retry of this effect after a failure.

        None means that failures are not tracked by key. The rule that requests the effect then decides when to retry.
        """
        return self

    @property
    def detail(self) -> str | None:
        """Additional text for the log."""
        return None


@dataclass(frozen=True)
class _VolumeEffect(_Effect):
    volume: str

    @property
    def subject(self) -> Subject:
        return Subject("PersistentVolumeClaim", self.volume)

    @property
    def detail(self) -> str:
        return self.volume


@dataclass(frozen=True)
class _NodeEffect(_Effect):
    node: str

    @property
    def subject(self) -> Subject:
        return Subject("Pod", self.node)


@dataclass(frozen=True)
class _PodEffect(_Effect):
    pod: str

    @property
    def subject(self) -> Subject:
        return Subject("Pod", self.pod)


@dataclass(frozen=True)
class _PatchPod(_PodEffect):
    """An effect that changes the metadata of the pod with this UID. Those of one pod are sent in one request."""

    uid: str
    order = Order.PODS

    @property
    def label_changes(self) -> tuple[tuple[str, str | None], ...]:
        """The labels to set. A value of None removes the label."""
        return ()

    @property
    def removes_label(self) -> bool:
        """Whether the effect removes a label."""
        return any(value is None for _, value in self.label_changes)

    @property
    def is_conditional(self) -> bool:
        """Whether the effect applies only if neither the pod nor the service for the members has changed."""
        return False


@dataclass(frozen=True)
class NodeRequestEffect(_Effect):
    """An effect that sends a request to the CCF node `through`. It has no order, because it waits for no write."""

    through: str
    request: ClassVar[NodeRequest]

    @property
    def subject(self) -> Subject:
        """The pod that receives the request."""
        return Subject("Pod", self.through)


@dataclass(frozen=True)
class _SignedMessage(NodeRequestEffect):
    """A message that the operator member signs. `token` identifies it if CCF refuses it."""

    member_id: str
    token: str
    request = NodeRequest.SIGN

    @property
    def retry_key(self) -> None:
        return None


@dataclass(frozen=True)
class CreateClaim(_VolumeEffect):
    """Create the PVC of a volume, unless it exists."""

    order = Order.PREREQUISITES


@dataclass(frozen=True)
class RecreateClaim(_VolumeEffect):
    """Recreate the PVC of a volume for its former PersistentVolume, unless a PVC with that name exists."""

    persistent_volume: str
    storage_class: str
    size: str
    access_modes: tuple[str, ...]
    order = Order.PREREQUISITES


@dataclass(frozen=True)
class AnnotateClaim(_VolumeEffect):
    """Set the ledger annotation on the PVC with this UID. The annotation allows a recovery if the status is lost."""

    uid: str
    annotation: str

    @property
    def retry_key(self) -> Hashable:
        """A key that identifies only the PVC, so a request with another annotation counts as a retry."""
        return AnnotateClaim, self.volume, self.uid


@dataclass(frozen=True)
class RememberArchive(_VolumeEffect):
    """Set or remove the archive annotation on the PVC with this UID."""

    uid: str
    annotation: str | None


@dataclass(frozen=True)
class ExpandClaim(_VolumeEffect):
    """Set the requested size of the PVC with this UID. The size is always above the PVC's capacity."""

    uid: str
    size: str

    @property
    def detail(self) -> str:
        """The volume and its new size."""
        return f"{self.volume}: {self.size}"


@dataclass(frozen=True)
class CreateVolumeSnapshot(_Effect):
    """Create a VolumeSnapshot, unless it exists. Without `class_name`, the driver's default class applies."""

    name: str
    volume: str
    class_name: str | None

    @property
    def subject(self) -> Subject:
        """The source PVC."""
        return Subject("PersistentVolumeClaim", self.volume)

    @property
    def detail(self) -> str:
        """The name of the VolumeSnapshot."""
        return self.name


@dataclass(frozen=True)
class ScanVolume(_VolumeEffect):
    """Create the pod that reports what a volume contains."""

    claim_uid: str


@dataclass(frozen=True)
class ProbeImage(_PodEffect):
    """Create the pod that prints the CCF version of the spec's image, or runs `command` in that image instead."""

    command: tuple[str, ...] = ()


@dataclass(frozen=True)
class SearchBackups(_PodEffect):
    """Create the pod that searches for backups. `location` is a BackupLocation as JSON, which is hashable."""

    location: str


@dataclass(frozen=True)
class RunArchivePod(_PodEffect):
    """Create a pod that uses the archive. `order_json` is its ArchiveOrder, and `digest` covers the pod's inputs."""

    task: Task
    order_json: str
    digest: str
    destination: BackupLocation = field(compare=False, repr=False)


@dataclass(frozen=True)
class FillVolume(_VolumeEffect):
    """Create a PVC and the pod that restores a backup to it, unless they exist."""


@dataclass(frozen=True)
class ShowVolume(_VolumeEffect):
    """Label and annotate a PVC that was restored from a backup, so that its network finds it as an orphaned volume.

    The operator refuses to do this while another network still runs the service whose ledger is in the backup.
    """

    annotation: str


@dataclass(frozen=True)
class HideVolume(_VolumeEffect):
    """Undo `ShowVolume` on the PVC with this UID, so that another backup can be restored to it."""

    uid: str


@dataclass(frozen=True)
class SendHistory(_NodeEffect):
    """Create the pod that sends the joiner `node` its missing ledger files from the volume of the node `source`.

    `receiver` is the pod that receives them: the joiner's own pod or its backfill pod.
    """

    source: str
    receiver: str


@dataclass(frozen=True)
class BackfillVolume(_NodeEffect):
    """Create the pod that receives the ledger before the snapshot that a node started from."""

    pod: str


@dataclass(frozen=True)
class CompareLedger(_NodeEffect):
    """Create the pod that compares a candidate's ledger files with their earlier verified state.

    The pod handles the files that the candidate's `stage` init container had no time for.
    """


@dataclass(frozen=True)
class ScrubVolume(_NodeEffect):
    """Create the pod that verifies the ledger on the volume of a running node.

    With `whole`, the pod starts at the first entry instead of the last verified one. If the ledger is intact and
    reaches the TxID `at_least`, the pod also frees disk space. It deletes the files of the generations in `remove`, and
    the old snapshots of the generations in `prune`.
    """

    whole: bool = False
    remove: tuple[int, ...] = ()
    prune: tuple[int, ...] = ()
    at_least: TxID | None = None


@dataclass(frozen=True)
class CheckWrites(_NodeEffect):
    """Create the pod that looks for this transaction on the volume of a running node."""

    tx_id: TxID


@dataclass(frozen=True)
class ScrubSpareVolume(_VolumeEffect):
    """Create the pod that verifies the entire ledger that ends in this generation, on a volume without a node."""

    generation: int


@dataclass(frozen=True)
class CreateNode(_NodeEffect):
    """Create the ConfigMap and the pod of a node, unless they exist.

    For a node with a staging pod, this creates that pod until the status has its report.
    """

    order = Order.PODS


@dataclass(frozen=True)
class UngatePod(_PodEffect):
    """Remove the operator's scheduling gate from the pod with this UID, after that UID is recorded."""

    uid: str
    order = Order.PODS


@dataclass(frozen=True)
class DeletePod(_PodEffect):
    """Delete the pod with this UID. Without `grace_seconds`, the pod's own grace period applies."""

    uid: str
    grace_seconds: int | None = None
    order = Order.PODS


@dataclass(frozen=True)
class ReleasePod(_PodEffect):
    """Delete the pod with this UID and remove the operator's finalizer, after its termination is recorded."""

    uid: str


@dataclass(frozen=True)
class StopSidecars(_PodEffect):
    """Stop the remaining containers of the pod with this UID. The pod stays, and keeps its logs and its PVC."""

    uid: str
    order = Order.PODS


@dataclass(frozen=True)
class HoldPod(_PodEffect):
    """Restore the finalizer of the pod with this UID, so that it cannot disappear before its termination is seen."""

    uid: str


@dataclass(frozen=True)
class DeleteConfigMap(_Effect):
    """Delete the configuration of a node whose pod is gone, or a saved security policy that is no longer needed."""

    name: str

    @property
    def subject(self) -> Subject:
        """The ConfigMap."""
        return Subject("ConfigMap", self.name)


@dataclass(frozen=True)
class LabelPod(_PatchPod):
    """Set labels on the pod with this UID. A value of None removes the label."""

    labels: tuple[tuple[str, str | None], ...]

    @property
    def label_changes(self) -> tuple[tuple[str, str | None], ...]:
        """The labels."""
        return self.labels

    @property
    def retry_key(self) -> Hashable:
        """A key that identifies only the pod, so a request with other labels counts as a retry."""
        return LabelPod, self.pod, self.uid

    @property
    def detail(self) -> str:
        """The labels."""
        return ", ".join(f"{key}={value}" for key, value in self.labels)


@dataclass(frozen=True)
class SetServiceLabel(_PatchPod):
    """Add the pod with this UID to the Service that selects `label`, or remove it if `service` is None.

    `service` is the key of the pod's service. The label is added only while the stored status offers that service to
    the members. This is separate from `LabelPod`, so that a failure does not affect the traffic of clients.
    """

    service: str | None
    label: ClassVar[str]

    @property
    def label_changes(self) -> tuple[tuple[str, str | None], ...]:
        """The label that the Service selects."""
        return ((self.label, None if self.service is None else "true"),)

    @property
    def is_conditional(self) -> bool:
        """Whether the label is added."""
        return self.service is not None

    @property
    def detail(self) -> str:
        """Whether the label is added or removed."""
        return "remove" if self.service is None else "add"


@dataclass(frozen=True)
class SetGovernanceLabel(SetServiceLabel):
    """Change the pods of the Service for members."""

    label = labels.GOVERNANCE


@dataclass(frozen=True)
class SetPrimaryLabel(SetServiceLabel):
    """Change the pod of the primary Service."""

    label = labels.PRIMARY


@dataclass(frozen=True)
class AnnotatePod(_PatchPod):
    """Set annotations on the pod with this UID. A value of None removes the annotation."""

    annotations: tuple[tuple[str, str | None], ...]

    @property
    def detail(self) -> str:
        """The annotations."""
        return ", ".join(f"{key}={value}" for key, value in self.annotations)


@dataclass(frozen=True)
class SetOwnerReference(_Effect):
    """Restore the owner reference of the object with this UID, which was created for this network."""

    kind: Literal["Pod", "ConfigMap"]
    name: str
    uid: str

    @property
    def subject(self) -> Subject:
        """The object that lost its owner reference."""
        return Subject(self.kind, self.name)


@dataclass(frozen=True)
class ApplyServices(_Effect):
    """Apply the client Service and the headless Service. The nodes need DNS records under each of `dns_suffixes`."""

    dns_suffixes: tuple[str, ...] = ()


@dataclass(frozen=True)
class ApplyGovernanceService(_Effect):
    """Apply the Service for members. The network works without it, so a name conflict is only reported."""

    order = Order.LAST


@dataclass(frozen=True)
class ApplyPrimaryService(_Effect):
    """Apply the Service that leads to the primary. Like the Service for members, it blocks nothing if it fails."""

    order = Order.LAST


@dataclass(frozen=True)
class ApplyNetworkPolicy(_Effect):
    """Apply the network's NetworkPolicy, or delete it if the operator is configured to create none."""

    peers_use_operator_interface: bool
    """Whether pods of the network use the operator interface to fetch snapshots and to check which nodes are alive."""


@dataclass(frozen=True)
class ApplyTrustedBudget(_Effect):
    """Apply the PodDisruptionBudget that keeps `min_available` trusted nodes running."""

    min_available: int
    order = Order.PREREQUISITES

    @property
    def retry_key(self) -> Hashable:
        """A constant key, so a request with another `min_available` counts as a retry."""
        return ApplyTrustedBudget


@dataclass(frozen=True)
class ApplyRecoveryBudget(_Effect):
    """Apply the PodDisruptionBudget that protects the candidates and the winner of the current attempt."""


@dataclass(frozen=True)
class RemoveRecoveryBudget(_Effect):
    """Delete the PodDisruptionBudget of a finished recovery, if it exists and belongs to this network."""


@dataclass(frozen=True)
class ApplyIdentity(_Effect):
    """Apply the ConfigMap with the current and previous service certificates.

    `instead_of` is the identity that this reconcile observed in the ConfigMap. The operator does not overwrite an
    identity that was published since then, unless that identity has a lower recovery count. `replaced_ends` holds the
    expiry times of earlier certificates of this service.
    """

    order = Order.PODS  # Clients cannot use the pods of a recovered service without its certificate.
    instead_of: IdentityView | None = None
    replaced_ends: tuple[datetime, ...] = ()


@dataclass(frozen=True)
class DeleteRetiredNode(NodeRequestEffect):
    """Delete a completely retired node from the service's node table (CCF facts §7.2)."""

    node_id: str
    request = NodeRequest.REMOVE_ROW

    @property
    def detail(self) -> str:
        """The ID of the retired node."""
        return self.node_id


@dataclass(frozen=True)
class CreateSnapshot(NodeRequestEffect):
    """Request a snapshot from the primary, without a proposal."""

    request = NodeRequest.CREATE_SNAPSHOT


@dataclass(frozen=True)
class AcknowledgeState(_SignedMessage):
    """Acknowledge the service's state, which activates the operator member."""


@dataclass(frozen=True)
class Propose(_SignedMessage):
    """Submit a proposal as the operator member."""

    actions: tuple[Action, ...]

    @property
    def detail(self) -> str:
        """The names of the actions."""
        return ", ".join(str(action.get("name")) for action in self.actions)


@dataclass(frozen=True)
class Withdraw(_SignedMessage):
    """Withdraw a proposal of the operator member."""

    proposal_id: str

    @property
    def detail(self) -> str:
        """The ID of the proposal."""
        return self.proposal_id


@dataclass(frozen=True)
class AnswerDecision(_Effect):
    """Write the outcome to the status of the CCFRecoveryDecision with this UID."""

    decision: str
    uid: str
    state: DecisionState
    message: str
    at: datetime

    @property
    def subject(self) -> Subject:
        """The CCFRecoveryDecision."""
        return Subject("CCFRecoveryDecision", self.decision)

    @property
    def retry_key(self) -> Hashable:
        """A key that identifies only the CCFRecoveryDecision, so a request with another outcome counts as a retry."""
        return AnswerDecision, self.uid

    @property
    def detail(self) -> str:
        """The decision and its outcome."""
        return f"{self.decision}: {self.state.value}"


@dataclass(frozen=True)
class RemoveFinalizer(_Effect):
    """Remove the operator's finalizer from the deleted CCFNetwork."""

    order = Order.LAST


@dataclass(frozen=True)
class PublishEvent(_Effect):
    """Publish an event on the CCFNetwork once. `at` distinguishes it from other events with the same text."""

    reason: str
    message: str
    at: datetime
    warning: bool = False

    @property
    def retry_key(self) -> None:
        """None, because an event stays in the status until it is published."""
        return None

    @property
    def detail(self) -> str:
        """The reason and the message."""
        return f"{self.reason}: {self.message}"


PatchPod = LabelPod | SetGovernanceLabel | SetPrimaryLabel | AnnotatePod
"""The effects that change a pod's labels or annotations."""

SignAsMember = AcknowledgeState | Propose | Withdraw
"""The effects that need the key of the operator member."""

RoutineEffect = (
    ApplyServices
    | ApplyGovernanceService
    | ApplyPrimaryService
    | ApplyNetworkPolicy
    | ApplyTrustedBudget
    | RemoveRecoveryBudget
    | ApplyIdentity
)
"""The effects that every reconcile of a healthy network requests. No decision waits for their outcome."""

Effect = (
    CreateClaim
    | RecreateClaim
    | AnnotateClaim
    | RememberArchive
    | ExpandClaim
    | CreateVolumeSnapshot
    | ScanVolume
    | ProbeImage
    | SearchBackups
    | RunArchivePod
    | FillVolume
    | ShowVolume
    | HideVolume
    | SendHistory
    | BackfillVolume
    | CompareLedger
    | ScrubVolume
    | CheckWrites
    | ScrubSpareVolume
    | CreateNode
    | UngatePod
    | DeletePod
    | ReleasePod
    | StopSidecars
    | DeleteConfigMap
    | PatchPod
    | SetOwnerReference
    | HoldPod
    | RoutineEffect
    | ApplyRecoveryBudget
    | DeleteRetiredNode
    | CreateSnapshot
    | SignAsMember
    | AnswerDecision
    | RemoveFinalizer
    | PublishEvent
)
