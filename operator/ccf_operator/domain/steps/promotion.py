"""Steps of a promotion, with which a site takes the archive over.

A promotion claims the archive, and adopts the volumes that `archive.takeover` chooses. An ordinary recovery follows.
"""

from dataclasses import replace

from ccf_operator.api.attempt_status import Start
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.site_status import Promotion
from ccf_operator.contract.archive import ArchiveReport, Ownership, Result
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.adoption.orphaned_volumes import AdoptVolumes, adoption_of, orphaned_claims
from ccf_operator.domain.archive.failover_loss import describe_owner, loss_after_claim, possible_loss
from ccf_operator.domain.archive.pods import failure_of
from ccf_operator.domain.archive.site_changes import Activated, Claimed, OwnerSeen, PromotionWithdrawn
from ccf_operator.domain.archive.standby import promotion_pod
from ccf_operator.domain.archive.takeover import local_volumes, prefers_backup, volumes_to_recover
from ccf_operator.domain.decisions.failover import TOO_LATE_TO_ABORT, abort_token, failover_token
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.recovery.tokens import numbered_token
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.steps.site_change import change_site
from ccf_operator.domain.steps.status_repair import write_adoption


def offer_failover(draft: Draft) -> None:
    """Show the token and the possible loss of a failover while one is possible, and the token that aborts it."""
    if (site := draft.status.archive) is None:
        return
    site.token = failover_token(draft, site)
    site.possible_loss = possible_loss(draft) if site.token is not None else None
    site.abort_token = abort_token(draft, site.promotion) if site.promotion is not None else None


def read_promotion_claim(draft: Draft) -> None:
    """Record the result of the pod that claims the archive."""
    promotion = draft.status.promotion
    pod = promotion_pod(draft)
    if promotion is None or pod is None:
        return
    if (problem := failure_of(draft, pod)) is not None:
        promotion.problem = problem
        promotion.failure = pod.store_failure
    if (report := pod.final) is None:
        return
    found = report.ownership
    if promotion.aborted_by is not None:
        if report.result in (Result.DONE, Result.SUPERSEDED, Result.WRONG_ARCHIVE):
            _settle_abort(draft, promotion, found)
    elif report.result in (Result.EXPIRED, Result.WRONG_ARCHIVE):
        withdraw_promotion(draft, report.problem)
    elif found is not None and report.result is Result.SUPERSEDED:
        yield_to_owner(draft, found)
    elif found is not None and report.result is Result.DONE:
        draft.add(_promoted_event(draft, promotion, report, is_lossless=found.is_lossless))
        change_site(draft, Claimed(report))


def _promoted_event(draft: Draft, promotion: Promotion, report: ArchiveReport, *, is_lossless: bool) -> Event:
    loss = ["The previous site found no committed transaction missing."] if is_lossless else possible_loss(draft)
    subject = f"Site {draft.site.site}" if draft.site.site else "This network"
    source = f" from {describe_owner(promotion.from_site)}" if promotion.from_site else ""
    message = f"{subject} has taken over{source} at transaction {report.tx_id}."
    return Event(EventReason.PROMOTED, join_sentences(message, *loss), warning=not is_lossless)


def _settle_abort(draft: Draft, promotion: Promotion, found: Ownership | None) -> None:
    if found is not None and found.owner.uid == draft.uid and found.awaits_service:
        _answer(draft, promotion.aborted_by, DecisionState.REFUSED, TOO_LATE_TO_ABORT)
        promotion.aborted_by = promotion.problem = promotion.failure = None
    else:
        message = "The failover is aborted. This site does not own the archive."
        _answer(draft, promotion.aborted_by, DecisionState.APPLIED, message)
        withdraw_promotion(draft, f"Decision {promotion.aborted_by} aborted it.")


def yield_to_owner(draft: Draft, ownership: Ownership) -> None:
    """Withdraw the promotion, because another claim has replaced the epoch that it relies on."""
    change_site(draft, OwnerSeen(ownership))
    withdraw_promotion(draft, f"The archive has been claimed for site {ownership.active_site} since it began.")


def withdraw_promotion(draft: Draft, cause: str | None) -> None:
    """End the promotion, if there is one, and refuse its decision."""
    if (promotion := draft.status.promotion) is None:
        return
    change_site(draft, PromotionWithdrawn())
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


def complete_promotion(draft: Draft) -> None:
    """Let the recovery begin once its volumes are ready. Like Start, a Failover applies in every recovery mode."""
    status = draft.status
    promotion = status.promotion
    if promotion is None or not (volumes := volumes_to_recover(draft, promotion)):
        return
    _adopt(draft, promotion, volumes)
    change_site(draft, Activated())
    if promotion.decision is not None:
        number = status.counters.next_attempt
        token = numbered_token(draft.uid, number, status.service.public_key or "")
        status.start = Start(token=token, attempt=number, decision=promotion.decision, at=draft.now)
        status.counters.next_attempt = number + 1


def _adopt(draft: Draft, promotion: Promotion, volumes: dict[str, VolumeAnnotation]) -> None:
    """Adopt the volumes, and ignore all others: a lost follower may still write to its volume."""
    status, identity = draft.status, draft.observation.identity
    (key,) = {annotation.service_key or "" for annotation in volumes.values()}
    claims = [draft.observation.claims[volume] for volume in volumes]
    adoption = adoption_of(draft, promotion.decision or "Switchover", key, claims, volumes)
    adoption.adopted.possible_loss = loss_after_claim(draft, promotion, key)
    if not prefers_backup(draft, promotion):
        adoption.adopted.backups = None
    local = local_volumes(draft, promotion)
    for record in adoption.volumes:
        if record.name not in local:  # A follower has filled it.
            record.archive_lineage = list(record.lineage)
    if local:
        if key == promotion.service:
            adoption = with_archived_end(draft, adoption, key)
        draft.site.tx_id = None  # They may reach further than the archive.
    write_adoption(draft, adoption)
    status.ignored += [claim.uid for claim in orphaned_claims(draft)]
    if identity is not None and identity.fingerprint is not None:  # It is from when this site was last active.
        status.ignored.append(identity.fingerprint)


def with_archived_end(draft: Draft, adoption: AdoptVolumes, service: str) -> AdoptVolumes:
    """Raise the high-water mark, so that older volumes need an approval even if the archive cannot be read again."""
    end = draft.site.tx_id
    mark = adoption.high_water_mark
    if end is None or (mark is not None and mark.tx_id >= end):
        return adoption
    return replace(adoption, high_water_mark=HighWaterMark(tx_id=end, service=service, seen_at=draft.now))
