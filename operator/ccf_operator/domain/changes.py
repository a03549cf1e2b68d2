"""What a function that decides returns to have it put on record: `Context` carries it out."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Annotated, Generic, TypeVar

from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.effects import Effect
from ccf_operator.domain.pending_events import Event

_Part = TypeVar("_Part")
_Value_co = TypeVar("_Value_co", covariant=True)

Mutable = Annotated[_Part, "changed in place"]
"""Marks the one record that a function changes; all else that it is given it only reads."""


@dataclass(frozen=True)
class Stop:
    """A node is to end. One that has a reason to already keeps that."""

    node: NodeRecord
    reason: StopReason
    ends_serving: bool = False
    """Whether it is taken from the clients in this very pass."""


@dataclass(frozen=True)
class PlannedNode:
    """A node that is not on record yet, and its volume, which may not be either.

    Its name is taken only once it is applied: no other may be planned before that.
    """

    node: NodeRecord
    volume: VolumeRecord
    ends_set_aside: bool = False
    """Whether a volume that was set aside is tried again by it."""


Change = Event | Effect | Stop | PlannedNode
"""What any decision may come to, whichever part of the status it is about."""


@dataclass(frozen=True)
class Update(Generic[_Value_co]):
    """The value that one part of the status has from now on, and what goes with that."""

    value: _Value_co
    changes: Sequence[Change] = ()


class FinalUpdate(Update[_Value_co]):
    """One of a step after which the pass takes no other."""
