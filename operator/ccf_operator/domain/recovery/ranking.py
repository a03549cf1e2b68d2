"""Ranks the candidates by their recovered ledgers.

The greatest TxID wins. The view is compared first, because after a network partition a greater seqno may belong to a
branch that was never committed (CCF facts §8.3). `data_loss/` assesses what may be missing from the best ledger, and
`winner.py` selects it when that is safe or approved.
"""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult, CandidateStage, Survey
from ccf_operator.model.txid import TxID

_WAS_READ = frozenset({CandidateStage.STAGED, CandidateStage.READING})
"""The stages in which `candidate.survey`, the summary of the ledger, comes from the candidate's current node."""


def recovered_candidates(candidates: Iterable[Candidate]) -> list[Candidate]:
    """Return the recovered candidates, greatest TxID first. The volume name breaks ties.

    Whether a candidate started from a snapshot does not affect its rank.
    """
    found = [c for c in candidates if c.result is CandidateResult.RECOVERED and c.tx_id is not None]
    return sorted(found, key=lambda c: (*(-part for part in ledger_end(c)), c.volume))


def ledger_end(recovered: Candidate) -> TxID:
    """Return the last TxID that a candidate recovered."""
    assert recovered.tx_id is not None
    return recovered.tx_id


def best_candidate(attempt: Attempt) -> Candidate | None:
    """Return the candidate with the greatest TxID. If a volume is pinned, return its candidate or None.

    Among equal candidates, prefer one that was not the winner of a recently failed attempt. Some ledger damage appears
    only during decryption.
    """
    ranking = recovered_candidates(attempt.candidates)
    if attempt.pinned is not None:
        return next((c for c in ranking if c.volume == attempt.pinned), None)
    equal = [c for c in ranking if c.tx_id == ranking[0].tx_id]
    return next((c for c in equal if c.volume not in attempt.tried), equal[0] if equal else None)


def replays_undecryptable_entry(attempt: Attempt, recovered: Candidate) -> bool:
    """Return whether a candidate would decrypt an entry with a seqno at which an earlier attempt has failed.

    CCF does not report the entry's view. A ledger of another branch therefore counts too.
    """
    after, end = recovered.snapshot or 0, ledger_end(recovered).seqno
    return any(after < seqno <= end for seqno in attempt.undecryptable_seqnos or ())


def surpassed_candidates(attempt: Attempt) -> list[Candidate]:
    """Return the unfinished candidates that can no longer win.

    The `stage` init container has verified that their ledgers are intact and belong to the service to recover. Neither
    the last TxID nor the last seqno of these ledgers is greater than that of the best recovered ledger.
    """
    best = best_candidate(attempt)
    if best is None or attempt.pinned is not None:
        return []
    end = ledger_end(best)
    failed_before = best.volume in attempt.tried
    return [
        c
        for c in attempt.candidates
        if (c.result is CandidateResult.SURPASSED or (c.result is None and c.stage in _WAS_READ))
        and not c.awaits_comparison
        and ends_within(c.survey, attempt.base_service, end)
        # If the best candidate has failed as a winner before, an equal one that was not tried can still win.
        and not (failed_before and c.volume not in attempt.tried and c.survey and c.survey.last_signed == best.tx_id)
    ]


def ends_within(survey: Survey | None, service: str, end: TxID) -> bool:
    """Return whether `survey`, the summary of a ledger, shows an intact ledger of `service` that does not pass `end`.

    Both the last signed TxID and its seqno must be at or before `end`, because an older view can have a greater seqno.
    """
    if survey is None or not survey.sound or survey.last_signed is None or survey.service_key != service:
        return False
    return survey.last_signed <= end and survey.last_signed.seqno <= end.seqno


def find_forks(attempt: Attempt) -> list[str]:
    """Describe each ledger that ends in an older view than the best ledger, but at a greater seqno."""
    if best_candidate(attempt) is None:
        return []
    best, *others = recovered_candidates(attempt.candidates)
    end = ledger_end(best)
    return [
        f"The ledger on volume {other.volume} ({other.tx_id}) has forked from the ledger on volume {best.volume} "
        f"({end})."
        for other in others
        if ledger_end(other).view < end.view and ledger_end(other).seqno > end.seqno
    ]
