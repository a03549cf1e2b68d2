"""Labels, annotations and finalizers: the only ones the operator sets."""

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
VOLUME_SNAPSHOT_GROUP = "snapshot.storage.k8s.io"
VOLUME_SNAPSHOT_API_VERSION = f"{VOLUME_SNAPSHOT_GROUP}/v1"
VOLUME_SNAPSHOT_KIND = "VolumeSnapshot"
FIELD_MANAGER = "ccf-operator"

NAME = "app.kubernetes.io/name"
MANAGED_BY = "app.kubernetes.io/managed-by"
NETWORK = f"{GROUP}/network"
NETWORK_UID = f"{GROUP}/network-uid"
NODE = f"{GROUP}/node"
VOLUME = f"{GROUP}/volume"
TRAFFIC = f"{GROUP}/traffic"
TRUSTED = f"{GROUP}/trusted"
ROLE = f"{GROUP}/role"
GENERATION = f"{GROUP}/generation"
COMMAND = f"{GROUP}/command"
BACKFILL = f"{GROUP}/backfill"
"""Label of a node's pod while its volume may lack the ledger before its snapshot; a status that is rebuilt reads it."""
BACKUP_UID = f"{GROUP}/backup-uid"
"""Label of a pod that makes or verifies a backup, and of a VolumeSnapshot that is one: which."""
BACKUP = f"{GROUP}/backup"
"""Annotation of such a pod: the name of the CCFBackup, which may be too long for a label."""
AWAITED_SEQNO = f"{GROUP}/awaited-seqno"
"""Label of a pod that makes a backup: it waits for the chunk with this transaction to be closed."""
VERIFY_REQUEST = f"{GROUP}/verify-request"
"""Annotation of a CCFBackup, set by people: each new value has the copy read back once more."""

JOIN_TARGET = f"{GROUP}/join-target"
"""Annotation of a joiner's pod: the node it joins through, which it asks for as long as it runs."""

APPLIED_DIGEST = f"{GROUP}/applied-digest"
"""Annotation of an object that is applied: digest of its manifest."""
SPEC_DIGEST = f"{GROUP}/spec-digest"
"""Annotation of a pod, and of a node's ConfigMap: digest of what it is made of (`domain.spec_digests`)."""

REVISION = f"{GROUP}/revision"
"""Annotation of a node's pod: its image, command and revision digest as JSON; a status that is rebuilt reads it. The
pod's own image would not do: an admission webhook may have rewritten it."""

CONFIG_DIGEST = f"{GROUP}/config-digest"
"""Annotation of a node's pod and of its ConfigMap: digest of the files as they were rendered for both."""

NOT_AFTER = f"{GROUP}/not-after"
"""Annotation of the ConfigMap with the service's identity: when the current certificate runs out (RFC 3339, UTC)."""

CREATED_FOR = f"{GROUP}/created-for"
"""Annotation of a claim: the node it was made for."""

VOLUME_ANNOTATION = f"{GROUP}/recovery"
"""Annotation of a claim: what a recovery from its volume alone needs (`contract.volume_annotation`)."""

POD_FINALIZER = f"{GROUP}/evidence"
NETWORK_FINALIZER = f"{GROUP}/network"
RIGHTS_FINALIZER = f"{GROUP}/rights"


class Role(StrEnum):
    """What a pod is to its network."""

    NODE = "node"
    CANDIDATE = "candidate"
    WINNER = "winner"
    SCANNER = "scanner"
    SENDER = "sender"
    BACKFILL = "backfill"
    """It receives the ledger before the snapshot that a node has started from."""
    SCRUBBER = "scrubber"
    COMPARER = "comparer"
    """It compares, beside a candidate, the files of its ledger that were verified before."""
    PROBE = "probe"
    RESTORER = "restorer"
    """It puts a backup on a volume that no node has used."""
    COPIER = "copier"
    """It copies the ledger on a node's volume to where backups are kept."""
    VERIFIER = "verifier"
    """It reads a backup back."""


SCANNERS = frozenset({Role.SCANNER.value, "explorer"})
"""The present and the earlier role of a pod that reads what a volume shows by itself."""

READERS = SCANNERS | {
    Role.SENDER,
    Role.BACKFILL,
    Role.SCRUBBER,
    Role.COMPARER,
    Role.PROBE,
    Role.COPIER,
    Role.VERIFIER,
    Role.RESTORER,
}
"""Roles of pods that are no nodes, and write no ledger."""


def network_labels(network: NetworkRef) -> dict[str, str]:
    """Labels of every object of a network."""
    return {NAME: "ccf", MANAGED_BY: "ccf-operator", NETWORK: network.name}


def network_annotations(network: NetworkRef) -> dict[str, str]:
    """Annotations of every object of a network: whose it is, should its owner reference be lost. Never selected by."""
    return {NETWORK_UID: network.uid}


def claim_labels(network: NetworkRef, volume: str) -> dict[str, str]:
    """Labels of a volume's claim; the UID tells it from claims of an earlier network of that name."""
    return {**network_labels(network), NETWORK_UID: network.uid, VOLUME: volume}


def node_labels(network: NetworkRef, node: str, volume: str, generation: int, command: str) -> dict[str, str]:
    """Labels of a node's pod that stay as they are created; its role may change, traffic and trust are set later."""
    return {**network_labels(network), NODE: node, VOLUME: volume, GENERATION: str(generation), COMMAND: command}


def selector_of(network: str) -> str:
    """Label selector, as text, of a network's objects."""
    return to_selector({MANAGED_BY: "ccf-operator", NETWORK: network})


def to_selector(labels: Mapping[str, str]) -> str:
    """Equality-based label selector as text."""
    return ",".join(f"{key}={value}" for key, value in sorted(labels.items()))


def owner_reference(network: NetworkRef) -> dict[str, object]:
    """The owner reference of everything but volumes."""
    return {
        "apiVersion": API_VERSION,
        "kind": KIND,
        "name": network.name,
        "uid": network.uid,
        "controller": True,
        "blockOwnerDeletion": True,
    }
