"""These models time the two ways in which a service with a quorum can fail its clients."""

from __future__ import annotations

from pydantic import Field

from ccf_operator.api.base import Moment, StatusModel


class Stall(StatusModel):
    """A problem that is reported only if it lasts."""

    since: Moment = Field(description="Time when the operator first saw the problem.")
    confirmed: bool = Field(default=False, description="Whether the operator still saw it a minute later.")


class CommitStall(Stall):
    """Signed entries that do not commit."""

    seqno: int = Field(description="Last committed sequence number.")


class ConnectionStall(Stall):
    """An interface on which every serving node refuses new connections."""

    interface: str = Field(description="Name of the interface.")
    limit: int = Field(description="Highest soft limit of the nodes on that interface.")
    relieved_since: Moment | None = Field(default=None, description="Time since which not every node has been full.")
