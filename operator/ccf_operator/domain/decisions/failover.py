"""Rules for the Failover decision: when it is possible, and what it may lose."""

from __future__ import annotations

from datetime import timedelta

from ccf_operator.api.decision import RefusedDecision
from ccf_operator.api.site_status import Absence, Promotion, SiteRole, SiteStatus
from ccf_operator.domain.archive.pods import has_moved, location_digest, site_name
from ccf_operator.domain.archive.standby import is_archive_damaged, silent_since
from ccf_operator.domain.archive.takeover import has_stopped
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions.rulings import AbortPromotion, Promote, Ruling
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.digests import digest

TOKEN_PERIOD = timedelta(hours=6)
"""How often the token changes. The previous one stays valid."""

TOO_LATE_TO_ABORT = "The archive already belongs to this site, so the takeover cannot be aborted."

_ABSENCES = {
    Absence.STOPPED: "has stopped archiving here",
    Absence.SILENT: "has not been heard from recently, and may have left this location",
    Absence.COPIED: "wrote this archive to another location, from which it was copied",
}


def fail_over(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Return the ruling that takes the archive over from a fenced site, and a message."""
    site = context.status.archive
    if site is None or site.role is SiteRole.ACTIVE:
        raise RefusedDecision("This network is not a standby. Create the decision at the site that must take over.")
    if (problem := _obstacle(context, site)) is not None:
        raise RefusedDecision(problem)
    if decision.spec.token not in (tokens := _valid_tokens(context, site)):
        raise RefusedDecision(
            "The token has expired or does not match the current state of the archive. Review "
            f"status.archive.possibleLoss again. The current token is {tokens[0]}."
        )
    if decision.spec.fenced_site != site.active_site:
        raise RefusedDecision(
            f"Site {site.active_site} owns the archive, but the decision names site {decision.spec.fenced_site}. "
            f"Fence site {site.active_site}, and name it in fencedSite."
        )
    promotion = Promotion(
        decision=decision.name, from_site=site.active_site, fenced_epoch=site.epoch, fenced_at=decision.created_at
    )
    return Promote(promotion), join_sentences(
        f"Site {site_name(context)} takes over from site {site.active_site}.", *possible_loss(site)
    )


def _obstacle(context: ReadOnlyContext, site: SiteStatus) -> str | None:
    if site.role not in (SiteRole.STANDBY, SiteRole.SUPERSEDED) or site.promotion is not None:
        return "This site is already taking over."
    if site_name(context) is None:
        return "A failover requires a CCFArchive with spec.site."
    if site.absence is Absence.MOVED or has_moved(context):
        return "The archive has moved. Set spec.standby, and follow the archive at its new location first."
    if is_archive_damaged(context):
        return (
            "The archive is damaged, or is not at this location. Correct that, or restore a new network with an "
            "earlier spec.restore.archive.txID."
        )
    if site.epoch is None or site.active_site is None:
        return "The operator does not know which site owns the archive. See the network's status.message."
    return None if has_stopped(context) else "The nodes of this site have not terminated yet."


def failover_token(context: ReadOnlyContext, site: SiteStatus) -> str | None:
    """Return the token, or None if no failover is possible."""
    return _valid_tokens(context, site)[0] if _obstacle(context, site) is None else None


def _valid_tokens(context: ReadOnlyContext, site: SiteStatus) -> list[str]:
    """Return the current token first. A token from a time of silence expires when the active site serves again."""
    situation = [context.uid, site.role, location_digest(context), site.epoch, context.status.counters.next_attempt]
    situation.append(site.absence)
    silences = silent_since(context), None
    current = int(context.now.timestamp() // TOKEN_PERIOD.total_seconds())
    return [
        f"failover-{digest([*situation, period, str(silence)], length=8)}"
        for period in (current, current - 1)
        for silence in silences
    ]


def abort_token(context: ReadOnlyContext, promotion: Promotion) -> str | None:
    """Return the token that aborts a failover, while its claim is not known to be written."""
    record = context.status.decision(promotion.decision)
    if record is None or promotion.claimed_at or promotion.aborted_by or not context.status.is_standby:
        return None
    return f"promotion-{digest([context.uid, record.uid], length=8)}"


def abort_failover(context: ReadOnlyContext, promotion: Promotion, decision: DecisionView) -> tuple[Ruling, str]:
    """Return the ruling that aborts a failover, and a message."""
    if promotion.aborted_by is not None:
        raise RefusedDecision(f"Decision {promotion.aborted_by} is already aborting the failover.")
    if (token := abort_token(context, promotion)) is None:
        raise RefusedDecision(TOO_LATE_TO_ABORT)
    if decision.spec.token != token:
        raise RefusedDecision(f"The token does not match this failover. The current token is {token}.")
    return AbortPromotion(promotion, decision.name), (
        "The operator stops claiming the archive, and then reads it. If the claim is already written, the failover "
        "continues. Keep the other site fenced until status.archive.role is Standby."
    )


def possible_loss(site: SiteStatus) -> list[str]:
    """Return what a failover may lose. The exact TxID is known only after the claim has stopped all uploads."""
    end = site.tx_id if site.role is SiteRole.PROMOTING and site.tx_id else "the end of the archive"
    if site.promotion is not None and site.promotion.from_site is None:
        return [f"Any transactions that any site committed after {end} are lost."]
    found = [f"Any transactions that site {site.active_site} committed after {end} are lost."]
    if site.active_site_recovering:
        found.append(
            f"Site {site.active_site} has begun its own recovery. If the members opened that service, everything that "
            "it committed is lost too."
        )
    if site.absence in _ABSENCES:
        found.append(
            f"Site {site.active_site} {_ABSENCES[site.absence]}. If it returns without this destination, it cannot "
            "notice the failover, and can fork the ledger."
        )
    return found
