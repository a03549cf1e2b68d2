"""Finds the candidates that hold a recovery up without progress, and what an exclusion of their volumes would risk.

Only the advice depends on these results (rule 28). The deadlines that end each wait stay the same.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum, auto

from ccf_operator.api.attempt_status import Candidate
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.pod_progress import state_deadline
from ccf_operator.domain.recovery.data_loss.assessment import after_exclusion, assess_data_loss
from ccf_operator.domain.recovery.fencing import is_fenced
from ccf_operator.domain.recovery.older_volumes import volumes_without_candidate
from ccf_operator.domain.recovery.ranking import best_candidate, recovered_candidates
from ccf_operator.domain.recovery.results import Deadlines, last_progress_of_ccf, next_deadline
from ccf_operator.domain.recovery.stakes import Stakes
from ccf_operator.domain.recovery.waiting import awaited_candidates
from ccf_operator.domain.volumes.held_disks import held_disks

LONG_WAIT = timedelta(minutes=2)
"""How long a recovery may wait before the status names a next step. An attempt is reconciled every few seconds."""


@dataclass(frozen=True)
class Stall:
    """A candidate without progress since a certain time. `deadline` is when the operator stops waiting for its node."""

    candidate: Candidate
    since: datetime
    deadline: datetime | None


class ExclusionRisk(Enum):
    """What the ledgers that are recovered so far show about a recovery without some volumes."""

    NONE = auto()
    """The other volumes provably hold every committed transaction."""
    NEEDS_APPROVAL = auto()
    LATER_SERVICE = auto()
    """A later release of the operator wrote one of the volumes, so the other ledgers prove nothing about it."""


def stalled_candidates(context: ReadOnlyContext) -> list[Stall]:
    """Return the candidates that the attempt waits for, and that have shown no progress for `LONG_WAIT`.

    A candidate has not stalled while Kubernetes is still expected to release its disk.
    """
    expected = {disk.waiting.volume for disk in held_disks(context) if not disk.is_overdue(context.now)}
    waits = (wait for wait in _waits(context) if wait.candidate.volume not in expected)
    return [wait for wait in waits if context.now - wait.since >= LONG_WAIT]


def _waits(context: ReadOnlyContext) -> Iterator[Stall]:
    attempt = context.attempt
    best = best_candidate(attempt)
    if attempt.reason is Reason.BEST_IS_SILENT and best is not None and best.silent_since is not None:
        yield Stall(best, best.silent_since, best.silent_since + context.spec.recovery.candidate_deadline)
    for candidate in awaited_candidates(context):
        if (record := context.status.node(candidate.node or "")) is not None:
            yield Stall(candidate, last_progress(candidate, record), _deadline(context, candidate, record))
        elif not is_fenced(context, candidate):
            yield Stall(candidate, attempt.timeline.proven_at or context.now, None)


def last_progress(candidate: Candidate, record: NodeRecord) -> datetime:
    """Return when a candidate's pod last changed its state, or when `stage`, CCF or the comparer last advanced."""
    staged_at = record.staged.at if record.staged is not None else None
    signs = (record.planned_at, record.state_since, staged_at, last_progress_of_ccf(candidate))
    return max(at for at in signs if at is not None)


def _deadline(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> datetime | None:
    recovery = context.spec.recovery
    limits = Deadlines(start=recovery.start_deadline, progress=recovery.candidate_deadline)
    deadlines = (next_deadline(candidate, limits), state_deadline(record, recovery))
    return min((at for at in deadlines if at is not None), default=None)


def working_candidates(context: ReadOnlyContext, stalled: Sequence[Candidate]) -> list[Candidate]:
    """Return the candidates that the attempt would still wait for without the `stalled` ones."""
    return [candidate for candidate in awaited_candidates(context) if candidate not in stalled]


def has_other_ledger(context: ReadOnlyContext, stalled: Sequence[Candidate]) -> bool:
    """Return whether the attempt has anything to continue with if the `stalled` candidates are excluded.

    A recovered candidate counts only while it responds. If none does, the fault is probably in the operator's network.
    """
    attempt = context.attempt
    if recovered := recovered_candidates(attempt.candidates):
        return any(candidate not in stalled and candidate.silent_since is None for candidate in recovered)
    is_archived = attempt.claim is not None and attempt.claim.tx_id is not None and attempt.claim.volume is None
    return is_archived or bool(volumes_without_candidate(context.status, attempt))


def judge_exclusion(stakes: Stakes, excluded: Collection[str]) -> ExclusionRisk:
    """Return what the attempt in progress risks without these volumes."""
    status, volumes = stakes.status, set(excluded)
    assert status.attempt is not None
    if volumes & stakes.newer_volumes:
        return ExclusionRisk.LATER_SERVICE
    attempt = after_exclusion(status.attempt, volumes)
    if assess_data_loss(status, attempt).loss_possible:
        return ExclusionRisk.NEEDS_APPROVAL
    return ExclusionRisk.NONE
