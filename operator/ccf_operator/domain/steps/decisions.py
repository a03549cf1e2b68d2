"""Steps that apply the CCFRecoveryDecisions of administrators, and report what the next decision must settle.

The operator answers a decision by writing the outcome to the status of the CCFRecoveryDecision. Before it answers or
acts, it records the decision and all its changes in the status of the CCFNetwork. After a crash, a decision is
therefore neither applied twice nor forgotten. If the operator withdraws a decision later, it writes a new answer.
"""

from typing import assert_never

from ccf_operator.api.attempt_status import ArchiveClaimState
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import StopReason
from ccf_operator.domain.adoption.orphaned_volumes import (
    AdoptVolumes,
    IgnoreVolumes,
    scans_of_orphaned_volumes,
    updated_orphaned_volumes,
)
from ccf_operator.domain.adoption.volume_annotations import sighting_changes
from ccf_operator.domain.archive.site_changes import PromotionBegan
from ccf_operator.domain.archive.takeover import unscanned_volumes
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.decisions import rulings
from ccf_operator.domain.decisions.judging import is_answered, judge_decision, needed_decisions
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import AnswerDecision
from ccf_operator.domain.nodes.join_interface import wanted_network_policy
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.steps import attempt_lifecycle, candidate_changes
from ccf_operator.domain.steps.site_change import change_site
from ccf_operator.domain.steps.status_repair import write_adoption
from ccf_operator.domain.steps.summary import write_summary


def apply_decisions(draft: Draft) -> None:
    """Apply or refuse each new decision, oldest first, and write each outcome that a decision does not show yet.

    Skip a decision that already shows an outcome but is not in `status.decisions`. Such a decision is old, or belongs
    to an earlier network with the same name.
    """
    known = {record.uid: record for record in draft.status.decisions}
    for decision in draft.observation.decisions:
        if (refused_at := decision.legacy_refusal_at) is not None:  # The same answer adds the Stalled condition.
            draft.add(AnswerDecision(decision.name, decision.uid, DecisionState.REFUSED, decision.message, refused_at))
            continue
        record = known.get(decision.uid)
        if record is None:
            if decision.state is not None:
                continue
            ruling, record = judge_decision(draft, decision)
            if ruling is not None:
                _carry_out(draft, ruling)
            message = f"Decision {decision.name} ({decision.spec.action}): {record.message}"
            draft.add(
                Event(EventReason(f"Decision{record.state}"), message, warning=record.state is DecisionState.REFUSED)
            )
            draft.status.decisions.insert(0, record)
        if not is_answered(decision, record):
            draft.add(AnswerDecision(record.name, record.uid, record.state, record.message, record.at))
    draft.status.decisions = needed_decisions(draft)


def _carry_out(draft: Draft, ruling: rulings.Ruling) -> None:
    status = draft.status
    match ruling:
        case rulings.Approve(approval):
            draft.attempt.approval = approval
        case rulings.GiveUpOldService(approval):
            draft.attempt.approval, draft.attempt.approved_loss = approval, list(approval.possible_loss)
        case rulings.GiveUpRecoveredService(why):
            attempt_lifecycle.discard_prior_network(draft)
            attempt_lifecycle.supersede_attempt(draft, why, discards_service=True)
        case rulings.Exclude(candidate, why):
            attempt = draft.attempt
            if candidate not in attempt.candidates:
                attempt.candidates.append(candidate)
            attempt.excluded.append(candidate.volume)
            attempt.pinned = attempt.pinned if attempt.pinned != candidate.volume else None
            candidate_changes.exclude(candidate, why)
            if (record := status.node(candidate.node or "")) is not None:
                draft.stop_node(record, StopReason.EXCLUDED)
        case rulings.Pin(volume):
            draft.attempt.pinned = volume
        case rulings.Abort(why, paused, opening):
            discards_service = opening is None and draft.attempt.winner is not None
            if opening is not None:
                attempt_lifecycle.record_prior_network(draft, opening)
            elif discards_service:
                attempt_lifecycle.keep_recovered_ledgers(draft)
            attempt_lifecycle.abandon_attempt(draft, why, discards_service=discards_service)
            status.paused = paused
        case rulings.ConfirmStopped(nodes, abort):
            for node in nodes:
                node.alive_evidence = None
            if abort is not None:
                _carry_out(draft, abort)
        case rulings.Resume():
            status.paused = None
        case rulings.StartRecovery(start):
            status.start, status.counters.next_attempt = start, start.attempt + 1
        case rulings.CancelStart(start, why):
            attempt_lifecycle.forget_start(draft, start, DecisionState.APPLIED, why)
        case rulings.WaiveArchiveClaim(claim, decided_at):
            claim.since = decided_at
            claim.state = ArchiveClaimState.WAIVED
        case rulings.CancelSwitchover(start, why):
            start.to_site = None
            attempt_lifecycle.supersede_attempt(draft, why)
        case rulings.Promote(promotion):
            change_site(draft, PromotionBegan(promotion))
        case rulings.AbortPromotion(promotion, decision):
            promotion.aborted_by = decision
            promotion.problem = promotion.failure = None
        case AdoptVolumes():
            write_adoption(draft, ruling)
        case IgnoreVolumes(ignored, counters):
            status.ignored, status.counters = [*status.ignored, *ignored], counters
        case _:
            assert_never(ruling)


def scan_orphaned_volumes(draft: Draft) -> None:
    """Scan the volumes that no network uses, so that an administrator can decide whether to adopt them."""
    draft.add(*scans_of_orphaned_volumes(draft, unscanned_volumes(draft)))
    draft.status.orphaned_volumes = updated_orphaned_volumes(draft)


def report_outdated_status(draft: Draft, deletion: Deletion | None) -> None:
    """Report that the status is outdated, and what an administrator must decide."""
    # The operator needs the running nodes' answers to rebuild the status. The NetworkPolicy must therefore admit the
    # operator, even if the operator has moved to another namespace.
    if not draft.observation.namespace_terminating:
        draft.add(wanted_network_policy(draft.status.nodes))
    if draft.status.outdated is not None:  # After an adoption, the next reconcile writes the annotations.
        draft.add(*sighting_changes(draft))
    if (site := draft.status.archive) is not None:  # The operator would refuse a failover.
        site.token = site.possible_loss = None
    write_summary(draft, Facts(draft, deletion, is_status_outdated=True))
