"""Rules for the locations that a site leaves when it moves its archive or stops archiving.

A standby may still follow such a location, and this site would not notice a failover there. The site therefore closes
it with a last claim. That claim fails if a failover came first, so no recovery may begin before it.
"""

from __future__ import annotations

from datetime import timedelta

from ccf_operator.api.archive import CCFArchiveSpec
from ccf_operator.api.site_status import Absence, OpenLocation, SiteRole
from ccf_operator.contract.archive import Task, departed_name
from ccf_operator.domain.archive.pods import ArchivePod, archive_pod, has_moved, site_name
from ccf_operator.domain.context import ReadOnlyContext

CLOSING_DEADLINE = timedelta(minutes=15)
"""How long a serving site tries to close a location."""


def location_to_close(context: ReadOnlyContext) -> OpenLocation | None:
    """Return the next location to close. During a move, both stay open until the new one has the ledger."""
    site = context.status.archive
    if site is None or site.memory is None or site.role is not SiteRole.ACTIVE or not site.memory.others:
        return None
    return None if site_name(context) and has_moved(context) else site.memory.others[0]


def closing_pod(context: ReadOnlyContext) -> ArchivePod | None:
    """Describe the pod that closes that location, unless its settings were lost with the status."""
    status = context.status
    site = context.status.archive
    if site is None or (closing := location_to_close(context)) is None:
        return None
    try:
        settings = CCFArchiveSpec.model_validate_json((site.settings or {}).get(closing.location, ""))
    except ValueError:
        return None
    how = Absence.STOPPED if closing.location == site.location else Absence.MOVED
    settings = settings.model_copy(update={"site": departed_name(settings.site, how)})
    return archive_pod(
        context, Task.CLAIM, settings, attempt=status.counters.next_attempt, service=status.service.public_key
    )
