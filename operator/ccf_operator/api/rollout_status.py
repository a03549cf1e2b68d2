"""What the status of a CCFNetwork says of a rollout: the replacement of nodes by others, one at a time."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, StatusModel


class RolloutPhase(StrEnum):
    """What a rollout does, or waits for."""

    STARTING_NODE = "StartingNode"
    """A new node is being started."""
    REPLACING_NODE = "ReplacingNode"
    """The members, or the operator's member, are to trust the new node and remove an old one."""
    CATCHING_UP = "CatchingUp"
    """A node that is part of the service has not caught up with the primary yet."""
    STOPPING_NODE = "StoppingNode"
    """An old node is no part of the service any more, and is being stopped."""
    WAITING = "Waiting"
    """Something else comes first: a node that is missing, or a recovery. It goes on by itself."""
    PAUSED = "Paused"
    """The spec says so."""
    STOPPED = "Stopped"
    """The new nodes fail, and those that had joined are replaced where there is a way back. A person decides."""
    COMPLETE = "Complete"
    """No node is left that is to be replaced."""


class Revision(StatusModel):
    """What nodes are made of."""

    image: str = Field(description="Image of the container `ccf`.")
    command: list[str] = Field(default_factory=list, description="Its command, without the operator's arguments.")
    digest: Internal[str | None] = Field(
        default=None,
        description="Digest of all of the spec that nodes are replaced for. Absent where an earlier operator has "
        "planned them.",
    )

    def is_same(self, other: Revision) -> bool:
        """Whether nodes of both are alike, as far as is known."""
        if self.digest is not None and other.digest is not None:
            return self.digest == other.digest
        return (self.image, self.command) == (other.image, other.command)


class CurrentRevision(Revision):
    """What all nodes were last made of: a rollout that fails, or is aborted, goes back to it."""

    settings: Internal[str] = Field(description="The fields of the spec that nodes are replaced for, as JSON.")


class FallbackReason(OpenEnum):
    """Why nodes are not made of what the spec asks for."""

    NOT_TRIED = "NotTried"
    """No node of it has joined the network yet."""
    REFUSED = "Refused"
    """The version of CCF in it is not known, cannot go on with the ledger, or cannot be configured so."""
    FAILED = "Failed"
    """Its nodes do not start, or give up."""
    OTHER = "Other"
    """A word that this version does not know."""


class FallbackFailure(OpenEnum):
    """Why nodes of an image that the network has run do not start any more."""

    IMAGE_UNAVAILABLE = "ImageUnavailable"
    """It cannot be pulled."""
    GIVES_UP = "GivesUp"
    """Its nodes give up, and what those that do not recover would lack something."""
    OTHER = "Other"
    """A word that this version does not know."""


class Fallback(StatusModel):
    """An image that the network has run, for new nodes as long as no node of the spec's has joined."""

    image: str = Field(description="Image of the container `ccf`.")
    command: list[str] = Field(default_factory=list, description="Its command, without the operator's arguments.")
    settings: Internal[str | None] = Field(
        default=None,
        description="Those of `currentRevision`, after a rollout has failed or where the spec's do not fit this image; "
        "absent: the spec's.",
    )
    instead_of: Revision = Field(description="The image and the command that the spec asks for.")
    reason: FallbackReason = Field(
        description="Why these are not relied on. NotTried: no node of them has joined yet; Refused: their version of "
        "CCF is not known, cannot go on with the ledger, or cannot be configured as the spec says; Failed: their nodes "
        "do not start, or give up."
    )
    message: str = Field(default="", description="The same in a sentence.")
    failure: FallbackFailure | None = Field(
        default=None,
        description="Why nodes of the fallback do not do either. Then those of the spec are tried, unless they are "
        "Refused or have Failed.",
    )

    @property
    def is_used(self) -> bool:
        """Whether new nodes are made of it, but for those that a rollout tries."""
        return self.failure is None or self.reason is not FallbackReason.NOT_TRIED

    @property
    def made_of(self) -> Revision:
        """Its image and command."""
        return Revision(image=self.image, command=self.command)


class RolloutFailure(StatusModel):
    """Why a rollout has stopped by itself."""

    node: str | None = Field(default=None, description="The new node that failed last, if it was one.")
    message: str = Field(description="What is known of it.")
    revision: Internal[str] = Field(description="Digest of the revision that failed: of another one it says nothing.")
    resumed_at: Internal[str | None] = Field(
        default=None, description="`spec.rollout.resumedAt` then: the rollout goes on once that is another."
    )
    storage_class: Internal[str | None] = Field(
        default=None,
        description="`spec.storage.storageClassName` then, where nothing else was new: the rollout goes on once that "
        "is another.",
    )


class RolloutStatus(StatusModel):
    """The last rollout, in progress or complete."""

    previous: Revision = Field(alias="from", description="What the nodes were made of that it replaces.")
    to: Revision = Field(description="What the spec asks for.")
    from_storage_class: str | None = Field(
        default=None, description="Storage class of the old nodes' volumes, where the spec has named another."
    )
    generation: int | None = Field(default=None, description="Generation of the spec when it began.")
    total: int = Field(description="How many nodes the service should have.")
    done: int = Field(default=0, description="How many of its nodes need not be replaced, or not any more.")
    phase: RolloutPhase = Field(description="What it does, or waits for.")
    paused: bool = Field(default=False, description="Whether it stands still until a person acts.")
    message: str = Field(default="", description="The same in a sentence, with what it waits for.")
    rollback: bool = Field(default=False, description="Whether it goes back to what the nodes were before.")
    drained_machines: list[str] = Field(
        default_factory=list,
        description="Machines that are, or last were, being drained: their nodes are replaced though they are as the "
        "spec wants them.",
    )
    unhealthy_nodes: list[str] = Field(default_factory=list, description="Nodes that it replaces for being unhealthy.")
    started_at: Moment = Field(description="When it began, or was resumed.")
    remove: list[str] = Field(
        default_factory=list,
        description="CCF ids of the old nodes that members remove now, together with the trust in the new one if that "
        "waits for it: `kubectl ccf trust` proposes both.",
    )
    waiting: list[str] = Field(
        default_factory=list, description="CCF ids of new nodes whose turn has not come: members do not trust them yet."
    )
    failure: RolloutFailure | None = Field(default=None, description="Why it has stopped by itself.")

    @property
    def is_progressing(self) -> bool:
        """Whether it is neither complete, nor paused, nor stopped."""
        return self.phase is not RolloutPhase.COMPLETE and not self.paused
