"""Lists what can happen to a site, and the transitions of its role that each change allows."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from ccf_operator.api.site_status import ArchiveMemory, Promotion, SiteRole
from ccf_operator.contract.archive import ArchiveReport, Ownership
from ccf_operator.domain.recovery.transitions import UnknownTransition


@dataclass(frozen=True)
class Recalled:
    """The site compares its status with the memory of its volumes. The later one applies."""


@dataclass(frozen=True)
class Remembered:
    """An active site has learned something about its archive or its locations."""

    memory: ArchiveMemory


@dataclass(frozen=True)
class Forgotten:
    """The network has stopped archiving, or its recorded role belongs to another ledger."""


@dataclass(frozen=True)
class GaveWay:
    """A pod has found at `location` that the recorded service must not run here."""

    report: ArchiveReport
    location: str | None


@dataclass(frozen=True)
class CopyReleased:
    """A restored copy no longer points to the archive whose owner stopped it. Its recovery warns of a fork."""


@dataclass(frozen=True)
class FoundUnclaimed:
    """The network may keep running, although it does not own the archive in this report."""

    report: ArchiveReport


@dataclass(frozen=True)
class NoLongerUnclaimed:
    """The network has no archive to take over any more, for example because it now owns its destination."""

    is_owner: bool = False


@dataclass(frozen=True)
class StoodBy:
    """A network without nodes begins to follow the archive."""


@dataclass(frozen=True)
class StandbyRestarted:
    """A standby knows nothing but `memory`, because its status was lost or its destination has changed."""

    memory: ArchiveMemory | None = None


@dataclass(frozen=True)
class OwnerSeen:
    """A site has read who owns the archive. `verified` is the report of a follower that has that owner's ledger."""

    ownership: Ownership
    is_copy: bool = False
    verified: ArchiveReport | None = None


@dataclass(frozen=True)
class PromotionBegan:
    """A decision or a handover permits a takeover."""

    promotion: Promotion


@dataclass(frozen=True)
class PromotionWithdrawn:
    """The takeover has expired, was aborted or has lost against another."""


@dataclass(frozen=True)
class Claimed:
    """The claim of the takeover is in the archive."""

    report: ArchiveReport


@dataclass(frozen=True)
class Activated:
    """The takeover has adopted its volumes, so the recovery can begin."""


SiteChange = (
    Recalled
    | Remembered
    | Forgotten
    | GaveWay
    | CopyReleased
    | FoundUnclaimed
    | NoLongerUnclaimed
    | StoodBy
    | StandbyRestarted
    | OwnerSeen
    | PromotionBegan
    | PromotionWithdrawn
    | Claimed
    | Activated
)

_ACTIVE = SiteRole.ACTIVE
_SUPERSEDED = SiteRole.SUPERSEDED
_STANDBY = SiteRole.STANDBY
_PROMOTING = SiteRole.PROMOTING

TRANSITIONS: Mapping[type[SiteChange], Mapping[SiteRole | None, set[SiteRole | None]]] = {
    Recalled: {
        None: {None, _ACTIVE, _SUPERSEDED},
        _ACTIVE: {_ACTIVE, _SUPERSEDED},
        _SUPERSEDED: {_ACTIVE, _SUPERSEDED},
        _STANDBY: {_STANDBY, _PROMOTING},  # The role changes only if the status was edited.
        _PROMOTING: {_STANDBY, _PROMOTING},
    },
    Remembered: {None: {_ACTIVE}, _ACTIVE: {_ACTIVE}},
    Forgotten: {role: {None} for role in (None, *SiteRole)},
    GaveWay: {None: {_SUPERSEDED}, _ACTIVE: {_SUPERSEDED}},
    CopyReleased: {_SUPERSEDED: {_ACTIVE}},
    FoundUnclaimed: {None: {_ACTIVE}, _ACTIVE: {_ACTIVE}},
    NoLongerUnclaimed: {_ACTIVE: {_ACTIVE}},
    StoodBy: {None: {_STANDBY}, _SUPERSEDED: {_STANDBY, _PROMOTING}},
    StandbyRestarted: {role: {_STANDBY} for role in (None, _ACTIVE, _SUPERSEDED, _STANDBY)},
    OwnerSeen: {_STANDBY: {_STANDBY}, _PROMOTING: {_PROMOTING}, _ACTIVE: {_ACTIVE}},
    # An unclaimed network stays active throughout its takeover, unless it must first stop an empty service.
    PromotionBegan: {_STANDBY: {_PROMOTING}, _SUPERSEDED: {_SUPERSEDED}, _ACTIVE: {_ACTIVE, _SUPERSEDED}},
    PromotionWithdrawn: {_PROMOTING: {_STANDBY}, _ACTIVE: {_ACTIVE}},
    Claimed: {_PROMOTING: {_PROMOTING}, _ACTIVE: {_ACTIVE}},
    Activated: {_PROMOTING: {_ACTIVE}},
}
"""For each change, the roles in which it can happen, and the roles that can result. None is a network without one."""


def check_transition(source: SiteRole | None, change: SiteChange, target: SiteRole | None) -> None:
    """Raise UnknownTransition if the table does not allow this transition."""
    if target not in TRANSITIONS[type(change)].get(source, ()):
        raise UnknownTransition(f"The change {type(change).__name__} cannot move a site from {source} to {target}.")
