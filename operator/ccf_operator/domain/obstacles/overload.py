"""Reports a service that refuses requests because it commits more slowly than its clients write."""

from collections.abc import Iterator

from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.ccf.overload import TOO_MANY_PENDING
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.unexpected_answers import as_unusable, overdue_answers, shows_overload
from ccf_operator.domain.quorum.overload import are_commits_advancing


def overloaded_primary(context: ReadOnlyContext) -> Iterator[Obstacle]:
    """Yield an obstacle if the primary has been overloaded for a minute while commits advance."""
    if not are_commits_advancing(context):
        return
    governance = context.observation.governance
    refuses_now = governance is not None and any(map(shows_overload, governance.unusable))
    is_reported = any(one.reason == ObstacleReason.OVERLOADED for one in context.status.obstacles)
    if not refuses_now and not is_reported:
        return  # One old refusal of a service that is only busy is no overload.
    message = (
        "The disks are the limit. Commits advance, but more slowly than clients write, so CCF refuses requests with "
        f"503 {TOO_MANY_PENDING}."
    )
    for one in overdue_answers(context.status, context.now):
        if shows_overload(as_unusable(one)):
            yield Obstacle(
                source=ObstacleSource.CCF,
                object=f"Pod {one.node}",
                reason=ObstacleReason.OVERLOADED,
                message=message,
                since=one.since,
            )
