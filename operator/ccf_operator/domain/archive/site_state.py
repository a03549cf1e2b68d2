"""Computes `status.archive` after a change. No other module decides the role of a site.

A change records facts: the memory, the owner of the archive and the promotion. The role is then derived from them.
"""

from __future__ import annotations

from typing import Any, assert_never

from ccf_operator.api.site_status import Absence, ArchiveMemory, Promotion, SiteRole, SiteStatus
from ccf_operator.contract.archive import ArchiveReport, Ownership, Result
from ccf_operator.domain.archive.memory import after_rollback, first_memory, identity_in, memory_of_volumes, revised
from ccf_operator.domain.archive.pods import location_digest, site_name
from ccf_operator.domain.archive.site_changes import (
    Activated,
    Claimed,
    Forgotten,
    GaveWay,
    OwnerSeen,
    PromotionBegan,
    PromotionWithdrawn,
    Recalled,
    Remembered,
    SiteChange,
    StandbyRestarted,
    StoodBy,
    check_transition,
)
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.model.txid import TxID


def next_site(context: ReadOnlyContext, change: SiteChange) -> SiteStatus | None:
    """Return the site after a change. Raises UnknownTransition if its role does not allow the change."""
    before = context.status.archive
    site = _with_facts(context, change)
    if site is not None:
        begins_to_follow = isinstance(change, StoodBy | StandbyRestarted)
        still_follows = context.status.is_standby and not isinstance(change, Activated)
        _derive_public_fields(context, site, is_following=begins_to_follow or still_follows)
    check_transition(before.role if before else None, change, site.role if site else None)
    return site


def _derive_public_fields(context: ReadOnlyContext, site: SiteStatus, *, is_following: bool) -> None:
    if is_following:
        site.role = SiteRole.STANDBY if site.promotion is None else SiteRole.PROMOTING
        site.site = site_name(context)
        site.location = site.location or location_digest(context)
        return
    memory = site.memory = site.memory or first_memory(context, site)
    site.role = SiteRole.ACTIVE if memory.active_site is None else SiteRole.SUPERSEDED
    site.site = site_name(context) or site.site
    site.location = memory.location
    site.active_site = memory.active_site or site.site
    if site.role is SiteRole.SUPERSEDED and site.epoch is None:
        site.epoch = memory.epoch


def _with_facts(context: ReadOnlyContext, change: SiteChange) -> SiteStatus | None:
    """Return a copy of the site in which the change is recorded."""
    before = context.status.archive
    site = before.model_copy() if before is not None else _blank_site()
    match change:
        case Forgotten():
            return None
        case Recalled():
            return _recalled(context)
        case StandbyRestarted(memory):
            return _blank_site(memory=memory)
        case Remembered(memory):
            site.memory = memory
        case GaveWay(report, location):
            _give_way(context, site, report, location)
        case StoodBy():
            site.handed_over = None
            site.superseded_at = None
        case OwnerSeen():
            _follow_owner(context, site, change)
        case PromotionBegan(promotion):
            site.promotion = promotion
            site.tx_id = None
        case PromotionWithdrawn():
            site.promotion = None
            site.tx_id = None
        case Claimed(report):
            _record_claim(context, site, report)
        case Activated():
            _activate(context, site)
        case _:
            assert_never(change)
    return site


def _blank_site(*, memory: ArchiveMemory | None = None) -> SiteStatus:
    return SiteStatus(role=SiteRole.ACTIVE, memory=memory)


def _recalled(context: ReadOnlyContext) -> SiteStatus | None:
    before = context.status.archive
    known = before.memory if before is not None else None
    stored = memory_of_volumes(context)
    if stored is None or (known is not None and stored.revision <= known.revision):
        return before.model_copy() if before is not None else None
    memory = (after_rollback(context, stored) if known is None else stored).model_copy(deep=True)
    if before is not None and (known is None or context.status.is_standby):
        return before.model_copy(update={"memory": memory})
    site = _blank_site(memory=memory)  # The other fields are as old as the status's own memory.
    site.settings = before.settings if before is not None else None
    return site


def _give_way(context: ReadOnlyContext, site: SiteStatus, report: ArchiveReport, location: str | None) -> None:
    found = report.ownership
    assert found is not None
    assert site.memory is not None
    _record_owner(site, found)
    site.superseded_at = context.now
    if site.memory.owners and location not in (None, site.memory.location):
        site.absence = site.absence or Absence.SILENT  # The location may be a copy.
    site.location = location or site.location or location_digest(context)
    site.settings = site.closing_since = site.is_forgetting = None
    _record_handover(context, site, found, report.tx_id)
    # If this network has itself archived a later service, it needs no decision to take that service over.
    site.promotion = Promotion() if report.result is Result.DONE and not site.handed_over else None
    _remember(context, site, active_site=found.active_site, others=[], **identity_in(report))


def _record_handover(context: ReadOnlyContext, site: SiteStatus, found: Ownership, end: TxID | None) -> None:
    attempt = context.status.attempt
    is_own_handover = found.handed_to is not None and found.owner.uid == context.uid
    was_switching = attempt is not None and attempt.is_handing_over
    site.handed_over = is_own_handover or (was_switching and found.is_lossless) or None
    site.tx_id = end if is_own_handover else None


def _follow_owner(context: ReadOnlyContext, site: SiteStatus, seen: OwnerSeen) -> None:
    _record_owner(site, seen.ownership)
    site.absence = site.absence or seen.absence
    if seen.verified is not None:
        _remember(context, site, active_site=seen.ownership.active_site, **identity_in(seen.verified))


def _record_claim(context: ReadOnlyContext, site: SiteStatus, report: ArchiveReport) -> None:
    assert report.ownership is not None
    assert site.promotion is not None
    promotion = site.promotion = site.promotion.model_copy()
    promotion.claimed_at = context.now
    promotion.service = report.service
    promotion.problem = None
    promotion.lossless = report.ownership.is_lossless
    site.tx_id = report.tx_id
    site.epoch = report.ownership.epoch
    _remember(context, site, active_site=site.site, **identity_in(report))


def _activate(context: ReadOnlyContext, site: SiteStatus) -> None:
    assert site.promotion is not None
    site.active_site_recovering = None
    site.absence = None
    _remember(context, site, active_site=None, owned_service=site.promotion.service)


def _record_owner(site: SiteStatus, ownership: Ownership) -> None:
    site.epoch = ownership.epoch
    site.active_site = ownership.active_site
    site.absence = ownership.owner.departure
    site.active_site_recovering = ownership.awaits_service or None


def _remember(context: ReadOnlyContext, site: SiteStatus, **facts: Any) -> None:
    """Add what the site has read at its current location to its memory."""
    site.memory = revised(context, site.memory or ArchiveMemory(), location=site.location, **facts)
