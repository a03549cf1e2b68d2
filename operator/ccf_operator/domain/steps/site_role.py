"""Steps that find out whether a site is active or superseded, from its volumes and from what its pods read."""

from __future__ import annotations

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.site_status import ArchiveMemory
from ccf_operator.domain.archive.archiver import attempt_above_archive_claims
from ccf_operator.domain.archive.claim import describe_takeover, find_takeover
from ccf_operator.domain.archive.leaving import CLOSING_DEADLINE, closing_pod, location_to_close
from ccf_operator.domain.archive.locations import after_leaving, open_settings, with_destination, without_location
from ccf_operator.domain.archive.memory import current_memory, memory_changes
from ccf_operator.domain.archive.pods import site_name, was_site
from ccf_operator.domain.archive.site_changes import Forgotten, GaveWay, Recalled, Remembered, SiteChange
from ccf_operator.domain.archive.site_state import next_site
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.pending_events import Event


def change_site(draft: Draft, change: SiteChange) -> None:
    """Replace `status.archive`. Any earlier reference to it is then outdated."""
    draft.status.archive = next_site(draft, change)


def recall_role(draft: Draft) -> None:
    """Replace a lost or older role with the one that the volumes remember."""
    has_ledger = draft.status.service.public_key is not None or draft.status.is_standby
    change_site(draft, Recalled() if has_ledger else Forgotten())


def update_role(draft: Draft, *, has_primary: bool) -> None:
    """Record what the pods of an active site have found."""
    recall_role(draft)  # A decision may just have adopted volumes.
    status = draft.status
    if status.service.public_key is None or status.is_standby or status.is_superseded:
        return
    is_serving = has_primary and status.attempt is None and status.start is None
    if is_serving:
        status.counters.next_attempt = attempt_above_archive_claims(draft)
    takeover = find_takeover(draft)
    if status.archive is None:
        if not (site_name(draft) or was_site(draft) or takeover):
            return
        change_site(draft, Remembered(ArchiveMemory()))
    if takeover is not None:
        _give_way(draft, takeover)
    else:
        _update_locations(draft, is_serving=is_serving)


def _give_way(draft: Draft, takeover: GaveWay) -> None:
    change_site(draft, takeover)
    reason = EventReason.HANDED_OVER if draft.site.handed_over else EventReason.SUPERSEDED
    draft.add(Event(reason, describe_takeover(draft.site), warning=reason is EventReason.SUPERSEDED))


def _update_locations(draft: Draft, *, is_serving: bool) -> None:
    """Follow the CCFArchive. Only a serving site can move its archive or give it up."""
    awaits_ccfarchive = draft.spec.standby and draft.observation.archive is None
    is_stopping = site_name(draft) is None and is_serving and not awaits_ccfarchive
    if site_name(draft) is not None:
        change_site(draft, Remembered(with_destination(draft, current_memory(draft), is_serving=is_serving)))
    elif is_stopping:
        change_site(draft, Remembered(after_leaving(draft, current_memory(draft))))
    _close_location(draft, is_serving=is_serving)
    draft.site.settings = open_settings(draft, draft.site)
    draft.site.is_forgetting = (is_stopping and not current_memory(draft).locations) or None
    if draft.site.is_forgetting and not any(memory_changes(draft)):
        change_site(draft, Forgotten())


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
