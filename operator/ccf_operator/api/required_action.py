"""What the status of a CCFNetwork asks somebody to do next, for programs; `nextStep` says the same to people."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import OpenEnum, StatusModel
from ccf_operator.api.decision import Action


class Actor(StrEnum):
    """Who must act."""

    MEMBERS = "Members"
    """The members of the consortium, or those of them who hold recovery shares."""
    PERSON = "Person"
    """Whoever looks after the network."""


class ActionKind(OpenEnum):
    """What is asked for."""

    OPEN_SERVICE = "OpenService"
    ACCEPT_SERVICE = "AcceptService"
    SUBMIT_SHARES = "SubmitShares"
    TRUST_OR_REMOVE_NODES = "TrustOrRemoveNodes"
    VOTE_ON_PROPOSAL = "VoteOnProposal"
    ALLOW_CODE = "AllowCode"
    END_ROLLOUT = "EndRollout"
    DECIDE = "Decide"
    FIX_INPUTS = "FixInputs"
    FIX_NETWORK = "FixNetwork"
    RELEASE_MACHINES = "ReleaseMachines"
    END_NODES = "EndNodes"
    KEEP_VOLUMES = "KeepVolumes"
    REMOVE_OBSTACLE = "RemoveObstacle"
    FREE_NAMES = "FreeNames"
    RESTORE_STATUS = "RestoreStatus"
    RECREATE_NETWORK = "RecreateNetwork"
    OTHER = "Other"


class RequiredAction(StatusModel):
    """What somebody must do next."""

    actor: Actor = Field(description="Who must act: the members, or a person who looks after the network.")
    kind: ActionKind = Field(
        description="What is asked for. AllowCode: propose and vote to allow the code of new nodes; EndRollout: "
        "correct the spec, or go back to the image of before; Decide: make a CCFRecoveryDecision; "
        "FixInputs: correct the spec or what it refers to; FixNetwork: let the operator and the nodes "
        "reach one another; ReleaseMachines: find out whether the machines of silent nodes still run, and "
        "say it of those that are gone for good; EndNodes: delete their pods; KeepVolumes: stop volumes "
        "from being taken away, or give them back; RemoveObstacle: do something about the first of "
        "status.obstacles; FreeNames: delete or rename what has the names that the network needs; "
        "RestoreStatus: put a newer copy of the status back; RecreateNetwork: delete the network and "
        "create it again."
    )
    targets: list[str] = Field(
        default_factory=list,
        description="What it is about, where that has names: nodes, other objects as `Kind name`, or a proposal.",
    )
    errno: str | None = Field(
        default=None, description="With RemoveObstacle, of a volume that is full or too full: `ENOSPC`."
    )
    missing_bytes: int | None = Field(
        default=None, description="With RemoveObstacle, of a volume that is too full: how many bytes more must be free."
    )
    decision: Action | None = Field(default=None, description="With Decide: what `command` decides.")
    command: str | None = Field(
        default=None,
        description="A complete command for it, where there is one. `nextStep` has the others, and what to know "
        "before one is used.",
    )
