"""Keeps a ledger that CCF could not decrypt from winning again (rule 50).

Such a ledger verifies, and is often the longest. It fails only after the members have given their shares. CCF reports a
failed read in the same way as an entry that it cannot decrypt, so the operator proves nothing about the ledger. It
waits for an administrator, who pins a ledger. `crashes.py` finds and remembers the entries.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, Candidate
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.recovery.data_loss.assessment import assess_data_loss
from ccf_operator.domain.recovery.data_loss.findings import LossAssessment
from ccf_operator.domain.recovery.ranking import best_candidate, recovered_candidates, replays_undecryptable_entry
from ccf_operator.domain.recovery.transitions import AttemptState


def awaits_pin(attempt: Attempt) -> bool:
    """Return whether an administrator must pin a volume before the attempt has a winner."""
    return bool(attempt.undecryptable_seqnos) and attempt.pinned is None


def is_retry(attempt: Attempt) -> bool:
    """Return whether the best candidate would replay an entry at which CCF has failed. That needs an approval."""
    best = best_candidate(attempt)
    return best is not None and replays_undecryptable_entry(attempt, best)


def avoiding_candidates(attempt: Attempt) -> list[Candidate]:
    """Return the recovered candidates that replay none of the entries, greatest TxID first."""
    return [one for one in recovered_candidates(attempt.candidates) if not replays_undecryptable_entry(attempt, one)]


def loss_after_pin(status: NetworkStatus, volume: str) -> LossAssessment:
    """Return what the attempt in progress may lose if this volume is pinned."""
    assert status.attempt is not None
    return assess_data_loss(status, status.attempt.model_copy(update={"pinned": volume}))


def is_lossless_alternative(status: NetworkStatus, volume: str) -> bool:
    """Return whether a ledger has failed, and the one on this volume avoids its entries and has every commit."""
    attempt = status.attempt
    if attempt is None or not attempt.undecryptable_seqnos:
        return False
    is_avoiding = any(one.volume == volume for one in avoiding_candidates(attempt))
    return is_avoiding and not loss_after_pin(status, volume).loss_possible


def request_pin(attempt: Attempt) -> AttemptState:
    """Return the attempt state that asks an administrator to pin a volume."""
    avoiding = avoiding_candidates(attempt)
    replaying = [one.volume for one in recovered_candidates(attempt.candidates) if one not in avoiding]
    message = (
        f"A recovery from these volumes would replay the entry at which CCF failed: {', '.join(replaying)}."
        if replaying
        else "None of the recovered ledgers would replay the entry at which CCF failed."
    )
    return AttemptState(AttemptPhase.AWAITING_APPROVAL, Reason.LEDGER_UNDECRYPTABLE, message)
