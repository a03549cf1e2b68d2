"""What the status of a CCFNetwork says of volumes that it does not know, and of its own age."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, StatusModel
from ccf_operator.api.node_status import StageProgress


class OrphanedVolume(StatusModel):
    """A volume of an earlier network of this name."""

    name: str = Field(description="Name of the PersistentVolumeClaim.")
    uid: str = Field(description="UID of the claim.")
    service: str | None = Field(default=None, description="Public key of the service whose ledger it holds, if known.")
    recovery_count: int | None = Field(default=None, description="CCF's count of recoveries of that service.")
    shows: str = Field(default="", description="What is known of it, in a sentence.")
    reading_since: Moment | None = Field(
        default=None, description="Since when it is to be read; unset while pods may still write to it, or once it is."
    )
    read: StageProgress | None = Field(default=None, description="How far the pod that reads it has come.")
    being_read: bool = Field(default=False, description="Whether a decision has to wait for what it holds.")


class OrphanedVolumes(StatusModel):
    """Volumes of an earlier network of this name: a person says whether it is recovered from them or left alone."""

    token: str | None = Field(
        default=None,
        description="What a CCFRecoveryDecision about them must name; unset while a volume is being read, or a pod may "
        "still write to one.",
    )
    volumes: list[OrphanedVolume] = Field(description="The volumes.")
    to_choose_from: list[str] = Field(
        default_factory=list,
        description="Where more than one service may be meant, a volume of each: Adopt must name one. Else empty.",
    )


class Adopted(StatusModel):
    """An earlier network that a person has given to this one; forgotten once its service is open again."""

    decision: str = Field(description="Name of the CCFRecoveryDecision.")
    at: Moment = Field(description="When.")
    network_uids: Internal[list[str]] = Field(default_factory=list, description="UIDs of the network objects it had.")
    node_volumes: dict[str, str] = Field(default_factory=dict, description="Volume of each of its CCF node ids.")
    possible_loss: list[str] = Field(
        default_factory=list,
        description="Services that were open later than the adopted one and whose ledgers no volume shows; one "
        "sentence each.",
    )
    disks_kept: Internal[list[str]] = Field(
        default_factory=list, description="CCF node ids whose processes' writes are known to be on their volumes."
    )


class OutdatedEvidence(StatusModel):
    """Something that is newer than the status."""

    where: str = Field(description="Where it was found.")
    what: str = Field(description="What was found.")


class Outdated(StatusModel):
    """The status is older than volumes, claims or running pods show: nothing is decided from it."""

    since: Moment = Field(description="Since when that is seen.")
    evidence: list[OutdatedEvidence] = Field(default_factory=list, description="What is newer, and where.")
    next_node: Internal[int] = Field(description="Number of the next node as the status had it.")
    next_volume: Internal[int] = Field(description="Number of the next volume as the status had it.")
    next_generations: Internal[dict[str, int]] = Field(
        default_factory=dict, description="The next generation of each volume as the status had it."
    )
