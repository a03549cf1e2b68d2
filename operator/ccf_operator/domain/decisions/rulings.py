"""What is to be done about a decision that is not refused.

Whoever judges a decision only reads, and returns one of these with the answer to its author: so a decision that is
refused has changed nothing. `steps/decisions.py` carries them out.
"""

from __future__ import annotations

from dataclasses import dataclass

from ccf_operator.api.attempt_status import Approval, Candidate, Opening, Paused, Start
from ccf_operator.domain.adoption.orphaned_volumes import AdoptVolumes, IgnoreVolumes


@dataclass(frozen=True)
class Approve:
    """The attempt may choose what the status shows."""

    approval: Approval


@dataclass(frozen=True)
class GiveUpOldService:
    """Of two services the recovered one goes on."""

    approval: Approval


@dataclass(frozen=True)
class GiveUpRecoveredService:
    """Of two services that were both lost the one before is recovered."""

    why: str


@dataclass(frozen=True)
class Exclude:
    """A candidate takes no part in the attempt."""

    candidate: Candidate
    why: str


@dataclass(frozen=True)
class Pin:
    """The attempt chooses this volume or nothing."""

    volume: str


@dataclass(frozen=True)
class Abort:
    """The attempt ends, and recovery is paused. `opening`: how surely its network was opened, if it has one."""

    why: str
    paused: Paused
    opening: Opening | None


@dataclass(frozen=True)
class Resume:
    """Attempts may begin again."""


@dataclass(frozen=True)
class StartRecovery:
    """The service is recovered, whether it has its quorum or not; that takes the next number of attempts."""

    start: Start


@dataclass(frozen=True)
class CallOff:
    """Nothing comes of a recovery that a person has started."""

    start: Start
    why: str


Ruling = (
    Approve
    | GiveUpOldService
    | GiveUpRecoveredService
    | Exclude
    | Pin
    | Abort
    | Resume
    | StartRecovery
    | CallOff
    | AdoptVolumes
    | IgnoreVolumes
)
