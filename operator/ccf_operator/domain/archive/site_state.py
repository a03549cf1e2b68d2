"""Computes `status.archive` after a change. No other module decides the role of a site.

A change records facts: the memory, the owner of the archive and the promotion. The role is then derived from them.
"""

from __future__ import annotations

from typing import Any, assert_never

from ccf_operator.api.site_status import Absence, ArchiveMemory, Promotion, SiteRole, SiteStatus, UnclaimedArchive
from ccf_operator.contract.archive import ArchiveReport, Ownership, Result
from ccf_operator.domain.archive.memory import (
    after_rollback,
    current_memory,
    first_memory,
    identity_in,
    memory_of_volumes,
    revised,
)
from ccf_operator.domain.archive.pods import location_digest, original_uids, site_name, was_site
from ccf_operator.domain.archive.site_changes import (
    Activated,
    Claimed,
    CopyReleased,
    Forgotten,
    FoundUnclaimed,
    GaveWay,
    NoLongerUnclaimed,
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
from ccf_operator.domain.archive.standby import ended_silence, silent_since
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
    if site.unclaimed is None:
        site.active_site = memory.active_site or site.site
    if site.role is SiteRole.SUPERSEDED and site.epoch is None:
        site.epoch = memory.epoch


def _with_facts(context: ReadOnlyContext, change: SiteChange) -> SiteStatus | None:
    """Return a copy of the site in which the change is recorded."""
    before = context.status.archive
    site = before.model_copy() if before is not None else _blank_site(memory=new_memory(context))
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
        case CopyReleased():
            return _blank_site(memory=revised(context, current_memory(context), active_site=None))
        case FoundUnclaimed(report):
            _record_unclaimed(context, site, report)
        case NoLongerUnclaimed(is_owner):
            _end_unclaimed(context, site, is_owner=is_owner)
        case StoodBy():
            site.memory = before.memory if before is not None else None
            site.handed_over = None
            site.superseded_at = None
        case OwnerSeen():
            _follow_owner(context, site, change)
        case PromotionBegan(promotion):
            _begin_promotion(context, site, promotion)
        case PromotionWithdrawn():
            site.promotion = None
            site.tx_id = None
        case Claimed() if site.unclaimed is not None:
            site.promotion = None
            _end_unclaimed(context, site, is_owner=True)
        case Claimed(report):
            _record_claim(context, site, report)
        case Activated():
            _activate(context, site)
        case _:
            assert_never(change)
    return site


def new_memory(context: ReadOnlyContext) -> ArchiveMemory:
    """Return the memory of a network that has had no role."""
    return ArchiveMemory() if site_name(context) or was_site(context) else ArchiveMemory(is_unnamed=True)


def _blank_site(*, memory: ArchiveMemory | None) -> SiteStatus:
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
    _record_owner(site, found, is_copy=bool(report.is_copy))
    site.superseded_at = context.now
    if site.memory.owners and location not in (None, site.memory.location):
        site.absence = site.absence or Absence.SILENT  # The location may be a copy.
    site.location = location or site.location or location_digest(context)
    site.settings = site.closing_since = site.is_forgetting = site.unclaimed = site.unreachable_since = None
    _record_handover(context, site, found, report.tx_id)
    # If this network has itself archived a later service, it needs no decision to take that service over.
    site.promotion = Promotion() if report.result is Result.DONE and not site.handed_over else None
    if _precedes_volumes(context, site.memory, found):
        _remember(context, site, owned_service=report.service)
    _remember(context, site, active_site=found.active_site, others=[], original=None, **identity_in(report))


def _precedes_volumes(context: ReadOnlyContext, memory: ArchiveMemory, found: Ownership) -> bool:
    """Return whether a later service on the volumes would continue the archive, although they do not record that."""
    return found.owner.uid in original_uids(context) or (bool(memory.is_unnamed) and found.awaits_service)


def _record_unclaimed(context: ReadOnlyContext, site: SiteStatus, report: ArchiveReport) -> None:
    assert report.ownership is not None
    _record_owner(site, report.ownership, is_copy=bool(report.is_copy))
    site.unclaimed = UnclaimedArchive(location=location_digest(context), service=report.service, txID=report.tx_id)
    if (original := current_memory(context).original) is not None and original.epoch is None:
        _remember(context, site, original=original.model_copy(update={"epoch": site.epoch}))


def _end_unclaimed(context: ReadOnlyContext, site: SiteStatus, *, is_owner: bool) -> None:
    site.unclaimed = site.epoch = site.absence = site.active_site_recovering = None
    if is_owner:
        _remember(context, site, original=None)


def _begin_promotion(context: ReadOnlyContext, site: SiteStatus, promotion: Promotion) -> None:
    site.promotion = promotion
    site.tx_id = None
    if site.unclaimed is not None and context.status.service.opened_at is None:
        site.location = site.unclaimed.location
        site.unclaimed = site.settings = None
        _remember(context, site, active_site=site.active_site, others=[])


def _record_handover(context: ReadOnlyContext, site: SiteStatus, found: Ownership, end: TxID | None) -> None:
    attempt = context.status.attempt
    is_own_handover = found.handed_to is not None and found.owner.uid == context.uid
    was_switching = attempt is not None and attempt.is_handing_over
    site.handed_over = is_own_handover or (was_switching and found.is_lossless) or None
    site.tx_id = end if is_own_handover else None


def _follow_owner(context: ReadOnlyContext, site: SiteStatus, seen: OwnerSeen) -> None:
    _record_owner(site, seen.ownership, is_copy=seen.is_copy)
    site.ended_silence = ended_silence(context, site)
    site.last_silence = silent_since(context) or site.last_silence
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
    promotion.is_unprotected = report.is_unprotected
    site.tx_id = report.tx_id
    site.epoch = report.ownership.epoch
    _remember(context, site, active_site=site.name, is_unnamed=site.site is None or None, **identity_in(report))


def _activate(context: ReadOnlyContext, site: SiteStatus) -> None:
    assert site.promotion is not None
    site.active_site_recovering = None
    site.absence = None
    _remember(context, site, active_site=None, owned_service=site.promotion.service)


def _record_owner(site: SiteStatus, ownership: Ownership, *, is_copy: bool) -> None:
    site.epoch = ownership.epoch
    site.active_site = ownership.active_site
    site.absence = ownership.owner.departure or (Absence.COPIED if is_copy else None)
    site.active_site_recovering = ownership.awaits_service or None


def _remember(context: ReadOnlyContext, site: SiteStatus, **facts: Any) -> None:
    """Add what the site has read at its current location to its memory."""
    site.memory = revised(context, site.memory or ArchiveMemory(), location=site.location, **facts)
