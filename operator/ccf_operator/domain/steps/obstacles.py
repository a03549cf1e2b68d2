"""The step that puts on record what is in the way, and what is being deleted underneath the network."""

from __future__ import annotations

from typing import TypedDict

from ccf_operator.api.deletion_status import ReportedDeletion
from ccf_operator.api.obstacle_status import Obstacle
from ccf_operator.domain.changes import Update
from ccf_operator.domain.cluster.deletions import Deletion, deletion_events
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.obstacle_sources import find_obstacles, refusal_events
from ccf_operator.domain.presentation.obstacles import (
    updated_obstacles,
)


class Obstacles(TypedDict):
    """What is in the way, and what is being deleted underneath the network."""

    deletion: ReportedDeletion | None
    obstacles: list[Obstacle]


def update_obstacles(context: ReadOnlyContext, deletion: Deletion | None) -> Update[Obstacles]:
    """Record what is in the way, and tell of what is new."""
    reported = deletion.reported() if deletion is not None else None
    known = context.given(deletion=reported)
    events = [*deletion_events(context.status.deletion, deletion), *refusal_events(known)]
    obstacles = updated_obstacles(context.status.obstacles, find_obstacles(known))
    return Update(Obstacles(deletion=reported, obstacles=obstacles), events)
