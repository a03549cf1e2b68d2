"""Steps that make a network a standby, keep it following the archive, and promote it.

Every takeover is a promotion. It claims the archive and adopts the volumes that `archive.takeover` chooses. An ordinary
recovery follows. The followers' polled reports are only hints: the claim succeeds only if the archive permits it.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

from ccf_operator.api.attempt_status import Start
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.site_status import Absence, Promotion, SiteRole, SiteStatus
from ccf_operator.contract.archive import Ownership, Result
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.adoption.orphaned_volumes import adoption_of, has_started_network, orphaned_claims
from ccf_operator.domain.archive import standby
from ccf_operator.domain.archive.leaving import CLOSING_DEADLINE
from ccf_operator.domain.archive.memory import identity_in
from ccf_operator.domain.archive.pods import failure_of, has_moved, location_digest, site_name
from ccf_operator.domain.archive.takeover import has_stopped, local_volumes, volumes_to_recover
from ccf_operator.domain.decisions.failover import TOO_LATE_TO_ABORT, abort_token, failover_token, possible_loss
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import CreateClaim
from ccf_operator.domain.helper_pods.lifecycle import helper_pod_changes
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.modes import Mode, mode_of
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.recovery.tokens import numbered_token
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.steps.site_role import recall_role, record_owner, remember
from ccf_operator.domain.steps.status_repair import reset_status, write_adoption

LAST_REQUEST = timedelta(seconds=30)
"""How long after an abort a request of the deleted claim pod can still arrive."""


def correct_role(draft: Draft) -> None:
    """Drop the role of a standby that has been promoted since, and restore a role that the status lacks."""
    status, (latest, is_unused) = draft.status, standby.latest_volume_set(draft)
    has_run = has_started_network(status) or standby.has_node_pods(draft)
    if status.is_standby and (has_run or latest + (not is_unused) > status.counters.next_attempt):
        status.archive = None
    is_newer = not has_run or (latest >= status.counters.next_attempt and not standby.has_node_pods(draft))
    if is_unused and is_newer and not status.is_standby:
        reset_status(draft, "This site has become a standby.")
        status.archive = SiteStatus(role=SiteRole.STANDBY)
        status.rollout = None
        status.counters.next_attempt = latest
    recall_role(draft)


def reconcile_standby(draft: Draft) -> None:
    """Make the network a standby if the spec asks for it, and advance a promotion."""
    status = draft.status
    if not status.is_standby and _may_stand_by(draft):
        _stand_by(draft)
    if (site := status.archive) is None or not status.is_standby:
        return
    if has_moved(draft):
        if site.promotion is not None:
            _withdraw(draft, site, site.promotion, "The CCFArchive's spec.destination has changed.")
        site = status.archive = SiteStatus(role=SiteRole.STANDBY, memory=site.memory)
    site.site, site.location = site_name(draft), location_digest(draft) or site.location
    _read_followers(draft, site)
    _read_archive_claim(draft, site)
    if (promotion := site.promotion) is not None and (volumes := volumes_to_recover(draft, promotion)):
        _adopt(draft, site, promotion, volumes)


def offer_failover(draft: Draft) -> None:
    """Show the token and the possible loss of a failover while one is possible, and the token that aborts it."""
    if (site := draft.status.archive) is None:
        return
    if draft.status.is_superseded and (site.superseded_at is None or draft.now - site.superseded_at > CLOSING_DEADLINE):
        site.absence = site.absence or Absence.SILENT  # No pod of this site reads the archive.
    site.token = failover_token(draft, site)
    site.possible_loss = possible_loss(site) if site.token is not None else None
    site.abort_token = abort_token(draft, site.promotion) if site.promotion is not None else None


def promote(draft: Draft, promotion: Promotion) -> None:
    """Begin a takeover. A superseded site becomes a standby for it."""
    site = draft.status.archive
    assert site is not None
    site.promotion = promotion
    site.tx_id = None
    if site.role is SiteRole.STANDBY:
        site.role = SiteRole.PROMOTING


def ensure_standby_pods(draft: Draft) -> None:
    """Request the PVCs and the followers of a standby, and the claim of its promotion."""
    promotion, pod = draft.status.promotion, standby.promotion_pod(draft)
    finished = standby.finished_volumes(draft, promotion) if promotion is not None else {}
    abort = draft.status.decision(promotion.aborted_by) if promotion is not None else None
    wanted = [pod.wanted] if pod is not None and (abort is None or draft.now - abort.at > LAST_REQUEST) else []
    for volume, one in standby.followers(draft).items():  # A follower that stopped for another claim must continue.
        wanted.append(one.wanted if pod is not None or volume in finished else replace(one.wanted, keep=False))
    if promotion is None or (promotion.claimed_at is not None and not local_volumes(draft, promotion)):
        draft.add(*(CreateClaim(volume) for volume in standby.standby_volumes(draft) if draft.claim(volume) is None))
    draft.add(*helper_pod_changes(draft.observation, wanted, Kind.FOLLOWER, Kind.ARCHIVE_CLAIMER, Kind.HANDOVER))


def _may_stand_by(draft: Draft) -> bool:
    status = draft.status
    if status.orphaned_volumes is not None or not has_stopped(draft):
        return False
    return mode_of(draft) is Mode.STANDBY or (status.is_superseded and bool(draft.spec.standby or status.promotion))


def _stand_by(draft: Draft) -> None:
    status = draft.status
    old = ", ".join(volume.name for volume in status.volumes)
    kept = f"It keeps these PVCs, and uses them again only if it takes their service back: {old}." if old else None
    reset_status(draft, "This site has become a standby.")
    site = status.archive = status.archive or SiteStatus(role=SiteRole.STANDBY)
    site.role = SiteRole.STANDBY if site.promotion is None else SiteRole.PROMOTING
    site.handed_over = site.superseded_at = status.rollout = None
    status.counters.next_attempt = max(status.counters.next_attempt, standby.latest_volume_set(draft)[0] + 1)
    draft.add(Event(EventReason.STANDBY, join_sentences("This network is now a standby.", kept)))


def _read_followers(draft: Draft, site: SiteStatus) -> None:
    followers, promotion = standby.followers(draft).values(), site.promotion
    if promotion is None and not any(one.pod for one in followers):  # The next ones may read another archive.
        site.epoch = None
    latest = standby.latest_ownership(one.latest for one in followers)
    if latest is None or latest.owner.name is None:
        return
    # A lower epoch is a late report, unless the active site has stopped archiving and resumed in the emptied location.
    has_resumed = promotion is None and latest.active_site == site.active_site and not latest.is_recovering
    has_resumed &= site.absence is Absence.STOPPED or (site.memory is not None and latest.epoch < site.memory.epoch)
    if latest.epoch < (site.epoch or 0) and not (has_resumed and standby.working_reports(draft)):
        return
    is_own = latest.owner.uid == draft.uid and latest.handed_to is None
    if promotion is not None:
        if promotion.claimed_at is not None and latest.owner.uid != draft.uid:
            _give_way(draft, site, promotion, latest)
        return
    if is_own and site.memory is not None and site.memory.location not in (None, site.location):
        return  # This site wrote here before another one took over elsewhere.
    record_owner(site, latest)
    reports = [it.latest for it in followers if it.latest is not None and it.latest.ownership == latest]
    if any(report.is_copy for report in reports):
        site.absence = site.absence or Absence.COPIED
    elif (since := standby.reported_silence(reports)) is not None and draft.now - since > CLOSING_DEADLINE:
        site.absence = site.absence or Absence.SILENT
    if (report := next((it for it in reports if it.error is None and it.tx_id is not None), None)) is not None:
        remember(draft, site, location=site.location, active_site=latest.active_site, **identity_in(report))
    if standby.is_archive_damaged(draft) or site.absence is Absence.COPIED:
        return
    if latest.handed_to == site.site:
        promote(draft, Promotion(from_site=latest.owner.name))
    elif is_own and latest.awaits_service:  # The status has lost this promotion.
        promote(draft, Promotion())


def _read_archive_claim(draft: Draft, site: SiteStatus) -> None:
    promotion, pod = site.promotion, standby.promotion_pod(draft)
    if promotion is None or pod is None:
        return
    promotion.problem = failure_of(draft, pod) or promotion.problem
    if (report := pod.final) is None:
        return
    found = report.ownership
    if promotion.aborted_by is not None:
        if report.result in (Result.DONE, Result.SUPERSEDED, Result.WRONG_ARCHIVE):
            _settle_abort(draft, site, promotion, found)
    elif report.result in (Result.EXPIRED, Result.WRONG_ARCHIVE):
        _withdraw(draft, site, promotion, report.problem)
    elif found is not None and report.result is Result.SUPERSEDED:
        _give_way(draft, site, promotion, found)
    elif found is not None and report.result is Result.DONE:
        site.tx_id = report.tx_id
        site.epoch = found.epoch
        promotion.claimed_at, promotion.service, promotion.problem = draft.now, report.service, None
        promotion.lossless = found.is_lossless
        remember(draft, site, location=site.location, active_site=site.site, **identity_in(report))
        loss = ["No transaction is lost."] if promotion.lossless else possible_loss(site)
        source = f" from site {promotion.from_site}" if promotion.from_site else ""
        message = f"Site {site.site} has taken over{source} at transaction {site.tx_id}."
        draft.add(Event(EventReason.PROMOTED, join_sentences(message, *loss), warning=not promotion.lossless))


def _settle_abort(draft: Draft, site: SiteStatus, promotion: Promotion, found: Ownership | None) -> None:
    if found is not None and found.owner.uid == draft.uid and found.awaits_service:
        _answer(draft, promotion.aborted_by, DecisionState.REFUSED, TOO_LATE_TO_ABORT)
        promotion.aborted_by = promotion.problem = None
    else:
        _answer(
            draft,
            promotion.aborted_by,
            DecisionState.APPLIED,
            "The failover is aborted. This site does not own the archive.",
        )
        _withdraw(draft, site, promotion, f"Decision {promotion.aborted_by} aborted it.")


def _give_way(draft: Draft, site: SiteStatus, promotion: Promotion, ownership: Ownership) -> None:
    record_owner(site, ownership)
    _withdraw(draft, site, promotion, f"The archive has been claimed for site {site.active_site} since it began.")


def _withdraw(draft: Draft, site: SiteStatus, promotion: Promotion, cause: str | None) -> None:
    site.role, site.promotion, site.tx_id = SiteRole.STANDBY, None, None
    why = join_sentences(
        "The promotion is withdrawn.", cause, "Review status.archive.possibleLoss before you decide again."
    )
    _answer(draft, promotion.decision, DecisionState.REFUSED, why)
    draft.add(Event(EventReason.PROMOTION_WITHDRAWN, why, warning=True))


def _answer(draft: Draft, decision: str | None, state: DecisionState, message: str) -> None:
    if (record := draft.status.decision(decision)) is not None:
        record.state = state
        record.message = message
        record.at = draft.now


def _adopt(draft: Draft, site: SiteStatus, promotion: Promotion, volumes: dict[str, VolumeAnnotation]) -> None:
    """Adopt the volumes, and ignore all others: a lost follower may still write to its volume."""
    status, identity = draft.status, draft.observation.identity
    (key,) = {annotation.service_key or "" for annotation in volumes.values()}
    claims = [draft.observation.claims[volume] for volume in volumes]
    adoption = adoption_of(draft, promotion.decision or "Switchover", key, claims, volumes)
    if local_volumes(draft, promotion):
        site.tx_id = None  # They may reach further than the archive.
    adoption.adopted.possible_loss = [] if promotion.lossless else possible_loss(site)
    write_adoption(draft, adoption)
    status.ignored += [claim.uid for claim in orphaned_claims(draft)]
    if identity is not None and identity.fingerprint is not None:  # It is from when this site was last active.
        status.ignored.append(identity.fingerprint)
    _activate(draft, site, promotion)


def _activate(draft: Draft, site: SiteStatus, promotion: Promotion) -> None:
    """Let the recovery begin. Like Start, a Failover decision applies in every recovery mode."""
    status, number = draft.status, draft.status.counters.next_attempt
    site.role, site.active_site, site.active_site_recovering = SiteRole.ACTIVE, site.site, None
    site.absence = None
    remember(draft, site, location=site.location, active_site=None, owned_service=promotion.service)
    if promotion.decision is not None:
        token = numbered_token(draft.uid, number, status.service.public_key or "")
        status.start = Start(token=token, attempt=number, decision=promotion.decision, at=draft.now)
        status.counters.next_attempt = number + 1
