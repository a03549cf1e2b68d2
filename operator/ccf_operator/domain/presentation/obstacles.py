"""Adds the obstacles of a network to its messages, and gives the advice for the first one."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from datetime import datetime

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.domain.obstacles.tracking import obstacles_of, shorten
from ccf_operator.domain.presentation.message import (
    Message,
    with_next_step,
)
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.domain.sentences import join_sentences

SHOWN = 2
"""How many obstacles a message describes. The others are counted."""

_NO_SPACE = frozenset({ObstacleReason.VOLUME_FULL, ObstacleReason.VOLUME_TOO_FULL})


def describe_obstacles(obstacles: Collection[Obstacle]) -> str:
    """Describe the obstacles. The result is empty if there are none."""
    grouped: dict[tuple[str, str, str], list[str]] = {}
    for one in obstacles:
        grouped.setdefault((one.source.value, one.reason, one.message), []).append(one.object)
    sentences = [
        f"Obstacle {reason} ({source}) affects {_objects(objects)}: {message}"
        for (source, reason, message), objects in grouped.items()
    ]
    more = f"See status.obstacles for {len(sentences) - SHOWN} more." if len(sentences) > SHOWN else None
    return join_sentences(*sentences[:SHOWN], more)


def _objects(objects: list[str]) -> str:
    return objects[0] if len(objects) == 1 else f"{objects[0]} and {len(objects) - 1} more"


def add_obstacles(message: str, obstacles: Collection[Obstacle]) -> str:
    """Return `message` with a description of the obstacles appended, except those whose text it already contains.

    Comparing text is safe here, because the result affects only the wording and no decision.
    """
    new = [one for one in obstacles if one.message.strip() not in message]
    return join_sentences(message, describe_obstacles(new)) if new else message


def attempt_with_obstacles(attempt: Attempt, obstacles: Collection[Obstacle]) -> Attempt:
    """Return the attempt with the obstacles added to its message and to its candidates without a result."""
    candidates = []
    for candidate in attempt.candidates:
        if candidate.result is None:
            detail = describe_obstacles(obstacles_of(obstacles, {candidate.volume, candidate.node or ""})) or None
            candidates.append(candidate.model_copy(update={"detail": detail}))
        else:
            candidates.append(candidate)
    return attempt.model_copy(update={"message": add_obstacles(attempt.message, obstacles), "candidates": candidates})


def explain_refusal(about: str, namespace: str, reason: ObstacleReason, message: str, now: datetime) -> str:
    """Return the API server's message with its reason and the advice, for a status that has no list of obstacles.

    `about` is the rejected object, as `Kind name`.
    """
    obstacle = Obstacle(source=ObstacleSource.API_SERVER, object=about, reason=reason, message=message, since=now)
    return with_next_step(f"{reason}: {shorten(message)}", str(step_for(obstacle, namespace)))


def advise_on_obstacles(obstacles: Sequence[Obstacle], namespace: str) -> Message | None:
    """Return the advice for the first obstacle, or None if there is none."""
    if not obstacles:
        return None
    first = obstacles[0]
    required = RequiredAction(
        actor=Actor.PERSON,
        kind=ActionKind.REMOVE_OBSTACLE,
        targets=[first.object],
        errno="ENOSPC" if first.reason in _NO_SPACE else None,
        missing_bytes=first.missing_bytes,
    )
    return Message(steps=(step_for(first, namespace),), required=required)
