"""What is in the way of a network, in the words of the API server, the scheduler, kubelets, CCF and the network.

`obstacle_sources` finds them in each pass. Here they are kept in the status and put where people read. What nobody
says any more is gone.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from datetime import datetime

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.domain.presentation.next_step import NextStep
from ccf_operator.domain.presentation.obstacle_advice import advice
from ccf_operator.model.text import printable_line

KEPT = 20
"""Obstacles that are kept at most: those that stand for longest say the cause."""

SHOWN = 2
"""Obstacles that are told in a sentence; the others are counted."""

LONGEST_MESSAGE = 400
"""Characters of an obstacle's message."""

_ORDER = list(ObstacleSource)

_NO_SPACE = frozenset({ObstacleReason.VOLUME_FULL, ObstacleReason.VOLUME_TOO_FULL})


def updated_obstacles(known: Iterable[Obstacle], found: Iterable[Obstacle]) -> list[Obstacle]:
    """What is in the way in this pass, for the status; what is `known` from the pass before keeps its time."""
    before = {_identity(one): one for one in known}
    distinct: dict[tuple[str, str, str], Obstacle] = {}
    for one in found:
        since = min(one.since, before.get(_identity(one), one).since)
        distinct.setdefault(_identity(one), one.model_copy(update={"message": shorten(one.message), "since": since}))
    return sorted(distinct.values(), key=_rank)[:KEPT]


def _identity(one: Obstacle) -> tuple[str, str, str]:
    return one.source.value, one.object, one.reason


def _rank(one: Obstacle) -> tuple[int, datetime, str, str]:
    return _ORDER.index(one.source), one.since, one.object, one.reason


def shorten(text: str) -> str:
    """In one line, and not for ever."""
    return printable_line(text, LONGEST_MESSAGE)


def obstacles_of(obstacles: Iterable[Obstacle], names: Collection[str]) -> list[Obstacle]:
    """Those about objects of these names."""
    return [one for one in obstacles if one.object_name in names]


def describe_obstacles(obstacles: Collection[Obstacle]) -> str:
    """What is in the way, in a sentence; empty where nothing is."""
    shown: dict[tuple[str, str, str], list[str]] = {}
    for one in obstacles:
        shown.setdefault((one.source.value, one.reason, one.message), []).append(one.object)
    said = [f"{_objects(them)}: {reason} ({source}): {words}" for (source, reason, words), them in shown.items()]
    more = f"; and {len(said) - SHOWN} more in status.obstacles" if len(said) > SHOWN else ""
    return "; ".join(said[:SHOWN]) + more


def _objects(them: list[str]) -> str:
    return them[0] if len(them) == 1 else f"{them[0]} and {len(them) - 1} more"


def add_obstacles(message: str, obstacles: Collection[Obstacle]) -> str:
    """A message with what is in the way, as far as it does not quote that already. Nothing but words rests on this."""
    not_quoted = [one for one in obstacles if one.message not in message]
    if not not_quoted:
        return message
    return f"{message}{'. ' if message else ''}In the way: {describe_obstacles(not_quoted)}"


def attempt_with_obstacles(attempt: Attempt, obstacles: Collection[Obstacle]) -> Attempt:
    """The attempt, whose message (made anew in each pass) and candidates without a result say what is in the way."""
    candidates = []
    for candidate in attempt.candidates:
        if candidate.result is None:
            detail = describe_obstacles(obstacles_of(obstacles, {candidate.volume, candidate.node or ""})) or None
            candidates.append(candidate.model_copy(update={"detail": detail}))
        else:
            candidates.append(candidate)
    return attempt.model_copy(update={"message": add_obstacles(attempt.message, obstacles), "candidates": candidates})


def advise_on_obstacles(obstacles: Sequence[Obstacle], namespace: str) -> NextStep | None:
    """What a person can do about the first of these; None where there is none."""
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
    return NextStep(advice(obstacles, namespace), required)
