"""Finds the first node or the joiner that failed because its pod's user cannot write to its volume."""

from collections.abc import Iterator

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.first_node import first_node
from ccf_operator.domain.nodes.termination import found_unwritable_volume
from ccf_operator.domain.obstacles.tracking import obstacles_of


def unwritable_volumes(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield an obstacle if the node that failed last could not write to its volume."""
    status, stored = context.status, context.observation.status
    if status.service.public_key is None:
        yield from _of_node(context, first_node(status.nodes))
    elif status.join_failures is not None and (name := status.join_failures.node) is not None:
        yield from _of_node(context, status.node(name) or stored.node(name))
        # The record of a failed joiner is removed long before the next try, so the published obstacle is kept.
        published = obstacles_of(stored.obstacles, {name})
        yield from (one for one in published if one.reason == ObstacleReason.VOLUME_NOT_WRITABLE)


def _of_node(context: ReadOnlyContext, record: NodeRecord | None) -> Iterator[Obstacle]:
    if record is not None and record.ended is not None and found_unwritable_volume(record.ended):
        yield Obstacle(
            source=ObstacleSource.STORAGE,
            object=f"Pod {record.name}",
            reason=ObstacleReason.VOLUME_NOT_WRITABLE,
            message=f"The pod's user has no permission to write to volume {record.volume}.",
            since=context.now,
        )
