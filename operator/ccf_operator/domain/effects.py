"""What the operator may do to the world: each effect is plain data and can be done twice with the same outcome.

None is done before the whole status that licenses it has been written (`plan.Plan`; `controller/loop.py`).
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Literal

from ccf_operator.api.decision import DecisionState
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.domain.service_identity import IdentityView
from ccf_operator.model.txid import TxID


@dataclass(frozen=True)
class CreateClaim:
    """Create the claim of a volume, unless it exists."""

    volume: str


@dataclass(frozen=True)
class RecreateClaim:
    """Create the claim of a volume anew, for the PersistentVolume it had, unless a claim of its name exists."""

    volume: str
    persistent_volume: str
    storage_class: str
    size: str
    access_modes: tuple[str, ...]


@dataclass(frozen=True)
class AnnotateClaim:
    """Write onto a volume's claim, by UID, what a recovery needs when nothing else is left."""

    volume: str
    uid: str
    annotation: str


@dataclass(frozen=True)
class ExpandClaim:
    """Have a volume's claim ask for this size, by UID; never for less than it does."""

    volume: str
    uid: str
    size: str


@dataclass(frozen=True)
class CreateVolumeSnapshot:
    """Create a VolumeSnapshot of a volume, unless it exists; `class_name` None: of the driver's default class."""

    name: str
    volume: str
    class_name: str | None


@dataclass(frozen=True)
class ScanVolume:
    """Create the pod that reads what a claim's volume shows by itself, unless it exists."""

    volume: str
    claim_uid: str


@dataclass(frozen=True)
class ProbeImage:
    """Create the pod that asks the spec's image which version of CCF it holds, unless it exists."""

    pod: str
    command: tuple[str, ...] = ()
    """What it runs in the image, if it asks something else."""


@dataclass(frozen=True)
class FillVolume:
    """Create a volume's claim and the pod that puts a backup on it, unless they exist."""

    volume: str


@dataclass(frozen=True)
class ShowVolume:
    """Let a volume that a backup was put on be found by its network, unless the service in it still runs somewhere."""

    volume: str
    annotation: str


@dataclass(frozen=True)
class SendHistory:
    """Create the pod that sends a joiner what its volume lacks of the ledger, from the volume of a node that runs.

    `receiver` is the pod that it is sent to: the joiner's own, or that of its backfill.
    """

    node: str
    source: str
    receiver: str


@dataclass(frozen=True)
class BackfillVolume:
    """Create the pod that receives the ledger before the snapshot that a node has started from."""

    node: str
    pod: str


@dataclass(frozen=True)
class CompareLedger:
    """Create the pod that compares, beside a candidate's node, the files that its `stage` has had no time for."""

    node: str


@dataclass(frozen=True)
class ScrubVolume:
    """Create the pod that verifies the ledger on the volume of a node that runs.

    `whole`: from its first entry on, and not from where it was last verified; `remove`: generations whose files go if
    nothing is wrong and the ledger reaches the TxID `at_least`; `prune`: those whose old snapshots go then.
    """

    node: str
    whole: bool = False
    remove: tuple[int, ...] = ()
    prune: tuple[int, ...] = ()
    at_least: TxID | None = None


@dataclass(frozen=True)
class ScrubSpareVolume:
    """Create the pod that reads whole the ledger which ends in this generation, on a volume without a node."""

    volume: str
    generation: int


@dataclass(frozen=True)
class CreateNode:
    """Create the ConfigMap and the pod of a node, unless they exist."""

    node: str


@dataclass(frozen=True)
class DeletePod:
    """Ask for a pod's end, by UID; `grace_seconds` None leaves the pod's own."""

    pod: str
    uid: str
    grace_seconds: int | None = None


@dataclass(frozen=True)
class ReleasePod:
    """Remove our finalizer from a pod whose end is recorded, and delete it, by UID."""

    pod: str
    uid: str


@dataclass(frozen=True)
class HoldPod:
    """Put our finalizer on a pod that has lost it, by UID: without it the pod may be gone before its end is seen."""

    pod: str
    uid: str


@dataclass(frozen=True)
class DeleteConfigMap:
    """Delete the configuration of a node whose pod is gone."""

    name: str


@dataclass(frozen=True)
class LabelPod:
    """Set labels of a pod, by UID; None removes one."""

    pod: str
    uid: str
    labels: tuple[tuple[str, str | None], ...]


@dataclass(frozen=True)
class SetOwnerReference:
    """Put the owner reference on an object that was made for this network and has lost it, by UID."""

    kind: Literal["Pod", "ConfigMap"]
    name: str
    uid: str


@dataclass(frozen=True)
class ApplyServices:
    """Apply the two Services of the network."""


@dataclass(frozen=True)
class ApplyNetworkPolicy:
    """Apply the NetworkPolicy of the network's pods, or delete ours where the operator is to make none."""

    peers_use_operator_interface: bool
    """Whether pods of the network fetch snapshots from the operator's interface, and ask there who lives."""


@dataclass(frozen=True)
class ApplyTrustedBudget:
    """Apply the PodDisruptionBudget of the trusted nodes, of which `min_available` must stay."""

    min_available: int


@dataclass(frozen=True)
class ApplyRecoveryBudget:
    """Apply the PodDisruptionBudget that keeps candidates and winner of an attempt in progress."""


@dataclass(frozen=True)
class RemoveRecoveryBudget:
    """Delete the PodDisruptionBudget of a recovery that is over, if it is there and ours."""


@dataclass(frozen=True)
class ApplyIdentity:
    """Apply the ConfigMap with the current and the previous service certificate, where it still says `instead_of`."""

    instead_of: IdentityView | None = None


@dataclass(frozen=True)
class DeleteRetiredNode:
    """Delete the row of a completely retired node, through a node of the service (CCF facts §7.2)."""

    through: str
    node_id: str


@dataclass(frozen=True)
class CreateSnapshot:
    """Have the primary make a snapshot of the service's state, without a proposal."""

    through: str


@dataclass(frozen=True)
class AcknowledgeState:
    """Acknowledge the service's state as the operator's member, at a node of it, which makes the member active.

    `token` stands for this message here and in the two that follow: what is refused is known by it.
    """

    through: str
    member_id: str
    token: str


@dataclass(frozen=True)
class Propose:
    """Propose actions as the operator's member, at a node of the service."""

    through: str
    member_id: str
    token: str
    actions: tuple[Action, ...]


@dataclass(frozen=True)
class Withdraw:
    """Withdraw a proposal of the operator's member, at a node of the service."""

    through: str
    member_id: str
    token: str
    proposal_id: str


@dataclass(frozen=True)
class AnswerDecision:
    """Write into a CCFRecoveryDecision, by UID, what became of it."""

    decision: str
    uid: str
    state: DecisionState
    message: str
    at: datetime


@dataclass(frozen=True)
class RemoveFinalizer:
    """Let the deleted CCFNetwork go."""


@dataclass(frozen=True)
class PublishEvent:
    """Publish an event on the CCFNetwork, unless it has been; `at` tells it from others with the same text."""

    reason: str
    message: str
    at: datetime
    warning: bool = False


SignAsMember = AcknowledgeState | Propose | Withdraw
"""What takes the key of the operator's member."""

Effect = (
    CreateClaim
    | RecreateClaim
    | AnnotateClaim
    | ExpandClaim
    | CreateVolumeSnapshot
    | ScanVolume
    | ProbeImage
    | FillVolume
    | ShowVolume
    | SendHistory
    | BackfillVolume
    | CompareLedger
    | ScrubVolume
    | ScrubSpareVolume
    | CreateNode
    | DeletePod
    | ReleasePod
    | DeleteConfigMap
    | LabelPod
    | SetOwnerReference
    | HoldPod
    | ApplyServices
    | ApplyNetworkPolicy
    | ApplyTrustedBudget
    | ApplyRecoveryBudget
    | RemoveRecoveryBudget
    | ApplyIdentity
    | DeleteRetiredNode
    | CreateSnapshot
    | SignAsMember
    | AnswerDecision
    | RemoveFinalizer
    | PublishEvent
)


def object_names(effect: Effect) -> tuple[str, ...]:
    """Names of the node, pod or volume that an effect is about."""
    match effect:
        case CreateClaim(name) | AnnotateClaim(name) | ScanVolume(name) | CreateNode(name) | SendHistory(name):
            return (name,)
        case ScrubVolume(name) | ProbeImage(name) | FillVolume(name) | ShowVolume(name) | ExpandClaim(name):
            return (name,)
        case DeletePod(name) | ReleasePod(name) | DeleteConfigMap(name) | LabelPod(name) | HoldPod(name):
            return (name,)
        case CreateVolumeSnapshot(volume=name) | BackfillVolume(name) | ScrubSpareVolume(name) | CompareLedger(name):
            return (name,)
    return ()


__all__ = [
    "AcknowledgeState",
    "AnnotateClaim",
    "AnswerDecision",
    "ApplyIdentity",
    "ApplyNetworkPolicy",
    "ApplyRecoveryBudget",
    "ApplyServices",
    "ApplyTrustedBudget",
    "BackfillVolume",
    "CompareLedger",
    "CreateClaim",
    "CreateNode",
    "CreateSnapshot",
    "CreateVolumeSnapshot",
    "DeleteConfigMap",
    "DeletePod",
    "DeleteRetiredNode",
    "Effect",
    "ExpandClaim",
    "FillVolume",
    "HoldPod",
    "LabelPod",
    "ProbeImage",
    "Propose",
    "PublishEvent",
    "RecreateClaim",
    "ReleasePod",
    "RemoveFinalizer",
    "RemoveRecoveryBudget",
    "ScanVolume",
    "ScrubSpareVolume",
    "ScrubVolume",
    "SendHistory",
    "SetOwnerReference",
    "ShowVolume",
    "SignAsMember",
    "Withdraw",
    "object_names",
]
