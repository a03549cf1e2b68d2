"""Describes what a failover may lose. It names each branch of the ledger that the failover can discard."""

from __future__ import annotations

from collections.abc import Iterator

from ccf_operator.api.site_status import UNNAMED_SITE, Absence, Promotion, SiteStatus
from ccf_operator.domain.adoption.orphaned_volumes import annotated_high_water_mark, annotations_of
from ccf_operator.domain.adoption.volume_scan import lacks_annotated_ledger
from ccf_operator.domain.archive.takeover import local_volumes
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView, annotation_on
from ccf_operator.model.txid import TxID

_ABSENCES = {
    Absence.STOPPED: "has stopped archiving here",
    Absence.SILENT: "may use another location, of which this one is a copy",
    Absence.COPIED: "wrote this archive to another location, from which it was copied",
}


def possible_loss(context: ReadOnlyContext) -> list[str]:
    """Return what a Failover decision approves."""
    site = context.site
    service = context.status.service
    if site.unclaimed is not None and service.opened_at is not None and service.public_key is not None:
        archived = _archived_branch(site.unclaimed.service, site.unclaimed.tx_id, kept=service.public_key)
        return [archived, *_unarchived_loss(site, None), *_fork_risks(site)]
    found = [*_unarchived_loss(site, None), *_local_branches(context, kept=None), *_fork_risks(site)]
    if site.unclaimed is not None and service.public_key is not None:
        found.append(
            f"The new service {service.public_key[:8]} is discarded. If the members open it in the meantime, "
            "everything that it commits is lost."
        )
    return found


def loss_after_claim(context: ReadOnlyContext, promotion: Promotion, kept: str) -> list[str]:
    """Return what is lost if the takeover recovers the service `kept`. The claim has fixed the end of the archive."""
    if promotion.lossless:
        return []
    site = context.site
    if kept != promotion.service:
        found = [_archived_branch(promotion.service, site.tx_id, kept=kept), *_unarchived_loss(site, None)]
    else:  # Local volumes may reach further than the archive.
        found = list(_unarchived_loss(site, None if local_volumes(context, promotion) else site.tx_id))
    return [*found, *_local_branches(context, kept=kept), *_known_absence(site)]


def _unarchived_loss(site: SiteStatus, tx_id: TxID | None) -> Iterator[str]:
    end = tx_id or "the end of the archive"
    if site.promotion is not None and site.promotion.from_site is None:
        yield f"Any transactions that any site committed after {end} are lost."
        return
    owner = describe_owner(site.active_site)
    yield f"Any transactions that {owner} committed after {end} are lost."
    if site.active_site_recovering:
        yield (
            f"{owner.capitalize()} has begun its own recovery. If the members opened that service, everything that it "
            "committed is lost too."
        )


def _archived_branch(service: str | None, end: TxID | None, *, kept: str) -> str:
    return (
        f"The archive has service {(service or '')[:8]} up to at least {end}, but this network continues service "
        f"{kept[:8]}. All archived transactions that its ledger lacks are lost."
    )


def _local_branches(context: ReadOnlyContext, *, kept: str | None) -> Iterator[str]:
    """Name the latest services on this site's volumes. Before the claim, it is unknown which service is kept."""
    claims = [claim for claim in context.observation.claims.values() if claim.uid not in context.status.ignored]
    ledgers = annotations_of(claims).values()
    originals = annotations_of(claim for claim in claims if not _may_be_empty(context, claim)).values()
    latest = max((ledger.recovery_count for ledger in ledgers), default=0)
    services = {ledger.service_key or "" for ledger in ledgers if ledger.recovery_count == latest}
    for service in sorted(services - {kept}):
        mark = annotated_high_water_mark(service, ledgers, context.now)
        end = f" up to at least {mark.tx_id}" if mark is not None else ""
        condition = "If the archive ends with another service, any" if kept is None else "Any"
        is_present = any(ledger.service_key == service for ledger in originals)
        subject = "The volumes here have" if is_present else "The annotations of the PVCs here record"
        yield (
            f"{subject} service {service[:8]}{end}. {condition} transactions that only these volumes have "
            f"{'can be' if kept is None else 'are'} lost."
        )


def _may_be_empty(context: ReadOnlyContext, claim: ClaimView) -> bool:
    known = annotation_on(claim)
    is_copy = known is not None and known.is_copied_to(claim.uid)
    return is_copy or lacks_annotated_ledger(context.observation, claim)


def _fork_risks(site: SiteStatus) -> Iterator[str]:
    yield "A site that has left this location cannot notice the failover, and can fork the ledger."
    if site.active_site == UNNAMED_SITE:
        yield "So can a network without a site, if it returns while its bucket is unreadable or empty."
    yield from _known_absence(site)


def _known_absence(site: SiteStatus) -> Iterator[str]:
    if site.absence in _ABSENCES:
        yield (
            f"{describe_owner(site.active_site).capitalize()} {_ABSENCES[site.absence]}. If it returns without this "
            "destination, it cannot notice the failover, and can fork the ledger."
        )


def describe_owner(site: str | None) -> str:
    """Return a noun phrase for the network that owns the archive."""
    return "the archive's owner" if site == UNNAMED_SITE else f"site {site}"
