"""Reads the owner of the archive from a standby's followers.

Their polled reports are only hints: a claim succeeds only if the archive permits it.
"""

from ccf_operator.api.site_status import Absence, Promotion, SiteStatus
from ccf_operator.contract.archive import ArchiveReport, Ownership
from ccf_operator.domain.archive.memory import current_memory
from ccf_operator.domain.archive.pods import site_name
from ccf_operator.domain.archive.site_changes import OwnerSeen
from ccf_operator.domain.archive.standby import (
    followers,
    is_archive_damaged,
    latest_ownership,
    working_reports,
)
from ccf_operator.domain.context import ReadOnlyContext


def followed_owner(context: ReadOnlyContext, site: SiteStatus) -> OwnerSeen | None:
    """Return what the followers report about the owner, or None if that must not replace what the site knows."""
    reports = [follower.latest for follower in followers(context).values() if follower.latest is not None]
    latest = latest_ownership(reports)
    if latest is None or _is_late(context, site, latest):
        return None
    if site.promotion is not None:
        has_lost_claim = site.promotion.claimed_at is not None and latest.owner.uid != context.uid
        return OwnerSeen(latest) if has_lost_claim else None
    if latest.owner.name is None and context.spec.standby:
        return None
    if _is_own(context, latest) and current_memory(context).location not in (None, site.location):
        return None  # This site wrote here before another one took over elsewhere.
    return _describe(latest, [report for report in reports if report.ownership == latest])


def _describe(latest: Ownership, reports: list[ArchiveReport]) -> OwnerSeen:
    verified = next((report for report in reports if report.error is None and report.tx_id is not None), None)
    return OwnerSeen(latest, any(report.is_copy for report in reports), verified)


def _is_late(context: ReadOnlyContext, site: SiteStatus, latest: Ownership) -> bool:
    """A lower epoch is a late report, unless the active site has stopped archiving and resumed in an empty location."""
    if latest.epoch >= (site.epoch or 0):
        return False
    if site.promotion is not None or latest.active_site != site.active_site or latest.is_recovering:
        return True
    has_restarted = site.absence is Absence.STOPPED or latest.epoch < current_memory(context).epoch
    return not (has_restarted and working_reports(context))


def _is_own(context: ReadOnlyContext, ownership: Ownership) -> bool:
    return ownership.owner.uid == context.uid and ownership.handed_to is None


def automatic_promotion(context: ReadOnlyContext, seen: OwnerSeen) -> Promotion | None:
    """Return the promotion that needs no decision, because the archive already names this site."""
    ownership = seen.ownership
    if is_archive_damaged(context) or seen.is_copy:
        return None
    if ownership.handed_to is not None and ownership.handed_to == site_name(context):
        return Promotion(from_site=ownership.owner.name)
    if _is_own(context, ownership) and ownership.awaits_service:  # The status has lost this promotion.
        return Promotion()
    return None
