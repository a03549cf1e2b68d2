"""Defines the rulings, which describe what to do about an accepted decision.

A handler only reads the status and returns a ruling, so a refused decision changes nothing. `steps/decisions.py`
carries out the rulings.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from ccf_operator.api.attempt_status import Approval, ArchiveClaim, Candidate, Opening, Paused, Start
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.site_status import Promotion
from ccf_operator.domain.adoption.orphaned_volumes import AdoptVolumes, IgnoreVolumes


@dataclass(frozen=True)
class Approve:
    """Let the attempt make the choice that the status shows."""

    approval: Approval


@dataclass(frozen=True)
class GiveUpOldService:
    """Keep the recovered service and stop the old service, which has returned."""

    approval: Approval


@dataclass(frozen=True)
class GiveUpRecoveredService:
    """Discard the recovered service and recover the old one, after both have lost their quorum."""

    why: str


@dataclass(frozen=True)
class Exclude:
    """Exclude a candidate from the attempt."""

    candidate: Candidate
    why: str


@dataclass(frozen=True)
class Pin:
    """Allow the attempt to choose only this volume."""

    volume: str


@dataclass(frozen=True)
class Abort:
    """Abort the attempt and pause recovery. `opening` states how likely it is that its network was opened."""

    why: str
    paused: Paused
    opening: Opening | None


@dataclass(frozen=True)
class ConfirmStopped:
    """Discard the evidence that these nodes run, and then abort the attempt if `abort` is set."""

    nodes: list[NodeRecord]
    abort: Abort | None


@dataclass(frozen=True)
class Resume:
    """Allow recovery attempts to begin again."""


@dataclass(frozen=True)
class StartRecovery:
    """Recover the service, even if it has a quorum. This reserves the next attempt number."""

    start: Start


@dataclass(frozen=True)
class CancelStart:
    """Cancel a manually started recovery before any node is stopped."""

    start: Start
    why: str


@dataclass(frozen=True)
class WaiveArchiveClaim:
    """Let the attempt continue although it cannot claim the archive."""

    claim: ArchiveClaim
    decided_at: datetime


@dataclass(frozen=True)
class CancelSwitchover:
    """Replace the attempt of a switchover with one that recovers the service on this site."""

    start: Start
    why: str


@dataclass(frozen=True)
class Promote:
    """Take the archive over from another site."""

    promotion: Promotion


@dataclass(frozen=True)
class AbortPromotion:
    """Stop claiming the archive, and find out whether the claim is already written."""

    promotion: Promotion
    decision: str


Ruling = (
    Approve
    | GiveUpOldService
    | GiveUpRecoveredService
    | Exclude
    | Pin
    | Abort
    | ConfirmStopped
    | Resume
    | StartRecovery
    | CancelStart
    | WaiveArchiveClaim
    | CancelSwitchover
    | Promote
    | AbortPromotion
    | AdoptVolumes
    | IgnoreVolumes
)
