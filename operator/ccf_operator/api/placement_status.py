"""These models report which failures the placement of a CCFNetwork's nodes survives, and how it is rebalanced."""

from __future__ import annotations

from enum import StrEnum

from pydantic import Field

from ccf_operator.api.base import Internal, Moment, StatusModel


class FailureDomain(StrEnum):
    """The kinds of failure domains that the operator reports."""

    HOST = "Host"
    ZONE = "Zone"


class NodeMove(StatusModel):
    """A node that the rollout replaces because a node elsewhere improves the placement."""

    node: str = Field(description="Name of the node to replace.")
    domain: FailureDomain = Field(description="Kind of failure domain that the node must leave.")
    started_at: Moment = Field(description="Time when the move began.")


class RebalanceFailure(StatusModel):
    """The moves that the operator abandoned since the last successful one."""

    count: int = Field(description="Number of abandoned moves.")
    at: Moment = Field(description="Time when the last move was abandoned.")
    message: str = Field(description="Why the last move was abandoned.")
    circumstances: Internal[str] = Field(
        description="Digest of the Kubernetes nodes and pod settings at that time. A retry requires a change."
    )


class PlacementStatus(StatusModel):
    """The failures that the network survives with its current placement, and the state of rebalancing."""

    survives_host_loss: bool | None = Field(
        default=None, description="Whether a quorum remains if any one Kubernetes node is lost. Absent if unknown."
    )
    survives_zone_loss: bool | None = Field(
        default=None, description="Whether a quorum remains if any one zone is lost. Absent if unknown."
    )
    best_zones: dict[str, int] = Field(
        default_factory=dict,
        description="Number of nodes in each zone when the network was last spread best. New nodes prefer these "
        "zones even if they have no Kubernetes node. See `spec.pods.acceptedZones`.",
    )
    rebalances_by_default: bool = Field(
        default=False,
        description="Whether the operator rebalances automatically if `spec.rollout.rebalance` is absent. It is false "
        "for a network that an operator release without rebalancing created.",
    )
    move: NodeMove | None = Field(default=None, description="The move that is in progress.")
    failure: RebalanceFailure | None = Field(default=None, description="Why rebalancing has stopped.")
    accepted_request: Internal[str | None] = Field(
        default=None, description="Last value of `spec.rollout.rebalanceRequestedAt` that the operator has seen."
    )
    request_pending: bool = Field(default=False, description="Whether a requested rebalance has not finished yet.")
