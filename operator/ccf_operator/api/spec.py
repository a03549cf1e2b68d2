"""The spec of a CCFNetwork: what a user asks for.

The limits here are those the API server enforces by the CRD (`api.crd`); a spec that comes from it always parses.
Every default is written once, here or in `ccf_settings` and `pod_settings`, and ends up in the CRD: `image`, `members`
and `constitution` suffice.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated, Any, Literal, Self

from pydantic import Field, StringConstraints, model_validator

from ccf_operator.api.backup_location import RestoreSource
from ccf_operator.api.base import ApiModel
from ccf_operator.api.ccf_settings import (
    Attestation,
    ClientInterface,
    Consensus,
    CoseSignatures,
    DataSize,
    Enclave,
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
from ccf_operator.api.pod_settings import Pods
from ccf_operator.api.references import DataKey, LocalRef, ObjectName
from ccf_operator.model.durations import Duration

QUANTITY_PATTERN = r"^[0-9]+(\.[0-9]+)?(m|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei)?$"
ALTERNATIVE_NAME_PATTERN = r"^(dNSName|iPAddress):[^\s:][^\s]*$"
SUBJECT_NAME_PATTERN = r"^CN=[^\r\n]+$"
MEMBER_NAME_PATTERN = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"
IMAGE_PATTERN = r"^\S+$"
VARIABLE_NAME_PATTERN = r"^[-._a-zA-Z][-._a-zA-Z0-9]*$"
CCF_VERSION_PATTERN = r"^[0-9]{1,4}\.[0-9]{1,4}\.[0-9]{1,4}(-(dev|rc)[0-9]{1,4})?$"

Quantity = Annotated[str, StringConstraints(pattern=QUANTITY_PATTERN, max_length=32)]
"""A Kubernetes quantity such as `10Gi`."""


class RecoveryMode(StrEnum):
    """What the operator does when a loss of quorum is proven."""

    AUTOMATIC = "Automatic"
    MANUAL = "Manual"
    DISABLED = "Disabled"


class RecoveryRole(StrEnum):
    """What a member is to recovery (CCF facts §3, `recovery_role`)."""

    PARTICIPANT = "Participant"
    OWNER = "Owner"
    NON_PARTICIPANT = "NonParticipant"


class AccessMode(StrEnum):
    """How a volume may be mounted."""

    READ_WRITE_ONCE = "ReadWriteOnce"
    READ_WRITE_ONCE_POD = "ReadWriteOncePod"


class EnvironmentVariable(ApiModel):
    """A variable of the environment that CCF runs in."""

    name: Annotated[str, StringConstraints(pattern=VARIABLE_NAME_PATTERN, max_length=253)] = Field(
        description="Name of the variable."
    )
    value: Annotated[str, StringConstraints(max_length=4096)] = Field(
        description="Its value: no secret, for CCF logs its environment when it starts."
    )


class ConfigMapKeyRef(ApiModel):
    """A reference to one key of a ConfigMap of the same namespace."""

    name: ObjectName = Field(description="Name of the ConfigMap, in the namespace of the network.")
    key: DataKey = Field(description="Key of the ConfigMap.")


class PemSource(ApiModel):
    """Where a PEM text is: in a ConfigMap, or here. Exactly one of the two."""

    config_map_key_ref: ConfigMapKeyRef | None = Field(default=None, description="The PEM is in this ConfigMap.")
    value: Annotated[str, StringConstraints(min_length=1, max_length=16384)] | None = Field(
        default=None, description="The PEM itself."
    )

    @model_validator(mode="after")
    def _one_of(self) -> Self:
        if (self.config_map_key_ref is None) == (self.value is None):
            raise ValueError("give exactly one of configMapKeyRef and value")
        return self


class Member(ApiModel):
    """A member of the consortium that the service starts with."""

    name: Annotated[str, StringConstraints(pattern=MEMBER_NAME_PATTERN, max_length=63)] = Field(
        description="What the operator calls the member; CCF itself knows it by its certificate."
    )
    certificate: PemSource = Field(description="The member's identity certificate.")
    encryption_public_key: PemSource | None = Field(
        default=None,
        description="The member's RSA public key, to which its recovery share is encrypted. A member without one takes "
        "no part in recovery.",
    )
    data: dict[str, Any] | None = Field(
        default=None, description="Free-form data that the constitution may look at (CCF's member_data)."
    )
    recovery_role: RecoveryRole | None = Field(
        default=None,
        description="What the member is to recovery: Participant (one share of many; CCF's default for a member with "
        "an encryption key), Owner (a share that suffices alone) or NonParticipant.",
    )

    @property
    def takes_part_in_recovery(self) -> bool:
        """Whether it holds one of the shares that the recovery threshold counts."""
        return self.encryption_public_key is not None and self.recovery_role in (None, RecoveryRole.PARTICIPANT)


class Constitution(ApiModel):
    """The JavaScript that governs the service."""

    config_map_ref: LocalRef = Field(description="The ConfigMap whose keys hold the files of the constitution.")
    files: list[DataKey] = Field(
        default_factory=list,
        max_length=64,
        description="Keys of the ConfigMap, concatenated in this order. Empty: every key that ends in .js, sorted.",
    )


class Retention(StrEnum):
    """What is kept on volumes of what earlier nodes wrote."""

    KEEP_ALL = "KeepAll"
    KEEP_LINEAGES = "KeepLineages"


class Storage(ApiModel):
    """The volume of each node."""

    size: Quantity = Field(
        default="10Gi",
        description="Size of the volumes. Raised, those that exist grow where their storage class allows it; it cannot "
        "be lowered once the service exists.",
    )
    storage_class_name: ObjectName | None = Field(
        default=None, description="Storage class of the volumes; the cluster's default class if absent."
    )
    access_mode: AccessMode = Field(
        default=AccessMode.READ_WRITE_ONCE,
        description="With ReadWriteOncePod, where the storage driver knows it, two pods can never hold one volume. The "
        "price: no ledger is verified while its node runs, no node starts from a snapshot, each joiner writes the "
        "whole ledger anew, nothing is ever removed, and backups must be VolumeSnapshots.",
    )
    scrub_interval: Duration = Field(
        default=Duration("24h"),
        description="How often the ledger on each volume is read whole and verified, beside the node that writes it "
        "if there is one. 0s: never; nor are `ReadWriteOncePod` volumes, whatever this says.",
    )
    retention: Retention = Field(
        default=Retention.KEEP_ALL,
        description="KeepAll: whatever nodes have written stays. KeepLineages: once the ledger on a volume has been "
        "verified whole, what it does not need is removed there: what nodes wrote that were not chosen, or that later "
        "ones have a copy of. That takes scrubbing: it is refused with `scrubInterval: 0s` or `ReadWriteOncePod`.",
    )


class SnapshotPolicy(StrEnum):
    """What a recovery does without the VolumeSnapshot of a volume."""

    BEST_EFFORT = "BestEffort"
    REQUIRED = "Required"


class SnapshotBefore(ApiModel):
    """A VolumeSnapshot of each surviving volume, after its node has ended and before its candidate starts."""

    class_name: ObjectName | None = Field(
        default=None, description="Their VolumeSnapshotClass; the default class of the volumes' driver if absent."
    )
    policy: SnapshotPolicy = Field(
        default=SnapshotPolicy.BEST_EFFORT,
        description="BestEffort: a candidate starts once the snapshot is taken, is refused, or the deadline is over. "
        "Required: only once it is ready to use; after the deadline a person is told. No volume is left out of a "
        "recovery for want of its snapshot.",
    )
    deadline: Duration = Field(default=Duration("2m"), description="How long each is waited for.")


class Recovery(ApiModel):
    """What is done when the majority is gone for good."""

    mode: RecoveryMode = Field(
        default=RecoveryMode.AUTOMATIC,
        description="Automatic: recover once the loss is proven. Manual: propose it and wait for approval. Disabled: "
        "say what is lost and do nothing.",
    )
    quorum_loss_window: Duration = Field(
        default=Duration("30s"),
        description="How long no quorum must have been seen before the suspicion is announced. A proven loss is acted "
        "on at once; a suspicion never is.",
    )
    start_deadline: Duration = Field(
        default=Duration("10m"),
        description="How long a candidate may wait for its pod and its machine, and how long the pod of any node may "
        "stay in each of the states before its node starts, until another takes its place.",
    )
    candidate_deadline: Duration = Field(
        default=Duration("10m"),
        description="How long a candidate may run without progress, while its init container reads the ledger as well "
        "as from the start of its container. CCF 7.0.12 and later report no progress during the replay. Such a "
        "candidate may take six times this long, plus once more for every 100,000 transactions, while it answers.",
    )
    compare_before_start: Duration = Field(
        default=Duration("3s"),
        description="For how long a candidate compares the files that were verified before with their digests, before "
        "CCF starts. The rest is compared by a pod beside it while CCF replays the ledger, and the choice waits for "
        "both. The default is about what such a pod takes to start; `0s` leaves all of it to that.",
    )
    trust_machine_disks: bool = Field(
        default=False,
        description="Whether what a node had written counts as kept though its machine went down with it. CCF does not "
        "sync its ledger to the disk, so say yes only where the disks outlive a power cut with all they were given.",
    )
    snapshot_before: SnapshotBefore | None = Field(
        default=None, description="Take a VolumeSnapshot of each volume before a recovery uses it; none if absent."
    )


class Restore(ApiModel):
    """A backup to go on from: it is put on a volume, and a person approves that what came after it is lost."""

    source: RestoreSource = Field(description="Where the backup is.")
    backup: ObjectName | None = Field(default=None, description="Its name; the newest one if absent.")


class Certificates(ApiModel):
    """How long certificates made at the start of a node or a service last."""

    node_validity_days: int = Field(default=365, ge=1, le=365, description="Days a node's certificate is valid.")
    subject_name: Annotated[str, StringConstraints(pattern=SUBJECT_NAME_PATTERN, max_length=256)] | None = Field(
        default=None, description="Subject of the nodes' certificates; CCF's default is `CN=CCF Node`."
    )
    subject_alt_names: list[
        Annotated[str, StringConstraints(pattern=ALTERNATIVE_NAME_PATTERN, min_length=1, max_length=300)]
    ] = Field(
        default_factory=list,
        max_length=32,
        description="More names that the nodes' certificates are good for, as `dNSName:…` or `iPAddress:…`: those of a "
        "load balancer or an ingress. The nodes' own and the Service's are always there.",
    )
    service_validity_days: int = Field(default=365, ge=1, le=365, description="Days the service certificate is valid.")
    curve_id: Literal["Secp384R1", "Secp256R1"] | None = Field(
        default=None, description="Curve of the nodes' keys; CCF's default is Secp384R1."
    )


class ServiceIdentity(ApiModel):
    """What clients are told of the service, in the ConfigMap `<network>-service-identity`."""

    overlap: Duration | None = Field(
        default=None,
        description="How long after a recovery the previous service's certificate stays in bundle.pem: until the next "
        "recovery if absent, not at all if 0s.",
    )


class OperatorMember(ApiModel):
    """A member of the consortium whose key the operator may use."""

    secret_ref: LocalRef = Field(
        description="A Secret of type kubernetes.io/tls (tls.crt, tls.key) with the certificate and the signing key of "
        "a member that has no encryption key. The operator needs the right to get this one Secret (chart value "
        "operatorMembers)."
    )


class Governance(ApiModel):
    """What the operator does in the service's governance; by itself nothing."""

    operator_member: OperatorMember | None = Field(
        default=None,
        description="With it the operator proposes, as this member, to trust nodes that join, to remove those that "
        "have ended, and to open the service after a recovery. It never votes. May be given and taken away at any "
        "time.",
    )


class Evictions(StrEnum):
    """When a machine that is drained may evict a node."""

    ONE_AT_A_TIME = "OneAtATime"
    """At once, while all nodes are well and no machine with one of them is seen to be drained."""
    AFTER_REPLACEMENT = "AfterReplacement"
    """Never before another node has taken its place."""


class Rollout(ApiModel):
    """The replacement of nodes that are made of something else than the spec says by now."""

    paused: bool = Field(
        default=False,
        description="Whether nodes stay as they are, whatever the spec says of new ones. Nodes that have ended are "
        "replaced all the same.",
    )
    replace: list[ObjectName] = Field(
        default_factory=list,
        max_length=16,
        description="Names of nodes to replace by new ones, though nothing may have changed. No name is ever used "
        "again, so one may stay here.",
        json_schema_extra={"x-kubernetes-list-type": "set"},
    )
    resumed_at: Annotated[str, StringConstraints(max_length=64)] | None = Field(
        default=None,
        description="A rollout that has stopped by itself tries again when this changes; a time, by convention.",
    )
    allow_downgrade: bool = Field(
        default=False,
        description="Whether nodes may join, or recover the ledger, with an older release of CCF than has written it. "
        "Never with an older major version. A rollout that is not complete can be taken back without this.",
    )
    evictions: Evictions = Field(
        default=Evictions.ONE_AT_A_TIME,
        description="What evictions may take away. OneAtATime: one node while all are well, as tools need that refuse "
        "to begin under a budget that allows nothing; but none once a machine with a node is seen to be drained, until "
        "another has taken its place, and none of one or two nodes. AfterReplacement: none before that. "
        "With either, one may go where no new node can take its place.",
    )


def _peers_schema(schema: dict[str, Any]) -> None:
    schema["items"] = {
        "type": "object",
        "description": "A peer, as in a NetworkPolicy: an ipBlock, or one or both selectors.",
        "properties": {
            "podSelector": {"type": "object", "description": "Labels of pods; empty: all."},
            "namespaceSelector": {
                "type": "object",
                "description": "Labels of their namespaces; absent: the network's own namespace; empty: all.",
            },
            "ipBlock": {"type": "object", "description": "Addresses outside the cluster: `cidr`, and `except`."},
        },
    }


class NetworkPolicy(ApiModel):
    """What the NetworkPolicy says that the operator makes, where the chart's `networkPolicies.enabled` is set."""

    clients: list[dict[str, Any]] | None = Field(
        default=None,
        max_length=64,
        description="Who may use the clients' interface. Absent: everybody. Empty: only who is let in by policies of "
        "your own.",
        json_schema_extra=_peers_schema,
    )


_BY_NAME: dict[str, Any] = {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"]}


class CCFNetworkSpec(ApiModel):
    """What a CCF network should be."""

    nodes: int = Field(default=3, ge=1, le=9, description="How many nodes the service should have. Odd numbers serve.")
    image: Annotated[str, StringConstraints(pattern=IMAGE_PATTERN, min_length=1, max_length=1024)] = Field(
        description="The CCF application image. Every node must run the same CCF binary, else it cannot join."
    )
    ccf_version: Annotated[str, StringConstraints(pattern=CCF_VERSION_PATTERN, max_length=32)] | None = Field(
        default=None,
        description="The version of CCF in the image, such as 7.0.22, where the image does not tell it. Nodes are "
        "configured for it.",
    )
    image_pull_policy: Literal["Always", "IfNotPresent", "Never"] | None = Field(
        default=None, description="When the image is pulled; Kubernetes' own default if absent."
    )
    image_pull_secrets: list[LocalRef] = Field(
        default_factory=list,
        max_length=16,
        description="Secrets for pulling the image.",
        json_schema_extra=_BY_NAME,
    )
    command: list[Annotated[str, StringConstraints(min_length=1, max_length=4096)]] = Field(
        default_factory=lambda: ["/opt/ccf/bin/js_generic"],
        min_length=1,
        max_length=64,
        description="The CCF binary in the image, and arguments; the operator adds --config and --log-level. Not the "
        "`command` of CCF's configuration: whether a node starts, joins or recovers is for the operator to say.",
    )
    env: list[EnvironmentVariable] = Field(
        default_factory=list,
        max_length=64,
        description="Variables of the environment that the application reads.",
        json_schema_extra=_BY_NAME,
    )
    enclave: Enclave | None = Field(default=None, description="What an image of CCF 6 was built for.")
    members: list[Member] = Field(
        min_length=1,
        max_length=64,
        description="The members the service starts with. Governance changes them later.",
        json_schema_extra=_BY_NAME,
    )
    constitution: Constitution = Field(
        description="The constitution the service starts with. Governance changes it later."
    )
    recovery_threshold: int | None = Field(
        default=None,
        ge=1,
        le=254,
        description="How many members' shares a recovery takes, at the start of the service. Absent: those of all "
        "members with an encryption key.",
    )
    storage: Storage = Field(default_factory=Storage, description="The volume of each node.")
    recovery: Recovery = Field(default_factory=Recovery, description="What is done when the majority is gone for good.")
    restore: Restore | None = Field(
        default=None,
        description="The backup that a new network goes on from. It makes no difference to one that has begun.",
    )
    certificates: Certificates = Field(
        default_factory=Certificates, description="How long certificates last. Governance renews them."
    )
    service_identity: ServiceIdentity = Field(
        default_factory=ServiceIdentity, description="What clients are told of the service."
    )
    governance: Governance = Field(
        default_factory=Governance, description="What the operator does in the service's governance."
    )
    rollout: Rollout = Field(
        default_factory=Rollout, description="How nodes are replaced that are made of something older."
    )
    consensus: Consensus = Field(default_factory=Consensus, description="Times of the consensus protocol.")
    ledger: Ledger = Field(default_factory=Ledger, description="The files of the ledger.")
    snapshots: Snapshots = Field(default_factory=Snapshots, description="Snapshots of the service's state.")
    ledger_signatures: LedgerSignatures = Field(
        default_factory=LedgerSignatures, description="When the ledger is signed."
    )
    client_interface: ClientInterface = Field(
        default_factory=ClientInterface, description="The interface that clients, members and joining nodes use."
    )
    network_policy: NetworkPolicy = Field(
        default_factory=NetworkPolicy, description="Who may reach the nodes over the network."
    )
    service_subject_name: Annotated[str, StringConstraints(pattern=SUBJECT_NAME_PATTERN, max_length=256)] | None = (
        Field(
            default=None,
            description="Subject of the service certificate, from the start of the service on; CCF's default is "
            "`CN=CCF Service`.",
        )
    )
    service_data: dict[str, Any] | None = Field(
        default=None, description="Free-form data about the service, given to it when it starts and when it recovers."
    )
    cose_signatures: CoseSignatures | None = Field(
        default=None, description="Claims of the ledger's COSE signatures, from the start of the service on."
    )
    service_configuration: ServiceConfiguration | None = Field(
        default=None, description="Limits that the service keeps in its ledger, from its start on."
    )
    attestation: Attestation = Field(
        default_factory=Attestation, description="What a node needs to attest itself on AMD SEV-SNP."
    )
    jwt: Jwt = Field(default_factory=Jwt, description="Issuers of JSON Web Tokens.")
    worker_threads: int | None = Field(
        default=None, ge=0, le=64, description="Threads that answer requests, besides the first. Experimental in CCF."
    )
    ignore_first_sigterm: bool = Field(
        default=False,
        description="A primary whose pod is evicted or deleted names its successor before it ends, which spares "
        "clients an election. The image must have /bin/sh and sleep. Without effect before CCF 7.",
    )
    idle_connection_timeout: Duration | None = Field(
        default=None,
        description="After how long without a word a client's connection is closed; CCF's default is a minute.",
    )
    client_connection_timeout: Duration | None = Field(
        default=None,
        description="After how long a node gives up to connect to another; CCF's default is 2 seconds.",
    )
    tick_interval: Duration | None = Field(
        default=None, description="How often a node looks at its timers; CCF's default is 10 milliseconds."
    )
    slow_io_logging_threshold: Duration | None = Field(
        default=None, description="Reads and writes that take longer are logged; CCF's default is 10 milliseconds."
    )
    node_to_node_message_limit: int | None = Field(
        default=None,
        ge=1_000_000,
        le=1_000_000_000,
        description="Number of messages after which two nodes replace the keys of their channel. This is not a size. "
        "CCF's default is 23726566.",
    )
    identity_history_fetch: IdentityHistoryFetch = Field(
        default_factory=IdentityHistoryFetch, description="How nodes find the identities of earlier services."
    )
    memory: Memory = Field(default_factory=Memory, description="Buffers between CCF's threads.")
    historical_cache_soft_limit: DataSize | None = Field(
        default=None, description="Memory for historical queries and receipts; CCF's default is 512MB."
    )
    pods: Pods = Field(default_factory=Pods, description="How the pods of the nodes are run.")
    log_level: LogLevel = Field(default=LogLevel.INFO, description="How much a CCF node logs.")
    log_format: LogFormat = Field(default=LogFormat.TEXT, description="Whether a CCF node logs text, or JSON lines.")
