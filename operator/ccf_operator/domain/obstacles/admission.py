"""Reports that writes to the API server are slow."""

from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.domain.context import ReadOnlyContext

SLOW_WRITE = timedelta(seconds=5)
"""How long a write may take before it is reported. A webhook that does not respond delays it by 10 s by default."""


def slow_writes(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield one obstacle for the whole network while its writes are slow."""
    if context.observation.are_writes_slow:
        yield Obstacle(
            source=ObstacleSource.API_SERVER,
            object=f"CCFNetwork {context.name}",
            reason=ObstacleReason.SLOW_WRITES,
            message=f"Writes to the API server take more than {SLOW_WRITE.seconds} seconds. The likely cause is an "
            "admission webhook that does not respond.",
            since=context.now,
        )
