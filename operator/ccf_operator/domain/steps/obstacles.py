"""The step that puts on record what is in the way, and what is being deleted underneath the network."""

from __future__ import annotations

from typing import TypedDict

from ccf_operator.api.deletion_status import ReportedDeletion
from ccf_operator.api.obstacle_status import Obstacle, UnexpectedAnswer
from ccf_operator.domain.changes import Update
from ccf_operator.domain.cluster.deletions import Deletion, deletion_events
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.answer_tracking import updated_unexpected_answers
from ccf_operator.domain.presentation.obstacle_sources import find_obstacles, refusal_events
from ccf_operator.domain.presentation.obstacles import (
    updated_obstacles,
)


class Obstacles(TypedDict):
    """What is in the way, and what is being deleted underneath the network."""

    deletion: ReportedDeletion | None
    obstacles: list[Obstacle]
    unexpected_answers: list[UnexpectedAnswer]


def update_obstacles(context: ReadOnlyContext, deletion: Deletion | None) -> Update[Obstacles]:
    """Record what is in the way, and tell of what is new."""
    reported = deletion.reported() if deletion is not None else None
    answers = updated_unexpected_answers(context)
    known = context.given(deletion=reported, unexpected_answers=answers)
    events = [*deletion_events(context.status.deletion, deletion), *refusal_events(known)]
    obstacles = updated_obstacles(context.status.obstacles, find_obstacles(known))
    return Update(Obstacles(deletion=reported, obstacles=obstacles, unexpected_answers=answers), events)
