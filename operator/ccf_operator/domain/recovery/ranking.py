"""Which candidate is the best; `data_loss` says what may be missing from its ledger.

`winner` selects it once that is safe, or a person has approved.

The greatest TxID wins, view first: after a partition a greater seqno may belong to a branch that never committed
(CCF facts §8.3).
"""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult, CandidateStage, Survey
from ccf_operator.model.txid import TxID

_WAS_READ = frozenset({CandidateStage.STAGED, CandidateStage.READING})
"""Stages of a candidate whose present node has read its ledger: what one before it has read may have grown since."""


def recovered_candidates(candidates: Iterable[Candidate]) -> list[Candidate]:
    """Candidates that recovered, the greatest TxID first; equal ones by name of volume.

    What a candidate has started from has no say: with snapshots the same is chosen as without.
    """
    found = [c for c in candidates if c.result is CandidateResult.RECOVERED and c.tx_id is not None]
    return sorted(found, key=lambda c: (*(-part for part in ledger_end(c)), c.volume))


def ledger_end(recovered: Candidate) -> TxID:
    """Up to where a candidate has recovered its ledger."""
    assert recovered.tx_id is not None
    return recovered.tx_id


def best_candidate(attempt: Attempt) -> Candidate | None:
    """The candidate to choose: the pinned one, if it has recovered; else one with the greatest TxID.

    Of those with the same, one that was not chosen just before in vain: its ledger may show only when it is decrypted
    that it does not read.
    """
    ranking = recovered_candidates(attempt.candidates)
    if attempt.pinned is not None:
        return next((c for c in ranking if c.volume == attempt.pinned), None)
    equal = [c for c in ranking if c.tx_id == ranking[0].tx_id]
    return next((c for c in equal if c.volume not in attempt.tried), equal[0] if equal else None)


def surpassed_candidates(attempt: Attempt) -> list[Candidate]:
    """Those without a result that could not be chosen any more, whatever they recover.

    `stage` has read and verified their ledgers: whole, of this service, and none goes on beyond the best one that was
    recovered, be it in an older view.
    """
    best = best_candidate(attempt)
    if best is None or attempt.pinned is not None:
        return []
    end = ledger_end(best)
    in_vain = best.volume in attempt.tried
    return [
        c
        for c in attempt.candidates
        if (c.result is CandidateResult.SURPASSED or (c.result is None and c.stage in _WAS_READ))
        and not c.awaits_comparison
        and ends_within(c.survey, attempt.base_service, end)
        # Of equal ones it is the turn of one that was not chosen before.
        and not (in_vain and c.volume not in attempt.tried and c.survey and c.survey.last_signed == best.tx_id)
    ]


def ends_within(survey: Survey | None, service: str, end: TxID) -> bool:
    """Whether what was read of a ledger shows that it is a part of one of the same service that ends at `end`."""
    if survey is None or not survey.sound or survey.last_signed is None or survey.service_key != service:
        return False
    return survey.last_signed <= end and survey.last_signed.seqno <= end.seqno


def find_forks(attempt: Attempt) -> list[str]:
    """Ledgers that go on, in an older view, beyond where a newer view began to differ."""
    if best_candidate(attempt) is None:
        return []
    best, *others = recovered_candidates(attempt.candidates)
    end = ledger_end(best)
    return [
        f"{other.volume} ({other.tx_id}) is on another branch than {best.volume} ({end})"
        for other in others
        if ledger_end(other).view < end.view and ledger_end(other).seqno > end.seqno
    ]
