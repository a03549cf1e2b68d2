"""Defines the labels, annotations and finalizers that the operator uses."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum

from ccf_operator.model.names import NetworkRef

GROUP = "ccf.dev"
API_VERSION = f"{GROUP}/v1alpha1"
KIND = "CCFNetwork"
PLURAL = "ccfnetworks"
DECISION_KIND = "CCFRecoveryDecision"
DECISION_PLURAL = "ccfrecoverydecisions"
BACKUP_KIND = "CCFBackup"
BACKUP_PLURAL = "ccfbackups"
SCHEDULE_KIND = "CCFBackupSchedule"
SCHEDULE_PLURAL = "ccfbackupschedules"
ARCHIVE_KIND = "CCFArchive"
ARCHIVE_PLURAL = "ccfarchives"
VOLUME_SNAPSHOT_GROUP = "snapshot.storage.k8s.io"
VOLUME_SNAPSHOT_API_VERSION = f"{VOLUME_SNAPSHOT_GROUP}/v1"
VOLUME_SNAPSHOT_KIND = "VolumeSnapshot"
FIELD_MANAGER = "ccf-operator"

NAME = "app.kubernetes.io/name"
MANAGED_BY = "app.kubernetes.io/managed-by"
NETWORK = f"{GROUP}/network"
NETWORK_UID = f"{GROUP}/network-uid"
DEVELOPMENT = f"{GROUP}/development"
"""Label on a CCFNetwork that `--dev` wrote. `create --dev` may apply it again."""
DRILL = f"{GROUP}/drill"
"""Label on the objects of a drill. Its value is the name of the drill and of its network."""
NODE = f"{GROUP}/node"
VOLUME = f"{GROUP}/volume"
TRAFFIC = f"{GROUP}/traffic"
GOVERNANCE = f"{GROUP}/governance"
"""Label on the pods that the Service for members selects (see `domain.governance.endpoint`)."""
PRIMARY = f"{GROUP}/primary"
"""Label on the pod of the open service's primary (see `domain.quorum.primary_endpoint`)."""
REDIRECTS = f"{GROUP}/redirects"
"""Label on the pod of a node whose client interface redirects writes instead of forwarding them."""
SIDECARS = f"{GROUP}/sidecars"
"""Annotation that lists the containers from `spec.pods.sidecars` in a node's pod, separated by commas."""
TRUSTED = f"{GROUP}/trusted"
ROLE = f"{GROUP}/role"
HELPER = f"{GROUP}/helper"
"""Label on a helper pod with its kind (see `domain.helper_pods.policy`). Several kinds can share a role."""
GENERATION = f"{GROUP}/generation"
COMMAND = f"{GROUP}/command"
BACKFILL = f"{GROUP}/backfill"
"""Label on a node's pod while its volume may lack the ledger before its snapshot. A status rebuild reads it."""
STAGING = f"{GROUP}/staging"
"""Label on a staging pod, which otherwise has the labels of its node."""
DNS_SUFFIX = f"{GROUP}/dns-suffix"
"""Annotation on a node's pod with the suffix of its published name. A status rebuild reads it."""
OWN_VM = f"{GROUP}/own-vm"
"""Annotation on a node's pod that has its own VM. A status rebuild reads it."""
ONE_WORKER = f"{GROUP}/one-worker"
"""Annotation on a node's pod that runs only one worker thread. A status rebuild reads it."""
DURABILITY = f"{GROUP}/durability"
"""Annotation on a node's pod with its durability, unless that is None. A status rebuild reads it."""
BACKUP_UID = f"{GROUP}/backup-uid"
"""Label with the UID of a CCFBackup, on the pods that create or verify it and on its VolumeSnapshot."""
BACKUP = f"{GROUP}/backup"
"""Annotation on a backup's pods with the name of the CCFBackup, which can be too long for a label."""
ARCHIVE_TASK = f"{GROUP}/archive-task"
"""Label on a pod that uses the archive. Its role is that of a backup pod, which egress policies and plugins know."""
AWAITED_SEQNO = f"{GROUP}/awaited-seqno"
"""Label on a pod that creates a backup. The operator member must close the ledger chunk with this seqno."""
VERIFY_REQUEST = f"{GROUP}/verify-request"
"""Annotation that users set on a CCFBackup. Each new value triggers another verification."""
STARTED_AS = f"{GROUP}/started-as"
"""Annotation on a CCFBackup with its own name, once it has started. It is empty on a new backup from a schedule."""

JOIN_TARGET = f"{GROUP}/join-target"
"""Annotation on a joiner's pod with the node that it joins through. The target is fixed for the pod's lifetime."""

STAGE_REPORT = f"{GROUP}/stage-report"
"""Annotation on a node's pod with the report of its staging pod. It is used only if the status has lost the report."""

APPLIED_DIGEST = f"{GROUP}/applied-digest"
"""Annotation on an applied object with the digest of its manifest."""
HOST_DATA = f"{GROUP}/host-data"
"""The annotation of a saved security policy. Its value is the digest of the policy."""
SPEC_DIGEST = f"{GROUP}/spec-digest"
"""Annotation on a pod or a node's ConfigMap with the digest of its inputs (see `domain.spec_digests`)."""

REVISION = f"{GROUP}/revision"
"""Annotation on a node's pod with its image, command and revision digest as JSON. A status rebuild reads it instead of
the pod's image, which an admission webhook may have rewritten."""

CONFIG_DIGEST = f"{GROUP}/config-digest"
"""Annotation on a node's pod and ConfigMap with the digest of the rendered files."""

NOT_AFTER = f"{GROUP}/not-after"
"""Annotation on the identity ConfigMap with the expiry time of the current certificate (RFC 3339, UTC)."""

REPLACED_NOT_AFTER = f"{GROUP}/replaced-not-after"
"""The same for the certificates that renewals have replaced and that are still valid, separated by spaces."""

CREATED_FOR = f"{GROUP}/created-for"
"""Annotation on a PVC with the node that it was created for."""

ALLOW_DELETION = f"{GROUP}/allow-deletion"
"""Annotation that users set to `true` before they delete a PVC of a protected network."""

VOLUME_ANNOTATION = f"{GROUP}/recovery"
"""Annotation on a PVC with the data needed to recover from that volume alone (see `contract.volume_annotation`)."""
ARCHIVE_ANNOTATION = f"{GROUP}/archive"
"""Annotation on a PVC with the archive that its ledger belongs to (see `domain.archive.memory`)."""

ZONE = "topology.kubernetes.io/zone"
HOSTNAME = "kubernetes.io/hostname"
"""`ZONE` and `HOSTNAME` are the standard topology labels of Kubernetes nodes."""

AMBIENT_REDIRECTION = "ambient.istio.io/redirection"
"""Annotation that Istio's node agent sets on a pod whose traffic it captures in ambient mode."""
SOFT_TAINT = "DeletionCandidateOfClusterAutoscaler"
"""The Cluster Autoscaler puts this taint on each Kubernetes node that it may remove later."""

SAFE_TO_EVICT = "cluster-autoscaler.kubernetes.io/safe-to-evict"
"""Annotation on a pod that lets the Cluster Autoscaler remove its Kubernetes node (see `domain.rollout.autoscaler`)."""

MANAGES_SAFE_TO_EVICT = f"{GROUP}/manages-safe-to-evict"
"""Annotation on a node's pod whose `SAFE_TO_EVICT` was set by the operator and not by a user."""

DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"
"""Annotation on a pod that keeps Karpenter from removing its Kubernetes node voluntarily."""

WHOLE_SCRUB = f"{GROUP}/whole-scrub"
"""Label on a node's scrubber that reads the ledger from its first entry."""

SCHEDULING_GATE = f"{GROUP}/recorded"
"""Scheduling gate that keeps a pod from running until its UID is recorded: in the status for a node's pod without an
init container, and in `ORIGINAL_UID` for a helper pod."""

ORIGINAL_UID = f"{GROUP}/original-pod-uid"
"""Annotation on a helper pod with the UID that it had when the operator created it (see `contract.original_pod`)."""

POD_FINALIZER = f"{GROUP}/evidence"
NETWORK_FINALIZER = f"{GROUP}/network"
RIGHTS_FINALIZER = f"{GROUP}/rights"


class Role(StrEnum):
    """The role of a pod in its network."""

    NODE = "node"
    CANDIDATE = "candidate"
    WINNER = "winner"
    SCANNER = "scanner"
    SENDER = "sender"
    BACKFILL = "backfill"
    """Receives the part of the ledger that precedes the snapshot from which a node started."""
    SCRUBBER = "scrubber"
    COMPARER = "comparer"
    """Runs alongside a candidate, and compares the files of its ledger that were verified earlier."""
    PROBE = "probe"
    RESTORER = "restorer"
    """Restores a backup onto a volume that no node has used."""
    COPIER = "copier"
    """Copies the ledger from a node's volume to the backup destination."""
    VERIFIER = "verifier"
    """Verifies a backup, or looks up its manifest."""


READERS = frozenset(
    {
        Role.SCANNER,
        Role.SENDER,
        Role.BACKFILL,
        Role.SCRUBBER,
        Role.COMPARER,
        Role.PROBE,
        Role.COPIER,
        Role.VERIFIER,
        Role.RESTORER,
    }
)
"""The roles of helper pods. They are not CCF nodes and do not append to a ledger."""


def network_labels(network: NetworkRef) -> dict[str, str]:
    """Return the labels that every object of a network has."""
    return {NAME: "ccf", MANAGED_BY: "ccf-operator", NETWORK: network.name}


def network_annotations(network: NetworkRef) -> dict[str, str]:
    """Return the annotations that identify an object's network if its owner reference is lost."""
    return {NETWORK_UID: network.uid}


def claim_labels(network: NetworkRef, volume: str) -> dict[str, str]:
    """Return the labels of a volume's PVC. The UID distinguishes it from PVCs of an earlier network with this name."""
    return {**network_labels(network), NETWORK_UID: network.uid, VOLUME: volume}


def node_labels(network: NetworkRef, node: str, volume: str, generation: int, command: str) -> dict[str, str]:
    """Return the labels of a node's pod that never change. Labels that follow its state are set separately."""
    return {**network_labels(network), NODE: node, VOLUME: volume, GENERATION: str(generation), COMMAND: command}


def selector_of(network: str) -> str:
    """Return the label selector for a network's objects, as text."""
    return to_selector({MANAGED_BY: "ccf-operator", NETWORK: network})


def to_selector(labels: Mapping[str, str]) -> str:
    """Return an equality-based label selector as text."""
    return ",".join(f"{key}={value}" for key, value in sorted(labels.items()))


def owner_reference(network: NetworkRef) -> dict[str, object]:
    """Return the owner reference for a network's objects. Volumes do not get one."""
    return {
        "apiVersion": API_VERSION,
        "kind": KIND,
        "name": network.name,
        "uid": network.uid,
        "controller": True,
        "blockOwnerDeletion": True,
    }
