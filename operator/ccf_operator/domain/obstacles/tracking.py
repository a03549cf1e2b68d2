"""Keeps `status.obstacles` up to date.

`sources` finds the obstacles in each reconcile. An obstacle keeps the time at which it was first seen, and disappears
when its source no longer reports it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from datetime import datetime

from ccf_operator.api.obstacle_status import ExpansionState, Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.model.text import printable_line

KEPT = 20
"""The maximum number of obstacles in the status. The oldest are kept, because they show the cause."""

LONGEST_MESSAGE = 400
"""The maximum length of an obstacle's message, in characters."""

NO_SPACE = frozenset({ObstacleReason.VOLUME_FULL, ObstacleReason.VOLUME_TOO_FULL})

_ORDER = list(ObstacleSource)


def updated_obstacles(known: Iterable[Obstacle], found: Iterable[Obstacle]) -> list[Obstacle]:
    """Return the obstacles that were found, each once. Those that were already known keep their time."""
    before = {_identity(one): one for one in known}
    distinct: dict[tuple[str, str, str], Obstacle] = {}
    for one in found:
        since = min(one.since, before.get(_identity(one), one).since)
        distinct.setdefault(_identity(one), one.model_copy(update={"message": shorten(one.message), "since": since}))
    return sorted(distinct.values(), key=_rank)[:KEPT]


def obstacles_of(obstacles: Iterable[Obstacle], names: Collection[str]) -> list[Obstacle]:
    """Return the obstacles of the objects with these names."""
    return [one for one in obstacles if one.object_name in names]


def shorten(text: str) -> str:
    """Return text as one line of limited length."""
    return printable_line(text, LONGEST_MESSAGE)


def _identity(one: Obstacle) -> tuple[str, str, str]:
    return one.source.value, one.object, one.reason


def _rank(one: Obstacle) -> tuple[bool, bool, int, datetime, str, str]:
    """The first obstacle gets the advice. Slow writes and overload come last, because they only delay work.

    A full volume that cannot expand comes first, because the refusal of its expansion is only a symptom.
    """
    is_slow = one.reason in (ObstacleReason.SLOW_WRITES, ObstacleReason.OVERLOADED)
    may_expand = one.expansion is not ExpansionState.NOT_ALLOWED
    return is_slow, may_expand, _ORDER.index(one.source), one.since, one.object, one.reason
