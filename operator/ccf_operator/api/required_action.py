"""These models describe the next required action in a machine-readable form. `nextStep` is the human-readable form."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import OpenEnum, StatusModel
from ccf_operator.api.decision import Action


class Actor(StrEnum):
    """Who must act."""

    MEMBERS = "Members"
    """The consortium members, or only those that hold recovery shares."""
    PERSON = "Person"
    """An administrator of the network."""


class ActionKind(OpenEnum):
    """The kinds of action that a network can require."""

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
    REPLACE_NODES = "ReplaceNodes"
    KEEP_VOLUMES = "KeepVolumes"
    REMOVE_OBSTACLE = "RemoveObstacle"
    FREE_NAMES = "FreeNames"
    RESTORE_STATUS = "RestoreStatus"
    RECREATE_NETWORK = "RecreateNetwork"
    OTHER = "Other"


class RequiredAction(StatusModel):
    """The action that an administrator or the members must take next."""

    actor: Actor = Field(
        description="Who must act. Members: the consortium members. Person: an administrator of the network."
    )
    kind: ActionKind = Field(
        description="Kind of action. OpenService: open the new service. AcceptService: accept the recovered service. "
        "SubmitShares: submit recovery shares. TrustOrRemoveNodes: propose to trust or remove nodes. VoteOnProposal: "
        "vote on an open proposal. AllowCode: propose and vote to allow the code of new nodes. EndRollout: correct "
        "the spec, or return to the previous image. Decide: create a CCFRecoveryDecision. FixInputs: correct the spec "
        "or the objects that it refers to. FixNetwork: restore connectivity between the operator and the nodes. "
        "ReleaseMachines: check the Kubernetes nodes of unresponsive CCF nodes, and declare those that are "
        "permanently lost. EndNodes: delete the pods of the nodes. ReplaceNodes: request the replacement of the "
        "nodes. KeepVolumes: prevent the deletion of volumes, or "
        "restore them. RemoveObstacle: resolve the first item of status.obstacles. FreeNames: delete or rename the "
        "objects whose names the network needs. RestoreStatus: restore a newer copy of the status. RecreateNetwork: "
        "delete the network and create it again."
    )
    targets: list[str] = Field(
        default_factory=list,
        description="What the action applies to: node names, other objects in the form `Kind name`, or a proposal ID.",
    )
    errno: str | None = Field(
        default=None,
        description="Set to `ENOSPC` if the kind is RemoveObstacle and a volume does not have enough free space.",
    )
    missing_bytes: int | None = Field(
        default=None,
        description="Additional free space that is needed, in bytes. Set if the kind is RemoveObstacle and a volume "
        "is too full.",
    )
    decision: Action | None = Field(
        default=None,
        description="Action of the CCFRecoveryDecision that `command` creates. Set if the kind is Decide.",
    )
    command: str | None = Field(
        default=None,
        description="Complete command that performs the action, if there is one. Read `nextStep` for warnings and "
        "alternatives before you run it.",
    )
