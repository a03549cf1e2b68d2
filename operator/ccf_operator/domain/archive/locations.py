"""Keeps the list of the locations at which a standby could take an active site's archive over."""

from ccf_operator.api.site_status import ArchiveMemory, OpenLocation, SiteStatus
from ccf_operator.contract.archive import ArchiveReport
from ccf_operator.domain.archive.claim import proof_of_ownership
from ccf_operator.domain.archive.memory import current_memory, identity_in, revised
from ccf_operator.domain.archive.pods import location_digest
from ccf_operator.domain.context import ReadOnlyContext


def with_destination(context: ReadOnlyContext, memory: ArchiveMemory, *, is_serving: bool) -> ArchiveMemory:
    """Record the destination before the archiver uses it, and make it the current location when it has the ledger."""
    here = location_digest(context)
    assert here is not None
    memory = revised(context, memory, is_unnamed=None)
    if memory.location is None or (context.status.adopted is not None and not memory.owners):
        memory = revised(context, memory, location=here)
    elif is_serving and here not in memory.locations:
        mark = context.status.high_water_mark
        opened = OpenLocation(location=here, txID=mark.tx_id if mark else None)
        memory = revised(context, memory, others=[*memory.others, opened])
    report = proof_of_ownership(context)
    if report is not None and _has_caught_up(memory, here, report):
        if memory.location != here:
            memory = after_leaving(context, memory)
        memory = revised(context, memory, location=here, owned_service=report.service, **identity_in(report))
    if memory.location != here:
        return memory
    return revised(context, memory, others=[other for other in memory.others if other.location != here])


def _has_caught_up(memory: ArchiveMemory, location: str, report: ArchiveReport) -> bool:
    goal = next((other.tx_id for other in memory.others if other.location == location), None)
    return goal is None or report.tx_id is None or report.tx_id >= goal


def after_leaving(context: ReadOnlyContext, memory: ArchiveMemory) -> ArchiveMemory:
    """Add the current location to those that must be closed."""
    if memory.location is None or any(other.location == memory.location for other in memory.others):
        return memory
    left = OpenLocation(location=memory.location, epoch=memory.epoch)
    return revised(context, memory, others=[*memory.others, left])


def without_location(context: ReadOnlyContext, memory: ArchiveMemory, closed: str) -> ArchiveMemory:
    """Remove a location that was closed or abandoned."""
    others = [other for other in memory.others if other.location != closed]
    return revised(context, memory, others=others, location=None if memory.location == closed else memory.location)


def open_settings(context: ReadOnlyContext, site: SiteStatus) -> dict[str, str] | None:
    """Return the new `status.archive.settings`, which has an entry for each open location."""
    settings = dict(site.settings or {})
    archive = context.observation.archive
    if archive is not None and archive.spec.site is not None:
        settings[location_digest(context) or ""] = archive.spec.model_dump_json(by_alias=True, exclude_defaults=True)
    locations = current_memory(context).locations
    return {location: text for location, text in settings.items() if location in locations} or None
