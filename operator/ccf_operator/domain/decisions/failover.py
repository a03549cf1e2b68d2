"""Rules for the Failover decision: when it is possible, and what it may lose."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta

from ccf_operator.api.decision import RefusedDecision
from ccf_operator.api.site_status import Absence, Promotion, SiteRole, SiteStatus
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.archive.failover_loss import describe_owner, possible_loss
from ccf_operator.domain.archive.giving_way import may_leave_archive
from ccf_operator.domain.archive.pods import has_moved, location_digest, may_follow, site_name
from ccf_operator.domain.archive.standby import ended_silence, is_archive_damaged
from ccf_operator.domain.archive.takeover import has_stopped
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions.rulings import AbortPromotion, Promote, Ruling
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.digests import digest

TOKEN_PERIOD = timedelta(hours=6)
"""How often the token changes. The previous one stays valid."""

TOO_LATE_TO_ABORT = "The archive already belongs to this site, so the takeover cannot be aborted."
_NOT_A_STANDBY = "This network is not a standby. Create the decision at the site that must take over."


@dataclass(frozen=True)
class _Tokens:
    """The tokens of this period and of the one before it. A decision may give either."""

    current: str
    previous: str


def fail_over(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Return the ruling that takes the archive over from a fenced site, and a message."""
    site = context.status.archive
    if site is None:
        raise RefusedDecision(_NOT_A_STANDBY)
    if (problem := failover_obstacle(context, site)) is not None:
        raise RefusedDecision(problem)
    tokens = _valid_tokens(context, site)
    if decision.spec.token not in (tokens.current, tokens.previous):
        raise RefusedDecision(
            "The token has expired or does not match the current state of the archive. Review "
            f"status.archive.possibleLoss again. The current token is {tokens.current}."
        )
    if decision.spec.fenced_site != site.active_site:
        raise RefusedDecision(
            f"Site {site.active_site} owns the archive, but the decision names site {decision.spec.fenced_site}. "
            f"Fence site {site.active_site}, and name it in fencedSite."
        )
    promotion = Promotion(
        decision=decision.name, from_site=site.active_site, fenced_epoch=site.epoch, fenced_at=decision.created_at
    )
    subject = f"Site {site.site}" if site.site not in (None, site.active_site) else "This network"
    message = f"{subject} takes over from {describe_owner(site.active_site)}."
    return Promote(promotion), join_sentences(message, *possible_loss(context))


def failover_obstacle(context: ReadOnlyContext, site: SiteStatus) -> str | None:
    """Return why the site cannot take the archive over now, or None."""
    if site.role is SiteRole.ACTIVE and site.unclaimed is None:
        return _NOT_A_STANDBY
    if site.promotion is not None:
        return "This site is already taking over."
    if context.observation.archive is None:
        return "A failover requires a CCFArchive."
    if not may_follow(context):
        return "A standby requires a CCFArchive with spec.site."
    if site.absence is Absence.MOVED or _has_other_destination(context, site):
        return _describe_move(context, site)
    if is_archive_damaged(context):
        return (
            "The archive is damaged, or is not at this location. Correct that, or restore a new network with an "
            "earlier spec.restore.archive.txID."
        )
    if site.epoch is None or site.active_site is None:
        return "The operator does not know which site owns the archive. See the network's status.message."
    return _node_obstacle(context)


def _node_obstacle(context: ReadOnlyContext) -> str | None:
    """Return why the site's own nodes prevent a failover, or None."""
    status = context.status
    has_unclaimed_service = status.is_unclaimed and status.service.public_key is not None
    if not has_unclaimed_service:
        return None if has_stopped(context) else "The nodes of this site have not terminated yet."
    # Such a service may be running, but the decision must not rest on a status that still calls it unopened.
    if status.service.opened_at is None and _reports_open_service(context):
        return "The members have just opened the new service."
    return None


def _reports_open_service(context: ReadOnlyContext) -> bool:
    answers = filter(None, map(context.answers, context.status.live_nodes()))
    return any(answer.network and answer.network.service_status == ServiceState.OPEN for answer in answers)


def _has_other_destination(context: ReadOnlyContext, site: SiteStatus) -> bool:
    """Return whether the CCFArchive names another location than the one that the status describes."""
    if site.unclaimed is not None:
        return site.unclaimed.location != location_digest(context)
    return has_moved(context)


def _describe_move(context: ReadOnlyContext, site: SiteStatus) -> str:
    if site.unclaimed is not None or may_leave_archive(context):
        return "The archive has moved. Set spec.destination of the CCFArchive to its new location."
    if site_name(context) is None:
        return "The archive has moved. To take it over there, recreate this CCFNetwork and ignore its volumes."
    return "The archive has moved. Set spec.standby, and follow the archive at its new location first."


def failover_token(context: ReadOnlyContext, site: SiteStatus) -> str | None:
    """Return the token, or None if no failover is possible."""
    return _valid_tokens(context, site).current if failover_obstacle(context, site) is None else None


def _valid_tokens(context: ReadOnlyContext, site: SiteStatus) -> _Tokens:
    period = int(context.now.timestamp() // TOKEN_PERIOD.total_seconds())
    return _Tokens(current=_token(context, site, period), previous=_token(context, site, period - 1))


def _token(context: ReadOnlyContext, site: SiteStatus, period: int) -> str:
    """Return a digest of the situation that the administrator has reviewed, so that any change to it ends the token."""
    situation: list[object] = [
        context.uid,
        site.role,
        location_digest(context),
        site.epoch,
        context.status.counters.next_attempt,
        site.absence,
    ]
    if site.unclaimed is not None:
        situation += [site.unclaimed.service, context.status.service.public_key]
    # All tokens expire when the active site serves again after a silence.
    silence = ended_silence(context, site)
    returned = f"after {silence.timestamp():.0f}" if silence is not None else "None"
    return f"failover-{digest([*situation, period, returned], length=8)}"


def abort_token(context: ReadOnlyContext, promotion: Promotion) -> str | None:
    """Return the token that aborts a failover, while its claim is not known to be written."""
    record = context.status.decision(promotion.decision)
    if record is None:
        return None  # A switchover has no decision at this site.
    if promotion.claimed_at:
        return None  # The archive already belongs to this site.
    if promotion.aborted_by or not context.status.is_standby:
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
