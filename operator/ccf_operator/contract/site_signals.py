"""Defines the objects next to an archive's log, in which the active site and its standbys show their state."""

from __future__ import annotations

from datetime import timedelta
from enum import StrEnum
from typing import ClassVar, Literal

from pydantic import AwareDatetime, Field

from ccf_operator.api.base import RecordedTxID, StatusModel

CLOCK_SKEW = timedelta(seconds=30)
"""How far the clocks of two sites may differ."""

SILENCE = timedelta(minutes=2)
"""How long a site may go without a heartbeat before it counts as silent."""


class Signal(StatusModel):
    """An object `name` in the directory of the log. Readers ignore unknown fields, and objects of other versions."""

    name: ClassVar[str]
    version: Literal[1] = 1
    written_at: AwareDatetime


class Heartbeat(Signal):
    """The state of the archiver of the network with the UID `owner`. In `epoch`, the archive has reached `tx_id`."""

    name = "-heartbeat"
    owner: str
    epoch: int
    tx_id: RecordedTxID | None
    location: str
    """The digest of the bucket and the prefix."""
    endpoint: str | None = None
    """The digest of the address through which the archiver writes."""
    current_at: AwareDatetime
    """When the archive last had everything that the archiver's node had committed."""
    served_at: AwareDatetime | None = None
    """When the service's primary last heard from a quorum."""


class Challenge(Signal):
    """A failover is about to replace an archiver without a site, whose heartbeats are otherwise too rare to stop it."""

    name = "-challenge"


class StandbyState(StrEnum):
    """Whether a standby can take over."""

    READY = "Ready"
    BEHIND = "Behind"
    UNUSABLE_IMAGE = "UnusableImage"


class Acknowledgement(StatusModel):
    """The state of a standby. Its presence shows that the standby can write."""

    at: AwareDatetime
    state: StandbyState


class Standbys(Signal):
    """The acknowledgements by site. They share one object, so that the archiver needs no listing."""

    name = "-standbys"
    sites: dict[str, Acknowledgement] = Field(default_factory=dict)
    are_required: bool = False
    """Whether a release with acknowledgements created the archive, so that no earlier standby is expected."""
