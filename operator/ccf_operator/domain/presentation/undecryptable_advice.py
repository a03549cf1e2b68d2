"""Advises which ledger to pin after CCF could not decrypt one (rule 50). `crash_summary` reports that failure."""

from ccf_operator.api.attempt_status import Candidate
from ccf_operator.api.decision import Action
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    decision_step,
    for_decision,
    for_person,
    last_resorts,
)
from ccf_operator.domain.presentation.reasons import Runbook
from ccf_operator.domain.recovery.data_loss.assessment import shows_opening
from ccf_operator.domain.recovery.ranking import best_candidate, replays_undecryptable_entry
from ccf_operator.domain.recovery.undecryptable import avoiding_candidates, loss_after_pin

_THEN_APPROVE = "The operator then asks for your approval."


def advise_on_pin(context: ReadOnlyContext) -> Message:
    """Offer the longest ledger that avoids the entry. If none has every known commit, list all options."""
    attempt = context.attempt
    longest, avoiding = best_candidate(attempt), next(iter(avoiding_candidates(attempt)), None)
    assert longest is not None
    if not replays_undecryptable_entry(attempt, longest):
        return for_decision(Action.PIN, _pin_avoiding(context, longest))
    if attempt.base_attempt is not None and shows_opening(longest):
        return for_decision(Action.PIN, _pin_opened(context, longest))
    if avoiding is not None and not loss_after_pin(context.status, avoiding.volume).loss_certain:
        return for_decision(Action.PIN, _pin_avoiding(context, avoiding), *last_resorts(_retry(context, longest)))
    shorter = [_pin_avoiding(context, avoiding)] if avoiding is not None else []
    return for_person(ActionKind.OTHER, *_snapshot_or_backup(context), _retry(context, longest), *shorter)


def _pin(context: ReadOnlyContext, text: str, candidate: Candidate) -> Step:
    return decision_step(context, text, Action.PIN, context.attempt.token, volume=candidate.volume)


def _pin_avoiding(context: ReadOnlyContext, candidate: Candidate) -> Step:
    loss = loss_after_pin(context.status, candidate.volume)
    if loss.loss_certain:
        outcome = f"It lacks committed transactions. {_THEN_APPROVE}"
    elif loss.loss_possible:
        outcome = f"The operator cannot prove that it has every committed transaction. {_THEN_APPROVE}"
    else:
        outcome = "It has every committed transaction."
    ledger = f"The ledger on volume {candidate.volume} ends at {candidate.tx_id}, and does not replay that entry."
    return _pin(context, f"{ledger} {outcome} To pin it, run:", candidate)


def _pin_opened(context: ReadOnlyContext, candidate: Candidate) -> Step:
    text = (
        f"A node decrypted that entry and opened the service of attempt {context.attempt.base_attempt}, so the other "
        f"nodes probably failed to read their disks. Check those disks, and pin volume {candidate.volume}. "
        f"{_THEN_APPROVE} To pin it, run:"
    )
    return _pin(context, text, candidate)


def _retry(context: ReadOnlyContext, candidate: Candidate) -> Step:
    text = (
        "A failed read of a disk causes the same error. Only if you have repaired such a cause, retry the ledger on "
        f"volume {candidate.volume}. {_THEN_APPROVE} To retry it, run:"
    )
    return _pin(context, text, candidate)


def _snapshot_or_backup(context: ReadOnlyContext) -> list[Step]:
    seqnos = context.attempt.undecryptable_seqnos
    assert seqnos
    return [
        Step(
            "That entry may have committed, and no ledger that was read is known to hold every commit without it. "
            "Keep all PVCs."
        ),
        Step(
            f"Restore a backup that has a snapshot at seqno {max(seqnos)} or later. If there is none, restore a backup "
            f"that ends before seqno {min(seqnos)}. You lose the transactions after the backup. "
            f"See {Runbook.LEDGER_UNDECRYPTABLE.path}."
        ),
    ]
