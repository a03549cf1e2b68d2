"""These models define the spec of a CCFNetwork.

The CRD (`api.crd`) enforces the same limits as the models, so a spec from the API server always parses. Each default is
defined once, here or in `ccf_settings` or `pod_settings`, and is copied into the CRD. Only `image`, `members` and
`constitution` are required.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated, Any, Literal, Self

from pydantic import ConfigDict, Field, StringConstraints, model_validator

from ccf_operator.api.backup_location import RestoreSource
from ccf_operator.api.base import ApiModel
from ccf_operator.api.ccf_settings import (
    Attestation,
    ClientInterface,
    Consensus,
    CoseSignatures,
    DataSize,
    Enclave,
    ExtraInterface,
    IdentityHistoryFetch,
    Jwt,
    Ledger,
    LedgerSignatures,
    LogFormat,
    LogLevel,
    Memory,
    ServiceConfiguration,
    Snapshots,
)
from ccf_operator.api.confidential import VIRTUAL_NODE_SELECTOR, VIRTUAL_NODE_TOLERATION, Confidential
from ccf_operator.api.durability import Durability
from ccf_operator.api.exposure import NetworkPolicy, Services
from ccf_operator.api.object_metadata import ObjectMetadata
from ccf_operator.api.pod_additions import BY_NAME, EnvironmentVariable, Image
from ccf_operator.api.pod_settings import Pods, Spread
from ccf_operator.api.references import DataKey, LocalRef, ObjectName
from ccf_operator.model.durations import Duration
from ccf_operator.model.names import MAX_DNS_SUFFIX

QUANTITY_PATTERN = r"^[0-9]+(\.[0-9]+)?(m|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei)?$"
ALTERNATIVE_NAME_PATTERN = r"^(dNSName|iPAddress):[^\s:][^\s]*$"
SUBJECT_NAME_PATTERN = r"^CN=[^\r\n]+$"
TX_ID_PATTERN = r"^[0-9]+\.[0-9]+$"
MEMBER_NAME_PATTERN = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"
DNS_SUFFIX_PATTERN = r"^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?[.])*[a-z]([-a-z0-9]{0,61}[a-z0-9])?$"
CCF_VERSION_PATTERN = r"^[0-9]{1,4}\.[0-9]{1,4}\.[0-9]{1,4}(-(dev|rc)[0-9]{1,4})?$"

Quantity = Annotated[str, StringConstraints(pattern=QUANTITY_PATTERN, max_length=32)]
"""A Kubernetes quantity such as `10Gi`."""


class RecoveryMode(StrEnum):
    """What the operator does when a loss of quorum is proven."""

    AUTOMATIC = "Automatic"
    MANUAL = "Manual"
    DISABLED = "Disabled"


class RecoveryRole(StrEnum):
    """The role of a member in recovery (CCF facts §3, `recovery_role`)."""

    PARTICIPANT = "Participant"
    OWNER = "Owner"
    NON_PARTICIPANT = "NonParticipant"


class AccessMode(StrEnum):
    """The supported access modes of a node's PVC."""

    READ_WRITE_ONCE = "ReadWriteOnce"
    READ_WRITE_ONCE_POD = "ReadWriteOncePod"


class ConfigMapKeyRef(ApiModel):
    """A reference to one key of a ConfigMap in the same namespace."""

    name: ObjectName = Field(description="Name of the ConfigMap, in the namespace of the network.")
    key: DataKey = Field(description="Key in the ConfigMap.")


class PemSource(ApiModel):
    """The source of PEM data. Set exactly one of configMapKeyRef and value."""

    config_map_key_ref: ConfigMapKeyRef | None = Field(
        default=None, description="ConfigMap key that holds the PEM data. Use it instead of value."
    )
    value: Annotated[str, StringConstraints(min_length=1, max_length=16384)] | None = Field(
        default=None, description="Inline PEM data. Use it instead of configMapKeyRef."
    )

    @model_validator(mode="after")
    def _one_of(self) -> Self:
        if (self.config_map_key_ref is None) == (self.value is None):
            raise ValueError("Set exactly one of configMapKeyRef and value.")
        return self


class Member(ApiModel):
    """An initial member of the consortium."""

    name: Annotated[str, StringConstraints(pattern=MEMBER_NAME_PATTERN, max_length=63)] = Field(
        description="Name that the operator uses for the member. CCF identifies the member by its certificate."
    )
    certificate: PemSource = Field(description="The member's identity certificate (PEM).")
    encryption_public_key: PemSource | None = Field(
        default=None,
        description="The member's RSA public key (PEM), which CCF uses to encrypt the member's recovery share. A "
        "member without this key does not take part in recovery.",
    )
    data: dict[str, Any] | None = Field(
        default=None,
        description="Arbitrary data about the member that the constitution can read. CCF calls it member_data.",
    )
    recovery_role: RecoveryRole | None = Field(
        default=None,
        description="Role of the member in recovery. Participant: holds one of the shares that count towards the "
        "threshold. This is CCF's default for a member with an encryption key. Owner: holds a share that can recover "
        "the service alone. NonParticipant: holds no share.",
    )

    @property
    def takes_part_in_recovery(self) -> bool:
        """Return whether the member holds a share that counts towards the recovery threshold."""
        return self.encryption_public_key is not None and self.recovery_role in (None, RecoveryRole.PARTICIPANT)


class Constitution(ApiModel):
    """The JavaScript code that governs the service."""

    config_map_ref: LocalRef = Field(description="ConfigMap that holds the constitution, with one key for each file.")
    files: list[DataKey] = Field(
        default_factory=list,
        max_length=64,
        description="Keys of the ConfigMap to concatenate, in order. If empty, all keys that end in .js are used in "
        "alphabetical order.",
    )


class Retention(StrEnum):
    """Which files of previous nodes are kept on a volume."""

    KEEP_ALL = "KeepAll"
    KEEP_LINEAGES = "KeepLineages"


class Storage(ApiModel):
    """Settings of the volume that holds each node's ledger."""

    size: Quantity = Field(
        default="10Gi",
        description="Size of each node's PVC. If you increase it, the operator expands existing PVCs whose "
        "StorageClass allows expansion. After the service is created, you can decrease it only as far as "
        "`status.storage.minimumSize`.",
    )
    storage_class_name: ObjectName | None = Field(
        default=None,
        description="StorageClass of the PVCs. Defaults to the cluster's default class. Changing it starts a rollout "
        "onto new volumes.",
    )
    access_mode: AccessMode = Field(
        default=AccessMode.READ_WRITE_ONCE,
        description="Access mode of the PVCs. After the service is created, you can change it only to the mode that "
        "all PVCs have. ReadWriteOncePod "
        "guarantees that only one pod mounts a volume, if the storage driver supports it. It has these costs: ledgers "
        "are not verified while their nodes run, nodes do not start from snapshots, each joining node copies the "
        "entire ledger, no files are deleted, and backups must be VolumeSnapshots.",
    )
    # This field must have no default in the CRD. The API server would add it to existing networks.
    durability: Durability | None = Field(
        default=None,
        description="When the ledger reaches the disk. Synchronous: before a transaction commits, so a power failure "
        "loses nothing. It requires ext4 or XFS, and the disk's IOPS limit the throughput. Periodic: about every "
        "100 ms. None: when Linux writes it back, usually after 30 seconds. If absent, an existing network keeps its "
        "mode, and a new one is Synchronous. A confidential network must set it to create a service, and is otherwise "
        "None. Changing it starts a rollout. With `confidential`, Periodic also changes the security policy.",
    )
    scrub_interval: Duration = Field(
        default=Duration("24h"),
        description="How often each volume is scrubbed. Scrubbing reads and verifies the entire ledger in a separate "
        "pod, while the node keeps running. Set 0s to disable it. Surplus volumes and `ReadWriteOncePod` volumes are "
        "never scrubbed.",
    )
    retention: Retention = Field(
        default=Retention.KEEP_ALL,
        description="Which files of previous nodes to keep on a volume. KeepAll: keep their ledger files, "
        "except those of a candidate's earlier tries in the same attempt that only repeat the ledger. KeepLineages: "
        "after the current ledger is verified as intact, also delete the files that it does not need. These are the "
        "files of candidates that were not chosen, and files that later nodes have a copy of. KeepLineages requires "
        "scrubbing, so you cannot use it with `scrubInterval: 0s` or `ReadWriteOncePod`.",
    )


class SnapshotPolicy(StrEnum):
    """Whether a recovery can use a volume whose VolumeSnapshot could not be taken."""

    BEST_EFFORT = "BestEffort"
    REQUIRED = "Required"


class SnapshotBefore(ApiModel):
    """Settings for a VolumeSnapshot of each surviving volume, taken after its node terminates and before recovery."""

    class_name: ObjectName | None = Field(
        default=None,
        description="Name of the VolumeSnapshotClass. Defaults to the default class of the volumes' CSI driver.",
    )
    policy: SnapshotPolicy = Field(
        default=SnapshotPolicy.BEST_EFFORT,
        description="How long a candidate waits for its VolumeSnapshot. BestEffort: until the snapshot is taken or "
        "rejected, or until the deadline passes. Required: until the snapshot is ready to use. After the deadline, "
        "the status asks you to intervene. A missing snapshot never excludes a volume from the recovery.",
    )
    deadline: Duration = Field(
        default=Duration("2m"),
        description="How long to wait for each VolumeSnapshot. `policy` determines what happens afterwards.",
    )


class OutOfServiceApproval(ApiModel):
    """The limit on the data that a recovery can lose with the volumes of Kubernetes nodes that are out of service."""

    rpo: Duration = Field(
        description="Recovery point objective: the longest period whose transactions you accept losing. The period "
        "starts when the operator last confirmed the service's latest commit, and ends when all of its nodes are "
        "known to have terminated. It therefore includes the time until the taint is added. The minimum is 30s."
    )


class StandingApproval(ApiModel):
    """The cases in which you approve a recovery in advance. In each, no transaction may be known to be missing."""

    all_volumes_verified: bool = Field(
        default=False,
        description="If true, the recovery continues if every volume was read and its ledger is intact. You accept "
        "the loss of writes that had not reached any disk when the nodes failed. Older volumes that cannot reduce the "
        "loss are not read.",
    )
    deleted_hosts_cannot_write: bool | None = Field(
        default=None,
        description="If true, you assert that a Node is deleted only after its VM is off, or that no synchronous write "
        "of the old host succeeds once its disk is attached elsewhere. `allVolumesVerified` then also applies after "
        "Nodes were deleted, if their ledgers were `Synchronous` and were read under another boot ID, and the service "
        "had more than one node. The operator cannot verify the assertion. If it is wrong, the ledger can fork.",
    )
    out_of_service: OutOfServiceApproval | None = Field(
        default=None,
        description="If set, the recovery continues without the volumes of Kubernetes nodes that have the taint "
        "`node.kubernetes.io/out-of-service`, if the possible loss is within `rpo`. A deleted Node does not count.",
    )


TRUST_MACHINE_DISKS = "trustMachineDisks"
"""A removed field that stored specs and users' manifests still have. The CRD accepts it, and the model drops it."""


def _accept_removed_field(schema: dict[str, Any]) -> None:
    schema["properties"][TRUST_MACHINE_DISKS] = {
        "type": "boolean",
        "description": "This field has no effect, and you can remove it. To recover from a power cut without an "
        "administrator, set `spec.storage.durability` to `Synchronous`, or use `standingApproval`.",
    }


class Recovery(ApiModel):
    """Settings of disaster recovery, which runs when a majority of the nodes is permanently lost."""

    model_config = ConfigDict(json_schema_extra=_accept_removed_field)

    mode: RecoveryMode = Field(
        default=RecoveryMode.AUTOMATIC,
        description="What the operator does when the loss of quorum is proven. Automatic: recover the service, and "
        "require approval only if data may be lost and `standingApproval` does not cover that. Manual: prepare the "
        "recovery, and always require approval. Disabled: only report the loss.",
    )
    quorum_loss_window: Duration = Field(
        default=Duration("30s"),
        description="How long the operator must see no quorum before it reports the verdict Suspected. That verdict "
        "never starts a recovery. A proven loss starts one immediately, without waiting for this window.",
    )
    fence_stuck_quorum_after: Duration | None = Field(
        default=None,
        description="If set, the operator stops the responding nodes and recovers the service after they have shown "
        "for this long that no quorum exists, for example because one node has crashed and another hangs. It does so "
        "only in Automatic mode, and only if it can rule out data loss without the unresponsive nodes. The minimum is "
        "15s, and the operator always waits at least three election timeouts.",
    )
    start_deadline: Duration = Field(
        default=Duration("10m"),
        description="How long a recovery candidate can wait for its pod to be created and scheduled. It is also how "
        "long the pod of any node can stay in each state before CCF starts. After that time, the operator replaces "
        "the pod.",
    )
    candidate_deadline: Duration = Field(
        default=Duration("10m"),
        description="How long a recovery candidate can run without progress. It applies both while the init container "
        "reads the ledger and after CCF starts. CCF 7.0.11 and later report no progress during the replay. While such "
        "a candidate responds, it can take six times this deadline, plus one more deadline for every 100,000 "
        "transactions.",
    )
    compare_before_start: Duration = Field(
        default=Duration("3s"),
        description="How long a recovery candidate checks previously verified files against their digests before CCF "
        "starts. A separate pod checks the remaining files while CCF replays the ledger, and the operator waits for "
        "both before it chooses a winner. The default is about the startup time of that pod. With `0s`, that pod "
        "checks all files.",
    )
    defer_comparison: bool | None = Field(
        default=None,
        description="Whether a recovery can check older ledger files for changes after the service opens. This needs "
        "scrubbing, a recent verification and a second copy. If false, every file is checked before the operator "
        "chooses a winner. The default is true, unless you change `compareBeforeStart`.",
    )
    standing_approval: StandingApproval | None = Field(
        default=None,
        description="Cases in which a recovery continues without an administrator, although data loss cannot be ruled "
        "out. It does not apply in Manual mode, to restores and adoptions, or if a volume is pinned or excluded. "
        "Changing it replaces no node.",
    )
    allow_unverified_volumes: bool = Field(
        default=False,
        description="If true, the opening of a service and a rollout continue even if the operator has not found the "
        "ledger of a node with a RuntimeClass on its volume. You can then lose the ledger.",
    )
    snapshot_before: SnapshotBefore | None = Field(
        default=None,
        description="If set, the operator takes a VolumeSnapshot of each volume before a recovery uses the volume.",
    )

    @model_validator(mode="before")
    @classmethod
    def _drop_removed_field(cls, given: object) -> object:
        if not isinstance(given, dict):
            return given
        return {name: value for name, value in given.items() if name != TRUST_MACHINE_DISKS}


class RestoreArchive(ApiModel):
    """The point in an archive at which a restore stops."""

    tx_id: Annotated[str, StringConstraints(pattern=TX_ID_PATTERN, max_length=41)] | None = Field(
        default=None, alias="txID", description="TxID of the last signature to restore. Defaults to the archive's end."
    )


class Restore(ApiModel):
    """A backup to restore. The operator copies it to a volume, and you approve the loss of all later transactions."""

    source: RestoreSource = Field(
        description="Location of the backup. Set exactly one of s3, azure, gcs, persistentVolumeClaim and "
        "volumeSnapshot."
    )
    backup: ObjectName | None = Field(
        default=None,
        description="Name of the backup to restore. Defaults to the backup that reaches furthest in the ledger. "
        "Required if the location has several branches or an unreadable manifest.",
    )
    archive: RestoreArchive | None = Field(
        default=None, description="Restores the archive that a CCFArchive wrote to the location, instead of a backup."
    )
    if_empty: Literal["Fail", "Create"] | None = Field(
        default=None,
        description="What the operator does if the location is empty. Fail, the default, reports an error and retries. "
        "Create starts a new service. A location that is unreachable or damaged never counts as empty. Create cannot "
        "be used with backup, archive.txID or source.volumeSnapshot.",
    )

    @property
    def may_create(self) -> bool:
        """Whether an empty location starts a new service."""
        return self.if_empty == "Create" and self.wants_latest

    @property
    def wants_latest(self) -> bool:
        """Whether the restore stands for the latest ledger, and not for a point that an administrator has chosen."""
        names_data = self.backup is not None or (self.archive is not None and self.archive.tx_id is not None)
        return not names_data and self.source.volume_snapshot is None


class Certificates(ApiModel):
    """Settings of the certificates that CCF creates when a node or a service starts."""

    node_validity_days: int = Field(
        default=365, ge=1, le=365, description="Initial validity period of a node certificate, in days."
    )
    subject_name: Annotated[str, StringConstraints(pattern=SUBJECT_NAME_PATTERN, max_length=256)] | None = Field(
        default=None, description="Subject name of the node certificates. CCF's default is `CN=CCF Node`."
    )
    subject_alt_names: list[
        Annotated[str, StringConstraints(pattern=ALTERNATIVE_NAME_PATTERN, min_length=1, max_length=300)]
    ] = Field(
        default_factory=list,
        max_length=32,
        description="Additional subject alternative names for the node certificates, for example those of a load "
        "balancer or a Gateway. Use the form `dNSName:<name>` or `iPAddress:<address>`. The names of the node and of "
        "the Services are always included. A change applies only to new nodes.",
    )
    service_validity_days: int = Field(
        default=365, ge=1, le=365, description="Initial validity period of the service certificate, in days."
    )
    curve_id: Literal["Secp384R1", "Secp256R1"] | None = Field(
        default=None, description="Elliptic curve of the node keys. CCF's default is Secp384R1."
    )


class ServiceIdentity(ApiModel):
    """Settings of the ConfigMap `<network>-service-identity`, which publishes the service certificate to clients."""

    overlap: Duration | None = Field(
        default=None,
        description="How long the previous service certificate stays in bundle.pem after a recovery. If absent, it "
        "is removed immediately.",
    )


class OperatorMember(ApiModel):
    """A consortium member whose signing key the operator can use."""

    secret_ref: LocalRef = Field(
        description="Secret of type kubernetes.io/tls with the member's certificate (tls.crt) and signing key "
        "(tls.key). The member must not have an encryption key. The operator needs a Role and a RoleBinding to read "
        "the Secret. `kubectl ccf init` writes them."
    )


class Governance(ApiModel):
    """The operator's role in the governance of the service. By default, it has none."""

    operator_member: OperatorMember | None = Field(
        default=None,
        description="If set, the operator submits proposals as this member: to trust joining nodes, to remove "
        "terminated nodes, and to open the service after a recovery. The operator never votes. You can set or remove "
        "this field at any time.",
    )


class Evictions(StrEnum):
    """When a drain can evict a CCF node."""

    ONE_AT_A_TIME = "OneAtATime"
    """One node can be evicted if all nodes are healthy and the operator has not detected a drain that affects one."""
    AFTER_REPLACEMENT = "AfterReplacement"
    """A node can be evicted only after another node has replaced it."""


class Rebalance(StrEnum):
    """When the operator replaces healthy nodes to improve their placement."""

    AUTOMATIC = "Automatic"
    MANUAL = "Manual"


class Rollout(ApiModel):
    """Settings of rollouts, which replace nodes that no longer match the spec."""

    paused: bool = Field(
        default=False,
        description="If true, the operator does not replace running nodes, even if they do not match the spec. It "
        "still replaces nodes that have terminated.",
    )
    replace: list[ObjectName] = Field(
        default_factory=list,
        max_length=16,
        description="Names of nodes to replace even if they match the spec. Node names are never reused, so you do "
        "not need to remove a name afterwards.",
        json_schema_extra={"x-kubernetes-list-type": "set"},
    )
    resumed_at: Annotated[str, StringConstraints(max_length=64)] | None = Field(
        default=None,
        description="Change this value to retry a rollout that stopped after a failure. By convention, it is a "
        "timestamp.",
    )
    allow_downgrade: bool = Field(
        default=False,
        description="If true, nodes can join or recover the service with an older CCF release than the one that wrote "
        "the ledger. An older major version is never allowed. You do not need this to revert an incomplete rollout.",
    )
    evictions: Evictions = Field(
        default=Evictions.ONE_AT_A_TIME,
        description="When the PodDisruptionBudget allows a CCF node to be evicted. OneAtATime: one node can be "
        "evicted while all nodes are healthy, because some upgrade tools do not start if no disruption is allowed. "
        "After the operator detects a drain, it blocks evictions until it has replaced the affected node. "
        "AfterReplacement: a node can be evicted only after it is replaced. In both modes, one node can be evicted if "
        "no replacement is possible. No eviction may cost the quorum, so a network of one or two nodes allows none.",
    )
    # These fields must have no default in the CRD. The API server would add it to existing networks.
    rebalance: Rebalance | None = Field(
        default=None,
        description="When the operator replaces nodes so that the network survives the loss of a Kubernetes node or "
        "a zone. Automatic: whenever that becomes possible. Manual: only if `rebalanceRequestedAt` changes. If absent, "
        "it is Automatic, except for a network that an operator release without rebalancing created. "
        "The Cluster Autoscaler may move nodes only with Automatic.",
    )
    rebalance_requested_at: Annotated[str, StringConstraints(max_length=64)] | None = Field(
        default=None,
        description="Change this value to rebalance the nodes once, or to retry after rebalancing failed. By "
        "convention, it is a timestamp.",
    )
    replace_unresponsive_after: Duration | None = Field(
        default=None,
        description="How long a node may take no part in the service before the operator replaces it, for example "
        "because it hangs or is cut off from the primary. The other nodes must form a quorum. The default is 5m, and "
        "the operator always waits at least 30s. With 0s, it replaces such a node only on request or for a drain.",
    )


OWN_NODE_DATA = {"name": "string", "volume": "string", "generation": "integer"}
"""The keys of the node data that the operator sets, with their JSON types."""

_NODE_DATA_SCHEMA: dict[str, Any] = {
    "x-kubernetes-preserve-unknown-fields": True,
    # A CEL rule can reject only declared keys.
    "properties": {key: {"type": kind, "description": "Not allowed."} for key, kind in OWN_NODE_DATA.items()},
}


class CCFNetworkSpec(ApiModel):
    """The desired state of the CCF network."""

    nodes: int = Field(
        default=3,
        ge=1,
        le=9,
        description="Desired number of CCF nodes. Use an odd number, because an even number tolerates no more "
        "failures than the odd number below it.",
    )
    image: Image = Field(
        description="Container image of the CCF application. Changing it starts a rollout, during which nodes with "
        "the old and the new image run together. A node can join only if the members have allowed its code."
    )
    ccf_version: Annotated[str, StringConstraints(pattern=CCF_VERSION_PATTERN, max_length=32)] | None = Field(
        default=None,
        description="CCF version in the image, such as 7.0.34. Set it only if the image does not report its version. "
        "The operator writes the node configuration for this version.",
    )
    image_pull_policy: Literal["Always", "IfNotPresent", "Never"] | None = Field(
        default=None, description="Pull policy of the CCF image. If absent, the Kubernetes default applies."
    )
    image_pull_secrets: list[LocalRef] = Field(
        default_factory=list,
        max_length=16,
        description="Secrets with credentials for pulling the image.",
        json_schema_extra=BY_NAME,
    )
    command: list[Annotated[str, StringConstraints(min_length=1, max_length=4096)]] = Field(
        default_factory=lambda: ["/opt/ccf/bin/js_generic"],
        min_length=1,
        max_length=64,
        description="Path of the CCF binary in the image, followed by its arguments. The operator adds --config and "
        "--log-level. This is not the `command` section of CCF's configuration: the operator decides whether a node "
        "starts, joins or recovers.",
    )
    env: list[EnvironmentVariable] = Field(
        default_factory=list,
        max_length=64,
        description="Environment variables of the CCF container. CCF logs their values at startup, including those "
        "from Secrets, so prefer a Secret in `pods.volumes`.",
        json_schema_extra=BY_NAME,
    )
    enclave: Enclave | None = Field(
        default=None, description="Platform that a CCF 6 image was built for. CCF 7 detects the platform automatically."
    )
    members: list[Member] = Field(
        min_length=1,
        max_length=64,
        description="Initial members of the consortium. After the service is created, this list is immutable, and you "
        "change the members with governance proposals.",
        json_schema_extra=BY_NAME,
    )
    constitution: Constitution = Field(
        description="Initial constitution of the service. After the service is created, this field is immutable, and "
        "you change the constitution with a governance proposal."
    )
    recovery_threshold: int | None = Field(
        default=None,
        ge=1,
        le=254,
        description="Initial number of recovery shares that a recovery requires. If absent, it is a majority of the "
        "members that hold a share. After the service is created, this field is immutable, and you change the "
        "threshold with a governance proposal.",
    )
    deletion_protection: bool | None = Field(
        default=None,
        description="Unless it is false, the chart's admission policies refuse to delete this network, its "
        "namespace or its PVCs. You can still delete surplus and unused PVCs. Requires Kubernetes 1.30.",
    )
    storage: Storage = Field(
        default_factory=Storage, description="Settings of the volume that holds each node's ledger."
    )
    recovery: Recovery = Field(
        default_factory=Recovery,
        description="Settings of disaster recovery, which runs when a majority of the nodes is permanently lost.",
    )
    restore: Restore | None = Field(
        default=None,
        description="Backup from which to restore a new network. You must approve the loss of all transactions after "
        "the backup. If you change this field before you adopt the restored volume, the operator restores again. It "
        "has no effect on a network that has already started.",
    )
    restore_drill: Restore | None = Field(
        default=None,
        description="Makes this network a test of a backup, for `kubectl ccf drill --from-backup`. The operator "
        "restores the backup, runs CCF until it has recovered the public ledger, and then stops it. The service can "
        "never be opened. You cannot add, change or remove this field later, or use `ifEmpty` in it.",
    )
    standby: bool | None = Field(
        default=None,
        description="If true, the network never creates a service, and follows its CCFArchive while another site owns "
        "it. An active site stays active, and reports a missing CCFArchive. Removing the field does not promote a "
        "standby.",
    )
    certificates: Certificates = Field(
        default_factory=Certificates,
        description="Settings of the node and service certificates. Members renew certificates with governance "
        "proposals.",
    )
    service_identity: ServiceIdentity = Field(
        default_factory=ServiceIdentity,
        description="Settings of the ConfigMap `<network>-service-identity`, which publishes the service certificate "
        "to clients.",
    )
    governance: Governance = Field(
        default_factory=Governance,
        description="The operator's role in the governance of the service. By default, it has none.",
    )
    rollout: Rollout = Field(
        default_factory=Rollout, description="Settings of rollouts, which replace nodes that no longer match the spec."
    )
    consensus: Consensus = Field(default_factory=Consensus, description="Settings of the consensus protocol.")
    ledger: Ledger = Field(default_factory=Ledger, description="Settings of the ledger files.")
    snapshots: Snapshots = Field(
        default_factory=Snapshots,
        description="Settings of CCF snapshots, which let a node start without replaying or copying the entire "
        "ledger. These are not VolumeSnapshots.",
    )
    ledger_signatures: LedgerSignatures = Field(
        default_factory=LedgerSignatures,
        description="How often the primary signs the ledger. A transaction commits only after a signature follows it.",
    )
    client_interface: ClientInterface = Field(
        default_factory=ClientInterface,
        description="Limits of the interface that clients and members use. They do not apply to the separate "
        "interfaces for joining nodes and for the operator.",
    )
    extra_interfaces: list[ExtraInterface] = Field(
        default_factory=list,
        max_length=8,
        description="Additional RPC interfaces. Each is a port of the client, primary and headless Services, and is "
        "open to `networkPolicy.clients`.",
        json_schema_extra=BY_NAME,
    )
    node_data: dict[str, Any] | None = Field(
        default=None, description="Public data that CCF stores with each node.", json_schema_extra=_NODE_DATA_SCHEMA
    )
    services: Services | None = Field(
        default=None,
        description="Settings of the Services for clients and for members. Changing them replaces no node. List their "
        "external DNS names and IP addresses in `certificates.subjectAltNames`.",
    )
    network_policy: NetworkPolicy = Field(
        default_factory=NetworkPolicy,
        description="Settings of the NetworkPolicy that restricts access to the nodes. It exists only if the chart "
        "value `networkPolicies.enabled` is true.",
    )
    dns_suffix: Annotated[str, StringConstraints(pattern=DNS_SUFFIX_PATTERN, max_length=MAX_DNS_SUFFIX)] | None = Field(
        default=None,
        description="DNS zone for nodes that cannot use cluster DNS. Each node publishes the name "
        "`<node>.<network>-nodes.<namespace>.<dnsSuffix>`, and the operator annotates the headless Service so that "
        "external-dns creates the records. The nodes and the operator must resolve them. Changing it starts a rollout.",
    )
    service_subject_name: Annotated[str, StringConstraints(pattern=SUBJECT_NAME_PATTERN, max_length=256)] | None = (
        Field(
            default=None,
            description="Subject name of the service certificate. CCF's default is `CN=CCF Service`. Use ASCII without "
            "`/` or `+`. Several parts, as in `CN=Bank,O=Example`, require CCF 7.0.23 or later. It cannot be changed "
            "after the service is created.",
        )
    )
    service_data: dict[str, Any] | None = Field(
        default=None,
        description="Arbitrary data about the service. CCF reads it when the service is created and when it is "
        "recovered.",
    )
    cose_signatures: CoseSignatures | None = Field(
        default=None,
        description="CWT claims in the ledger's COSE signatures. They cannot be changed after the service is created.",
    )
    service_configuration: ServiceConfiguration | None = Field(
        default=None,
        description="Limits that the service stores in its ledger. They cannot be changed after the service is "
        "created.",
    )
    attestation: Attestation = Field(
        default_factory=Attestation,
        description="Settings for attestation on AMD SEV-SNP. Paths are in the container and can contain environment "
        "variables.",
    )
    confidential: Confidential | None = Field(
        default=None,
        description="If set, the nodes run on AMD SEV-SNP in pods that contain no code from the operator. This has "
        "not been tested on confidential hardware.",
    )
    jwt: Jwt = Field(default_factory=Jwt, description="Settings for issuers of JSON Web Tokens.")
    worker_threads: int | None = Field(
        default=None,
        ge=0,
        le=64,
        description="CCF's `worker_threads`. From CCF 7.0.17, a node runs one more worker than this. The default is 1, "
        "or 0 for a new node while `nodes` is 1. Earlier releases default to 0.",
    )
    ignore_first_sigterm: bool = Field(
        default=False,
        description="If true, a primary hands over to a successor before it exits when its pod is evicted or deleted. "
        "Clients then do not wait for an election. The image must contain /bin/sh and sleep. This has no effect "
        "before CCF 7.",
    )
    idle_connection_timeout: Duration | None = Field(
        default=None,
        description="Time after which a node closes an idle client connection. CCF's default is 1 minute.",
    )
    client_connection_timeout: Duration | None = Field(
        default=None,
        description="Timeout for connections to other nodes. In recent CCF releases, it limits how long sent data "
        "can stay unacknowledged. It must be at least 1ms. CCF's default is 2 seconds.",
    )
    tick_interval: Duration | None = Field(
        default=None, description="Interval at which a node checks its timers. CCF's default is 10 milliseconds."
    )
    slow_io_logging_threshold: Duration | None = Field(
        default=None,
        description="A node logs reads and writes that take longer than this. CCF's default is 10 milliseconds.",
    )
    node_to_node_message_limit: int | None = Field(
        default=None,
        ge=1_000_000,
        le=1_000_000_000,
        description="Number of messages after which two nodes replace the keys of their channel. This is not a size. "
        "CCF's default is 23726566.",
    )
    identity_history_fetch: IdentityHistoryFetch = Field(
        default_factory=IdentityHistoryFetch,
        description="How a node fetches the identities of previous services after it joins. It needs them to issue "
        "receipts for transactions from before a recovery.",
    )
    memory: Memory = Field(
        default_factory=Memory,
        description="Size limits of CCF's internal buffers and messages. To set the container's memory, use "
        "`pods.resources`.",
    )
    historical_cache_soft_limit: DataSize | None = Field(
        default=None,
        description="Soft limit on the memory that a node uses to cache historical queries and receipts. CCF's "
        "default is 512MB.",
    )
    pods: Pods = Field(default_factory=Pods, description="Settings of the pods that run the CCF nodes.")
    object_metadata: ObjectMetadata | None = Field(
        default=None,
        description="Labels and annotations for all objects that the operator creates for the network. A change "
        "replaces no node, and does not reach existing pods, PVCs or ConfigMaps of nodes. `pods` and `services` take "
        "precedence. PVCs, VolumeSnapshots and CCFBackups never get the tracking keys of GitOps tools.",
    )
    log_level: LogLevel = Field(default=LogLevel.INFO, description="Log level of the CCF nodes.")
    log_format: LogFormat = Field(
        default=LogFormat.TEXT, description="Log format of the CCF nodes: plain text, or one JSON object per line."
    )

    @property
    def is_confidential(self) -> bool:
        """Return whether the nodes run in attested pods, which contain no code from the operator."""
        return self.confidential is not None

    @property
    def is_deletion_protected(self) -> bool:
        """Return whether the network is protected from deletion, which it is unless the spec says otherwise."""
        return self.deletion_protection is not False

    @property
    def host_data(self) -> str | None:
        """Return the digest of the security policy. The observer fills it in if the user has not set it."""
        return self.confidential.security_policy.host_data if self.confidential is not None else None

    @property
    def extra_ports(self) -> list[int]:
        """Return the ports of the extra interfaces and of the sidecars."""
        of_sidecars = (port.container_port for sidecar in self.pods.sidecars for port in sidecar.ports)
        return [*(interface.port for interface in self.extra_interfaces), *of_sidecars]

    @property
    def node_pods(self) -> Pods:
        """Return `pods` with the node selector and the toleration that only attested pods get."""
        if not self.is_confidential:
            return self.pods
        selector = {**VIRTUAL_NODE_SELECTOR, **self.pods.node_selector}
        tolerations = [dict(VIRTUAL_NODE_TOLERATION), *self.pods.tolerations]
        return self.pods.model_copy(update={"node_selector": selector, "tolerations": tolerations})

    @model_validator(mode="after")
    def _share_virtual_nodes(self) -> Self:
        """Let CCF nodes share a virtual node, because each pod gets its own VM.

        The API server writes the default of `hostSpread` into each spec, so it cannot be told from a user's choice.
        """
        if self.is_confidential:
            self.pods = self.pods.model_copy(update={"host_spread": Spread.PREFERRED})
        return self
