"""Steps that find out whether a site is active or superseded, from its volumes and from what its pods read."""

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.site_status import ArchiveMemory
from ccf_operator.domain.archive.archiver import attempt_above_archive_claims
from ccf_operator.domain.archive.giving_way import describe_takeover, find_takeover, may_leave_archive
from ccf_operator.domain.archive.leaving import CLOSING_DEADLINE, closing_pod, location_to_close
from ccf_operator.domain.archive.locations import after_leaving, open_settings, with_destination, without_location
from ccf_operator.domain.archive.memory import current_memory, memory_changes, revised
from ccf_operator.domain.archive.pods import location_digest, site_name, was_site
from ccf_operator.domain.archive.reachability import unreachable_since
from ccf_operator.domain.archive.site_changes import (
    CopyReleased,
    Forgotten,
    GaveWay,
    NoLongerUnclaimed,
    Recalled,
    Remembered,
)
from ccf_operator.domain.archive.site_state import new_memory
from ccf_operator.domain.archive.unclaimed import is_empty_network, ownership_news, unclaimed_original
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.steps.promotion import read_promotion_claim, withdraw_promotion
from ccf_operator.domain.steps.site_change import change_site


def recall_role(draft: Draft) -> None:
    """Replace a lost or older role with the one that the volumes remember."""
    status = draft.status
    may_have_role = status.service.public_key is not None or status.is_standby
    may_have_role |= status.is_unclaimed and is_empty_network(draft)
    change_site(draft, Recalled() if may_have_role else Forgotten())


def update_role(draft: Draft, *, has_primary: bool) -> None:
    """Record what the pods of an active site have found."""
    recall_role(draft)  # A decision may just have adopted volumes.
    status = draft.status
    if may_leave_archive(draft) and location_digest(draft) != draft.site.location:
        change_site(draft, CopyReleased())
    if status.is_standby or status.is_superseded:
        return
    is_serving = has_primary and status.attempt is None and status.start is None
    if is_serving:
        status.counters.next_attempt = attempt_above_archive_claims(draft)
    if status.is_unclaimed:
        read_promotion_claim(draft)
    if status.service.public_key is not None and (takeover := find_takeover(draft)) is not None:
        _give_way(draft, takeover)
        return
    _update_unclaimed(draft)
    if status.service.public_key is not None:
        _update_memory(draft, is_serving=is_serving)


def _update_unclaimed(draft: Draft) -> None:
    status = draft.status
    if (original := unclaimed_original(draft)) is not None:
        memory = current_memory(draft) if status.archive is not None else new_memory(draft)
        change_site(draft, Remembered(revised(draft, memory, original=original)))
    if (news := ownership_news(draft)) is None:
        return
    if isinstance(news, NoLongerUnclaimed):
        withdraw_promotion(draft, "The CCFArchive has changed.")
    elif not status.is_unclaimed:
        message = "Another CCFNetwork owns the archive, so this one does not write to it. See status.nextStep."
        draft.add(Event(EventReason.ARCHIVE_NOT_OWNED, message, warning=True))
    change_site(draft, news)


def _update_memory(draft: Draft, *, is_serving: bool) -> None:
    """Keep the memory in line with the CCFArchive, and drop the role once no volume remembers it."""
    status = draft.status
    if status.archive is None:
        if not (site_name(draft) or was_site(draft)):
            return
        change_site(draft, Remembered(ArchiveMemory()))
    if status.is_site or site_name(draft):
        is_over = _update_locations(draft, is_serving=is_serving)
    else:
        watches_original = current_memory(draft).original is not None and draft.observation.archive is not None
        change_site(draft, Remembered(revised(draft, current_memory(draft), location=location_digest(draft))))
        is_over = not (watches_original or status.is_unclaimed or status.promotion)
    draft.site.unreachable_since = unreachable_since(draft)
    draft.site.is_forgetting = is_over or None
    if is_over and not any(memory_changes(draft)):
        change_site(draft, Forgotten())


def _give_way(draft: Draft, takeover: GaveWay) -> None:
    change_site(draft, takeover)
    reason = EventReason.HANDED_OVER if draft.site.handed_over else EventReason.SUPERSEDED
    draft.add(Event(reason, describe_takeover(draft.site), warning=reason is EventReason.SUPERSEDED))


def _update_locations(draft: Draft, *, is_serving: bool) -> bool:
    """Return whether the site has stopped archiving. Only a serving site can move its archive or give it up."""
    awaits_ccfarchive = draft.spec.standby and draft.observation.archive is None
    is_stopping = site_name(draft) is None and is_serving and not awaits_ccfarchive
    if site_name(draft) is not None:
        change_site(draft, Remembered(with_destination(draft, current_memory(draft), is_serving=is_serving)))
    elif is_stopping:
        change_site(draft, Remembered(after_leaving(draft, current_memory(draft))))
    _close_location(draft, is_serving=is_serving)
    draft.site.settings = open_settings(draft, draft.site)
    return is_stopping and not current_memory(draft).locations


def _close_location(draft: Draft, *, is_serving: bool) -> None:
    site = draft.site
    closing = location_to_close(draft)
    pod = closing_pod(draft)
    site.closing_since = (site.closing_since or draft.now) if closing is not None and is_serving else None
    if closing is None or (closing.location == site.location and not is_serving):
        return
    if pod is None or pod.done_at is None:
        if site.closing_since is None or draft.now - site.closing_since <= CLOSING_DEADLINE:
            return
        message = "The archive's previous location could not be closed. Make sure that no standby still follows it."
        draft.add(Event(EventReason.LOCATION_LEFT_OPEN, message, warning=True))
    site.closing_since = None
    change_site(draft, Remembered(without_location(draft, current_memory(draft), closing.location)))
