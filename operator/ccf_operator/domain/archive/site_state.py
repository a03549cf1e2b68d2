"""Computes `status.archive` after a change. No other module decides the role of a site.

A change records facts: the memory, the owner of the archive and the promotion. The role is then derived from them.
"""

from typing import Any

from ccf_operator.api.site_status import Absence, ArchiveMemory, ForeignArchive, Promotion, SiteRole, SiteStatus
from ccf_operator.contract.archive import ArchiveReport, Ownership, Result
from ccf_operator.domain.adoption.orphaned_volumes import has_restored_status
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


def next_site(context: ReadOnlyContext, change: SiteChange) -> SiteStatus | None:
    """Return the site after a change. Raises UnknownTransition if its role does not allow the change."""
    before = context.status.archive
    site = _with_facts(context, change)
    if site is not None:
        begins_to_follow = isinstance(change, StoodBy | StandbyRestarted)
        still_follows = context.status.is_standby and not isinstance(change, Activated)
        site = _with_public_fields(context, site, is_following=begins_to_follow or still_follows)
    check_transition(before.role if before else None, change, site.role if site else None)
    return site


def _with_public_fields(context: ReadOnlyContext, facts: SiteStatus, *, is_following: bool) -> SiteStatus:
    site = facts.model_copy()
    if is_following:
        site.role = SiteRole.STANDBY if site.promotion is None else SiteRole.PROMOTING
        site.site = site_name(context)
        site.location = site.location or location_digest(context)
        return site
    memory = site.memory = site.memory or first_memory(context, site)
    site.role = SiteRole.ACTIVE if memory.active_site is None else SiteRole.SUPERSEDED
    site.site = site_name(context) or site.site
    site.location = memory.location
    if site.unclaimed is None:
        site.active_site = memory.active_site or site.site
    if site.role is SiteRole.SUPERSEDED and site.epoch is None:
        site.epoch = memory.epoch
    return site


def _with_facts(context: ReadOnlyContext, change: SiteChange) -> SiteStatus | None:
    """Return the site with the change recorded."""
    site = context.status.archive or _blank_site(memory=new_memory(context))
    match change:
        case Forgotten():
            return None
        case Recalled():
            return _recalled(context)
        case Remembered(memory):
            return site.model_copy(update={"memory": memory})
        case GaveWay(report, location):
            return _superseded(context, site, report, location)
        case CopyReleased():
            return _blank_site(memory=revised(context, current_memory(context), active_site=None))
        case FoundUnclaimed(report):
            return _unclaimed(context, site, report)
        case NoLongerUnclaimed(is_owner):
            return _no_longer_unclaimed(context, site, is_owner=is_owner)
        case StoodBy():
            return _standing_by(context.status.archive)
        case StandbyRestarted(memory):
            return _blank_site(memory=memory)
        case OwnerSeen():
            return _following(context, site, change)
        case PromotionBegan(promotion):
            return _promoting(context, site, promotion)
        case PromotionWithdrawn():
            return site.model_copy(update={"promotion": None, "tx_id": None})
        case Claimed(report):
            return _claimed(context, site, report)
        case Activated():
            return _activated(context, site)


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
        return before
    memory = (after_rollback(context, stored) if known is None else stored).model_copy(deep=True)
    if before is not None and (known is None or context.status.is_standby):
        return before.model_copy(update={"memory": memory})
    # The other fields are as old as the status's own memory.
    return SiteStatus(role=SiteRole.ACTIVE, memory=memory, settings=before.settings if before is not None else None)


def _superseded(
    context: ReadOnlyContext, before: SiteStatus, report: ArchiveReport, location: str | None
) -> SiteStatus:
    found = report.ownership
    memory = before.memory
    assert found is not None
    assert memory is not None
    site = SiteStatus(role=before.role, site=before.site, memory=memory, superseded_at=context.now)
    site = _with_owner(site, found, is_copy=bool(report.is_copy))
    if memory.owners and location not in (None, memory.location):
        site.absence = site.absence or Absence.SILENT  # The location may be a copy.
    site.location = location or before.location or location_digest(context)
    site.foreign = _foreign_archive(report, site.location)
    if found.handed_to is not None and found.owner.uid == context.uid:
        site.handed_over = True
        site.tx_id = report.tx_id
    elif found.is_lossless and context.status.attempt is not None and context.attempt.is_handing_over:
        site.handed_over = True
    elif report.result is Result.DONE:  # This network has itself archived a later service, which needs no decision.
        site.promotion = Promotion()
    if site.handed_over:
        site = _remembering(context, site, handed_over=context.status.service.recovery_count)
    if _precedes_volumes(context, memory, found):
        site = _remembering(context, site, owned_service=report.service)
    site = _remembering(context, site, stopped_copy=context.uid if _is_copy(context) else None, original=None)
    return _remembering(context, site, active_site=found.active_site, others=[], **identity_in(report))


def _is_copy(context: ReadOnlyContext) -> bool:
    return context.status.copied_from is not None or has_restored_status(context)


def _precedes_volumes(context: ReadOnlyContext, memory: ArchiveMemory, found: Ownership) -> bool:
    """Return whether a later service on the volumes would continue the archive, although they do not record that."""
    return found.owner.uid in original_uids(context) or (bool(memory.is_unnamed) and found.awaits_service)


def _unclaimed(context: ReadOnlyContext, site: SiteStatus, report: ArchiveReport) -> SiteStatus:
    assert report.ownership is not None
    site = _with_owner(site, report.ownership, is_copy=bool(report.is_copy))
    if (original := current_memory(context).original) is not None and original.epoch is None:
        site = _remembering(context, site, original=original.model_copy(update={"epoch": site.epoch}))
    return site.model_copy(update={"foreign": _foreign_archive(report, location_digest(context))})


def _foreign_archive(report: ArchiveReport, location: str | None) -> ForeignArchive | None:
    if location is None or report.service is None or report.tx_id is None:
        return None
    owner = report.ownership.owner.uid if report.ownership is not None else None
    return ForeignArchive(
        location=location, owner=owner, service=report.service, txID=report.tx_id, archived_at=report.archived_at
    )


def _no_longer_unclaimed(context: ReadOnlyContext, before: SiteStatus, *, is_owner: bool) -> SiteStatus:
    site = before.model_copy()
    site.foreign = site.promotion = None
    site.epoch = site.absence = site.active_site_recovering = None
    return _remembering(context, site, original=None) if is_owner else site


def _standing_by(before: SiteStatus | None) -> SiteStatus:
    if before is None:
        return _blank_site(memory=None)
    return before.model_copy(update={"handed_over": None, "superseded_at": None, "foreign": None})


def _following(context: ReadOnlyContext, before: SiteStatus, seen: OwnerSeen) -> SiteStatus:
    site = before.model_copy()
    site.ended_silence = ended_silence(context, before)
    site.last_silence = silent_since(context) or before.last_silence
    if seen.verified is not None:
        site = _remembering(context, site, active_site=seen.ownership.active_site, **identity_in(seen.verified))
    return _with_owner(site, seen.ownership, is_copy=seen.is_copy)


def _promoting(context: ReadOnlyContext, before: SiteStatus, promotion: Promotion) -> SiteStatus:
    site = before.model_copy(update={"promotion": promotion, "tx_id": None})
    if site.unclaimed is None or context.status.service.opened_at is not None:
        return site
    # An empty network first gives way, which stops its nodes.
    site.location = site.unclaimed.location
    site.settings = None
    return _remembering(context, site, active_site=site.active_site, others=[])


def _claimed(context: ReadOnlyContext, before: SiteStatus, report: ArchiveReport) -> SiteStatus:
    if before.unclaimed is not None:  # The network keeps its ledger, so the takeover is complete.
        moved = before.model_copy(update={"location": before.unclaimed.location})  # It owns no other location to close.
        return _no_longer_unclaimed(context, _remembering(context, moved, others=[]), is_owner=True)
    assert report.ownership is not None
    assert before.promotion is not None
    promotion = before.promotion.model_copy()
    promotion.claimed_at = context.now
    promotion.service = report.service
    promotion.problem = promotion.failure = None
    promotion.lossless = report.ownership.is_lossless
    promotion.is_unprotected = report.is_unprotected
    site = before.model_copy(update={"promotion": promotion, "tx_id": report.tx_id, "epoch": report.ownership.epoch})
    is_unnamed = True if site.site is None else None
    return _remembering(context, site, active_site=site.name, is_unnamed=is_unnamed, **identity_in(report))


def _activated(context: ReadOnlyContext, before: SiteStatus) -> SiteStatus:
    assert before.promotion is not None
    site = before.model_copy(update={"active_site_recovering": None, "absence": None})
    if not before.promotion.lossless:
        site = _remembering(context, site, failed_over=context.status.service.public_key)
    return _remembering(context, site, active_site=None, owned_service=before.promotion.service)


def _with_owner(before: SiteStatus, ownership: Ownership, *, is_copy: bool) -> SiteStatus:
    site = before.model_copy()
    site.epoch = ownership.epoch
    site.active_site = ownership.active_site
    site.absence = ownership.owner.departure or (Absence.COPIED if is_copy else None)
    site.active_site_recovering = ownership.awaits_service or None
    return site


def _remembering(context: ReadOnlyContext, site: SiteStatus, **facts: Any) -> SiteStatus:
    """Add what the site has read at its current location to its memory."""
    memory = revised(context, site.memory or ArchiveMemory(), location=site.location, **facts)
    return site.model_copy(update={"memory": memory})
