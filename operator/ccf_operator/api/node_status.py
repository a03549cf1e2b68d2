"""What the status of a CCFNetwork records of each node."""

from __future__ import annotations

from enum import StrEnum
from typing import Any

from pydantic import Field, model_validator

from ccf_operator.api.base import Internal, Moment, OpenEnum, RecordedTxID, StatusModel
from ccf_operator.model.node_command import Command as Command


class EndEvidence(StrEnum):
    """Why a node is known to have ended; nothing else proves it."""

    CONTAINER_TERMINATED = "ContainerTerminated"
    NEVER_STARTED = "NeverStarted"
    OUT_OF_SERVICE = "MachineOutOfService"
    MACHINE_DELETED = "MachineDeleted"


class SilenceCause(StrEnum):
    """Why a node whose container runs does not answer the operator, as far as the connection to it tells."""

    REFUSED = "Refused"
    TIMED_OUT = "TimedOut"
    NO_REPLY = "NoReply"
    UNREACHABLE = "Unreachable"
    NAME_UNKNOWN = "NameDoesNotResolve"
    TLS = "TLS"
    PROTOCOL = "Protocol"


class PodState(StrEnum):
    """How far the pod of a node has come."""

    NOT_CREATED = "NotCreated"
    UNSCHEDULED = "Unscheduled"
    ATTACHING = "Attaching"
    """It has a machine; its volumes and its network are being made ready there."""
    PULLING = "Pulling"
    """An image of it is being pulled, or cannot be."""
    CREATING = "Creating"
    """A container of it is being created, or cannot be."""
    STAGING = "Staging"
    """Its init container runs."""
    STAGED = "Staged"
    """Its init container has done its work, and the node has not started."""
    RUNNING = "Running"
    ENDED = "Ended"
    REJECTED = "Rejected"
    """It is over, and no container of it was reported to have ended."""


class StopReason(OpenEnum):
    """Why the operator stops a node."""

    REPLACED = "Replaced"
    """It had not started, and is made anew from a corrected spec."""
    NOT_STARTED = "NotStarted"
    """Its pod is not waited for any longer."""
    NOT_JOINED = "NotJoined"
    """It ended before it was a part of the service."""
    TARGET_GONE = "TargetGone"
    """Whom it joins through has gone."""
    ROLLED_BACK = "RolledBack"
    """What made it a part of the service was rolled back."""
    VOLUME_GONE = "VolumeGone"
    """It can never have its volume."""
    POD_GONE = "PodGone"
    """Its pod went before its end was seen: it stays on record, for it may run."""
    POD_OVER = "PodOver"
    """Its pod was rejected or evicted, and its end is not reported: it stays on record, too."""
    NOT_NEEDED = "NotNeeded"
    """The spec wants fewer nodes."""
    RETIRED = "Retired"
    """The members have removed it."""
    GONE = "Gone"
    """It has ended and is no part of the service."""
    FENCED = "Fenced"
    """Its volume is to be recovered from."""
    EXCLUDED = "Excluded"
    """A person has left its volume out of the recovery."""
    ENDED = "Ended"
    """Something else than its ledger keeps it from recovering its volume."""
    LOSER = "Loser"
    """Another candidate was chosen."""
    ABANDONED = "Abandoned"
    """The attempt it was made for was called off."""
    SUPERSEDED = "Superseded"
    """The attempt it was made for could lead nowhere; another follows."""
    RECOVERY_STARTED = "RecoveryStarted"
    """A person has started a recovery of its service."""
    DELETED = "Deleted"
    """The network is being deleted."""
    OTHER = "Other"
    """A word that this version does not know."""


class NeverRan(StrEnum):
    """Why a node never ran, where the operator has found that out by itself."""

    STAGE_FAILED = "StageFailed"
    """Its init container failed; the exit code and the message are those of `stage`."""
    NEVER_CREATED = "NeverCreated"
    """It was given up before its pod was made."""
    NEVER_BOUND = "NeverBound"
    """Its pod was deleted before it had a machine."""


class Ended(StatusModel):
    """The proof that a node has ended."""

    evidence: EndEvidence = Field(description="What proves it.")
    at: Moment = Field(description="When the proof was seen.")
    exit_code: int | None = Field(default=None, description="Exit code of the container `ccf`.")
    reason: str | None = Field(default=None, description="Reason the kubelet gave, or the same as `neverRan`.")
    never_ran: NeverRan | None = Field(
        default=None, description="Why the node never ran, where the operator has found that out by itself."
    )
    message: str | None = Field(default=None, description="The end of what the container said.")
    disruption: str | None = Field(
        default=None,
        description="Why Kubernetes has ended its pod: the reason of the pod's condition `DisruptionTarget`, such as "
        "`EvictionByEvictionAPI` or `PreemptionByScheduler`.",
    )
    disk_kept: bool = Field(
        default=False,
        description="Whether the machine was seen to go on running (same boot id) when the process had ended, "
        "so that what the process had written is on the disk.",
    )
    out_of_memory: bool = Field(
        default=False, description="Whether its container was killed, for it needed more memory than its limit."
    )
    unseen: Internal[bool] = Field(
        default=False,
        description="Whether a node that was never seen to start may have run all the same, for the operator was away.",
    )

    @model_validator(mode="before")
    @classmethod
    def _read_why_it_never_ran(cls, said: Any) -> Any:
        """Earlier operators write it as the reason, and nothing else: it is read from there, and written to both."""
        if not isinstance(said, dict):
            return said
        why = said.get("neverRan", said.get("never_ran"))
        if why is not None:
            return {"reason": str(why), **said}
        if said.get("evidence") == EndEvidence.NEVER_STARTED and said.get("reason") in set(NeverRan):
            return {**said, "neverRan": said["reason"]}
        return said


class Machine(StatusModel):
    """The Kubernetes Node a pod was bound to."""

    name: str = Field(description="Name of the Kubernetes Node.")
    uid: Internal[str | None] = Field(default=None, description="UID of the Kubernetes Node.")
    boot_id: Internal[str | None] = Field(default=None, description="Boot id the machine had when the pod ran on it.")


class Silence(StatusModel):
    """A node whose container runs and that the operator hears nothing of. That proves nothing about the node."""

    since: Moment = Field(description="Since when.")
    cause: SilenceCause | None = Field(default=None, description="Why, as far as the connection to it tells.")
    address: str = Field(default="", description="Where it is asked: IP:port.")
    words: str = Field(default="", description="The cause in words.")
    machine_ready: bool | None = Field(
        default=None, description="Whether its Kubernetes Node is Ready; absent where that cannot be read."
    )


class StageProgress(StatusModel):
    """How much the init container `stage` has read."""

    done: int = Field(description="Bytes it has read.")
    total: int = Field(description="Bytes it has to read, as far as is known.")
    at: Moment = Field(description="When it was last seen to have come further.")


class LedgerHistory(StatusModel):
    """How a node is spared the ledger before a snapshot."""

    least_snapshot: int | None = Field(
        default=None, description="Seqno before which a snapshot is not used; absent: none is."
    )
    recent_snapshot: int = Field(
        default=0, description="Seqno before which a joiner uses a snapshot only if no later one can be had."
    )
    required: bool = Field(default=False, description="Whether a joiner may not start before that.")
    lineage: list[int] = Field(
        default_factory=list, description="Of a joiner: generations of its volume that hold a ledger."
    )
    service: str | None = Field(
        default=None,
        description="Public key of the service whose ledger that is; absent: of an earlier one, or its candidate has "
        "not compared it, so that it counts only as far as what the joiner is sent proves it.",
    )
    until: RecordedTxID | None = Field(
        default=None, description="The TxID up to which it is part of the ledger joined; absent: as far as committed."
    )
    joins: str | None = Field(default=None, description="Public key of the service joined.")
    backfill: bool | None = Field(
        default=None, description="Whether a joiner may start from a snapshot alone, before its volume has the rest."
    )
    compare_ms: int | None = Field(
        default=None,
        description="Of a candidate: milliseconds for which files that were verified before are compared before CCF "
        "starts; absent: all of them are.",
    )


class Backfill(StatusModel):
    """The ledger before the snapshot that a node starts from is copied to its volume while it runs."""

    read: StageProgress | None = Field(default=None, description="How much of it has been received and verified.")
    failures: int = Field(default=0, description="How many pods that were to copy it have failed.")
    failed_at: Internal[Moment | None] = Field(
        default=None, description="When the last of these was seen to have failed."
    )
    message: str | None = Field(default=None, description="Why it has.")
    no_room: bool | None = Field(
        default=None, description="It has failed because the volume is full, and no pod has come further since."
    )
    missing_bytes: int | None = Field(default=None, description="How many bytes more it needed, where that is known.")


class UnhealthyReason(OpenEnum):
    """What is wrong with a node that runs and answers."""

    LAGGING = "Lagging"
    """It lacks what is committed, and does not come nearer."""
    LEDGER_DAMAGED = "LedgerDamaged"
    """The ledger on its volume has rotted."""
    CLOCK_SKEWED = "ClockSkewed"
    """The clock of its machine is wrong."""
    OTHER = "Other"
    """A word that this version does not know."""


class Unhealthy(StatusModel):
    """What a node is replaced for, if it lasts."""

    reason: UnhealthyReason = Field(description="What is wrong.")
    since: Moment = Field(description="Since when.")
    lag: int = Field(default=0, description="How many committed transactions it lacked then.")


class NodeRecord(StatusModel):
    """One CCF node: one pod, one process, one node id."""

    name: str = Field(description="Name of the node, its pod and its configuration ConfigMap.")
    volume: str = Field(description="Name of the PersistentVolumeClaim that holds its ledger.")
    generation: int = Field(description="The generation of the volume it writes.")
    command: Command = Field(description="How it was started.")
    attempt: int | None = Field(default=None, description="The attempt it was created for.")
    join_target: Internal[str | None] = Field(default=None, description="The node it joins through.")
    join_address: Internal[str | None] = Field(
        default=None, description="host:port of the interface it joins through, fixed when it was planned."
    )
    join_port: int | None = Field(
        default=None,
        description="Port of its own interface for nodes that join and for snapshots, fixed when it was planned. "
        "Absent: it has none, for an earlier operator has planned it.",
    )
    closed_endpoints: list[str] | None = Field(
        default=None,
        description="Paths that it refuses at the clients' port, fixed when it was planned. Absent: not known, or "
        "none, for an earlier operator has planned it.",
    )
    service_certificate: Internal[str | None] = Field(
        default=None, description="PEM: of a joiner, the service it joins; of a candidate, the service it recovers."
    )
    planned_at: Moment = Field(description="When it was planned.")
    pod_uid: Internal[str | None] = Field(default=None, description="UID of its pod, once created.")
    machine: Machine | None = Field(default=None, description="Where it runs.")
    started_at: Moment | None = Field(
        default=None, description="When the kubelet was first seen to report that its container `ccf` runs."
    )
    pod_ip: str | None = Field(
        default=None,
        alias="podIP",
        description="Last IP address of its pod: it is asked there if its pod is rejected.",
    )
    node_id: str | None = Field(
        default=None, description="CCF node id: SHA-256 of its public key, fixed at the first contact."
    )
    ccf_version: str | None = Field(default=None, description="CCF's version, as the node says.")
    image_version: Internal[str | None] = Field(
        default=None,
        description="The version of CCF that its image was known to hold when it was planned: its configuration is "
        "made for that one. Absent where nobody knew.",
    )
    snapshot_interval_ms: Internal[int | None] = Field(
        default=None,
        description="After how many milliseconds it makes a snapshot by itself when it leads, fixed when it was "
        "planned. Absent: it makes them by number of transactions only.",
    )
    least_ledger_bytes: Internal[int | None] = Field(
        default=None,
        description="Of a joiner: how large the ledger was known to be when it was planned. It does not start on a "
        "volume without room for what it lacks of that.",
    )
    certificate_expires_at: Moment | None = Field(default=None, description="When the certificate it shows runs out.")
    joined_at: Moment | None = Field(
        default=None, description="When it was first seen as a caught-up, trusted part of its service."
    )
    unhealthy: Unhealthy | None = Field(default=None, description="What it is replaced for, if it lasts.")
    silence: Silence | None = Field(
        default=None, description="Set while its container runs and it does not answer the operator."
    )
    unregistered_since: Internal[Moment | None] = Field(
        default=None,
        description="Of a joiner that runs and answers the operator: since when the service's primary has not heard of "
        "it, so that it may not reach whom it joins through.",
    )
    rolled_back_since: Moment | None = Field(
        default=None,
        description="Of a joiner that says it has joined: since when, pass after pass, the service's primary has "
        "known nothing of it. What made it a part of the service was rolled back, and it never asks again.",
    )
    state: PodState | None = Field(
        default=None,
        description="How far its pod has come. Attaching: volumes and network are made ready; Pulling, Creating: an "
        "image or a container is awaited; Staging: the init container runs; Staged: that has ended well, and CCF has "
        "not started; Rejected: it is over and no container was reported to have ended.",
    )
    state_since: Moment | None = Field(default=None, description="Since when.")
    staged: StageProgress | None = Field(
        default=None, description="How far its init container has come, while that runs and says so."
    )
    tries: Internal[int] = Field(default=0, description="How many nodes before it, in its place, never started.")
    image: str | None = Field(
        default=None,
        description="Image of its container `ccf`, fixed when it was planned. Absent where an earlier operator has "
        "planned it.",
    )
    entrypoint: Internal[list[str]] = Field(
        default_factory=list, description="Command of its container `ccf` without the operator's arguments, fixed too."
    )
    spec_digest: Internal[str | None] = Field(
        default=None,
        description="Digest of all of the spec that its objects are made of: they are made of that or not at all. "
        "While it has not started, it is replaced when that changes.",
    )
    revision: Internal[str | None] = Field(
        default=None,
        description="Digest of all of the spec that nodes are replaced for, once they run, when it changes.",
    )
    stage_image: Internal[str | None] = Field(
        default=None, description="Image of its init container, fixed when it was planned."
    )
    serving: bool = Field(default=False, description="Whether it serves clients, or will once its `backfill` is over.")
    stop: StopReason | None = Field(default=None, description="Why the operator stops it; absent while it should run.")
    history: Internal[LedgerHistory | None] = Field(
        default=None,
        description="How it is spared the ledger before a snapshot. Absent: a joiner copies all of the ledger.",
    )
    backfill: Backfill | None = Field(
        default=None,
        description="Present while its volume may lack the ledger before its snapshot. It gets no clients then, and "
        "nothing can be recovered from that volume.",
    )
    started_from: Internal[str | None] = Field(
        default=None,
        description="Of a first node: digest of the spec and the files it was started from. Another one is started "
        "only when they have changed.",
    )
    ended: Ended | None = Field(default=None, description="The proof of its end.")
    alive_evidence: str | None = Field(
        default=None,
        description="What has shown that it still runs though somebody had said that it does not. Word of its machine "
        "is not taken until it has been withdrawn and is given anew, or a person ends the attempt.",
    )
    released: Internal[bool] = Field(
        default=False, description="Its end is recorded and the pod's finalizer has been removed."
    )
    note: str | None = Field(default=None, description="What a person should know about it.")

    @property
    def serves_whole_ledger(self) -> bool:
        """Whether it serves, and its volume awaits no backfill."""
        return self.serving and self.backfill is None
