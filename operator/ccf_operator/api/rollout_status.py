"""These models report the progress of a rollout, which replaces the nodes of a CCFNetwork one at a time."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, OpenEnum, StatusModel


class RolloutPhase(StrEnum):
    """What a rollout is doing or waiting for."""

    STARTING_NODE = "StartingNode"
    """A new node is starting."""
    REPLACING_NODE = "ReplacingNode"
    """The members, or the operator member, must trust the new node and remove an old one."""
    CATCHING_UP = "CatchingUp"
    """A node that is part of the service has not caught up with the primary yet."""
    STOPPING_NODE = "StoppingNode"
    """An old node has left the service and is being stopped."""
    WAITING = "Waiting"
    """A missing node or a recovery takes priority. The rollout continues automatically afterwards."""
    PAUSED = "Paused"
    """`spec.rollout.paused` is true."""
    STOPPED = "Stopped"
    """The new nodes fail, and an administrator must act. New nodes that have joined are rolled back if possible."""
    COMPLETE = "Complete"
    """No nodes remain to be replaced."""


class Revision(StatusModel):
    """The image, command and settings from which nodes are created."""

    image: str = Field(description="Image of the `ccf` container.")
    command: list[str] = Field(
        default_factory=list,
        description="Command of the `ccf` container, without the arguments that the operator adds.",
    )
    host_data: str | None = Field(default=None, description="Digest of the security policy, if there is one.")
    digest: Internal[str | None] = Field(
        default=None,
        description="Digest of the spec fields whose change causes nodes to be replaced. Absent if a previous "
        "operator release planned the nodes.",
    )

    def is_same(self, other: Revision) -> bool:
        """Return whether two revisions are the same. If a digest is missing, compare only the image and the command."""
        if self.digest is not None and other.digest is not None:
            return self.digest == other.digest
        return (self.image, self.command) == (other.image, other.command)


class CurrentRevision(Revision):
    """The last revision that all nodes ran. A failed or aborted rollout returns to it."""

    settings: Internal[str] = Field(description="The spec fields whose change causes nodes to be replaced, as JSON.")


class FallbackReason(OpenEnum):
    """Why new nodes use the fallback instead of the image in the spec."""

    NOT_TRIED = "NotTried"
    """No node with the spec's image has joined the network yet."""
    REFUSED = "Refused"
    """The image's CCF version is unknown, is incompatible with the ledger, or does not support the spec's settings."""
    FAILED = "Failed"
    """Nodes with the spec's image do not start, or exit with an error."""
    OTHER = "Other"
    """A value that this release does not know."""


class FallbackFailure(OpenEnum):
    """Why nodes no longer start with an image that the network has run before."""

    IMAGE_UNAVAILABLE = "ImageUnavailable"
    """The image cannot be pulled."""
    GIVES_UP = "GivesUp"
    """Nodes with the image exit with an error, and a recovery from the remaining candidates would lose data."""
    OTHER = "Other"
    """A value that this release does not know."""


class Fallback(StatusModel):
    """An image that the network has run before. New nodes use it until a node with the spec's image has joined."""

    image: str = Field(description="Image of the `ccf` container.")
    command: list[str] = Field(
        default_factory=list,
        description="Command of the `ccf` container, without the arguments that the operator adds.",
    )
    host_data: str | None = Field(default=None, description="Digest of the security policy, if there is one.")
    settings: Internal[str | None] = Field(
        default=None,
        description="Settings from `currentRevision`. They are used if the spec's settings have failed or are refused. "
        "If a sidecar is untried, they are the spec's settings, at first without it. If absent, the spec's settings "
        "are used.",
    )
    instead_of: Revision = Field(description="The image and the command in the spec.")
    reason: FallbackReason = Field(
        description="Why the spec's image is not used. NotTried: no node with that image has joined yet. Refused: its "
        "CCF version is unknown, is incompatible with the ledger, or does not support the spec's settings. Failed: "
        "its nodes do not start, or exit with an error."
    )
    message: str = Field(default="", description="Human-readable explanation of `reason`.")
    failure: FallbackFailure | None = Field(
        default=None,
        description="Why nodes with the fallback image also fail. ImageUnavailable: the image cannot be pulled. "
        "GivesUp: its nodes exit with an error. The operator then tries the spec's image, unless `reason` is Refused "
        "or Failed.",
    )

    @property
    def is_used(self) -> bool:
        """Return whether new nodes use the fallback. Nodes that a rollout creates to try the spec are an exception."""
        return self.failure is None or self.reason is not FallbackReason.NOT_TRIED

    @property
    def made_of(self) -> Revision:
        """Return the fallback's image, command and security policy as a revision."""
        return Revision(image=self.image, command=self.command, host_data=self.host_data)


class RolloutFailure(StatusModel):
    """Why a rollout stopped automatically."""

    node: str | None = Field(
        default=None, description="Name of the new node that failed last, if a node failure stopped the rollout."
    )
    message: str = Field(description="Human-readable description of the failure.")
    revision: Internal[str] = Field(
        description="Digest of the revision that failed. The failure does not apply to other revisions."
    )
    resumed_at: Internal[str | None] = Field(
        default=None,
        description="Value of `spec.rollout.resumedAt` at the time of the failure. The rollout resumes when that "
        "field changes.",
    )
    storage_class: Internal[str | None] = Field(
        default=None,
        description="Value of `spec.storage.storageClassName` at the time of the failure, if it was the only change. "
        "The rollout resumes when that field changes.",
    )
    unscheduled: Internal[bool | None] = Field(
        default=None,
        description="True if the new nodes failed only because their pods were not scheduled. A recovery may then try "
        "the revision again.",
    )


class RolloutStatus(StatusModel):
    """The current or most recent rollout."""

    previous: Revision = Field(alias="from", description="Revision of the nodes that the rollout replaces.")
    to: Revision = Field(description="Revision that the spec requests.")
    from_storage_class: str | None = Field(
        default=None, description="StorageClass of the old nodes' volumes. Set if the spec requests a different class."
    )
    generation: int | None = Field(default=None, description="Value of `metadata.generation` when the rollout began.")
    total: int = Field(description="Desired number of nodes.")
    done: int = Field(default=0, description="Number of nodes that are already replaced or need no replacement.")
    phase: RolloutPhase = Field(
        description="Current phase of the rollout. ReplacingNode: governance must trust the new node and remove an "
        "old one. Waiting: a missing node or a recovery takes priority. Paused: the spec pauses the rollout. Stopped: "
        "the new nodes fail, and you must act."
    )
    paused: bool = Field(
        default=False, description="Whether the rollout makes no progress until an administrator acts."
    )
    message: str = Field(
        default="", description="Human-readable description of what the rollout is doing or waiting for."
    )
    rollback: bool = Field(default=False, description="Whether the rollout is returning to the previous revision.")
    drained_machines: list[str] = Field(
        default_factory=list,
        description="Kubernetes nodes that are being drained, or were drained last. The rollout replaces the CCF "
        "nodes on them even if they match the spec.",
    )
    unhealthy_nodes: list[str] = Field(
        default_factory=list, description="Nodes that the rollout replaces because they are unhealthy."
    )
    started_at: Moment = Field(description="Time when the rollout began or was resumed.")
    remove: list[str] = Field(
        default_factory=list,
        description="CCF node IDs of the old nodes that the members should remove now. If a new node is waiting to be "
        "trusted, `kubectl ccf trust` proposes both changes together.",
    )
    waiting: list[str] = Field(
        default_factory=list,
        description="CCF node IDs of new nodes that the members should not trust yet, because other nodes come first.",
    )
    failure: RolloutFailure | None = Field(default=None, description="Why the rollout stopped automatically.")

    @property
    def is_progressing(self) -> bool:
        """Return whether the rollout is not complete, paused or stopped."""
        return self.phase is not RolloutPhase.COMPLETE and not self.paused
