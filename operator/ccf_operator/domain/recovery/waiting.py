"""Decides which candidates an attempt waits for. It waits only for results that can change its choice.

A skipped candidate must still terminate before the members are asked (rule 10 in docs/development/recovery-rules.md).
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult, CandidateStage
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.placement.host_wait import SCHEDULER_WAIT
from ccf_operator.domain.recovery import approval
from ccf_operator.domain.recovery.candidates import is_unschedulable
from ccf_operator.domain.recovery.data_loss.assessment import assess_data_loss
from ccf_operator.domain.recovery.fencing import is_machine_down
from ccf_operator.domain.recovery.older_volumes import is_beaten, older_candidates
from ccf_operator.domain.recovery.ranking import best_candidate, surpassed_candidates
from ccf_operator.domain.recovery.results import Judgement

GRACE = timedelta(seconds=5)
"""How long the remaining nodes may take once the attempt can continue without them."""


def is_loss_ruled_out(context: ReadOnlyContext) -> bool:
    """Return whether the best ledger so far provably holds every committed transaction."""
    return not assess_data_loss(context.status, context.attempt).loss_possible


def is_grace_over(context: ReadOnlyContext) -> bool:
    """Return whether the remaining candidates have had their time. It is unlimited if the best has failed before."""
    attempt = context.attempt
    best = best_candidate(attempt)
    if best is None or best.volume in attempt.tried or attempt.lossless_since is None:
        return False
    return context.now - attempt.lossless_since >= GRACE


def is_awaiting_results(context: ReadOnlyContext) -> bool:
    """Return whether the choice of a winner must wait for a candidate that has no result."""
    return bool(awaited_candidates(context))


def awaited_candidates(context: ReadOnlyContext) -> list[Candidate]:
    """Return the candidates without a result that the choice of a winner must wait for.

    The operator waits for all candidates if the choice may require approval, because a late result can change the
    token. Otherwise, it waits briefly for those that can still win, or for all if it recovers an earlier attempt.
    """
    attempt = context.attempt
    waiting = [candidate for candidate in attempt.candidates if candidate.result is None]
    if not waiting or approval.may_be_required(context):
        return waiting
    if is_grace_over(context):
        return []
    surpassed = surpassed_candidates(attempt) if attempt.base_attempt is None else []
    return [candidate for candidate in waiting if candidate not in surpassed]


def other_candidates_suffice(context: ReadOnlyContext) -> bool:
    """Return whether the attempt can skip the candidates whose volumes are not fenced or whose pods are refused."""
    attempt = context.attempt
    surpassed = surpassed_candidates(attempt)
    started = (it for it in attempt.candidates if it.node is not None and it.stage is not CandidateStage.REFUSED)
    have_finished = all(candidate.result is not None or candidate in surpassed for candidate in started)
    return attempt.lossless_since is not None and (have_finished or is_grace_over(context))


def stranded_candidates(context: ReadOnlyContext) -> Iterator[tuple[Candidate, str]]:
    """Yield the candidates that have no working host and are no longer awaited, each with the reason."""
    waiting = [candidate for candidate in context.attempt.candidates if candidate.result is None]
    if is_grace_over(context):
        for candidate in waiting:
            record = context.status.node(candidate.node or "")
            is_down = record is not None and is_machine_down(context.observation.machines, record)
            if is_down or candidate.stage is CandidateStage.UNSCHEDULED:
                yield candidate, "The pod has no working Kubernetes node. The other volumes hold all committed data."
    elif all(is_unschedulable(context, candidate) for candidate in waiting):
        # An older volume is often bound to a host that is gone, so its candidate waits for no new one.
        # Dropped candidates free capacity for the others, so the wait counts from the last change of any pod.
        since = max((record.state_since or record.planned_at for record in context.status.nodes), default=context.now)
        for candidate, _ in older_candidates(context):
            if candidate.result is None and context.now - since >= SCHEDULER_WAIT:
                yield candidate, "The volume has an older ledger, and its pod cannot be scheduled."


def unfinished_results(attempt: Attempt) -> list[tuple[Candidate, Judgement]]:
    """Return the results of the candidates that still have none when the winner is chosen."""
    why = "The candidate had not finished. The other volumes hold all committed data."
    surpassed = surpassed_candidates(attempt)
    results = []
    for candidate in (it for it in attempt.candidates if it.result is None):
        survey = candidate.survey
        end = survey.last_signed if survey is not None and survey.sound else None
        result = (
            CandidateResult.SURPASSED if survey is None or is_beaten(attempt, candidate) else CandidateResult.TIMED_OUT
        )
        results.append((candidate, Judgement(result, "" if candidate in surpassed else why, end)))
    return results


def is_host_lost(context: ReadOnlyContext) -> bool:
    """Return whether a host of the old service is down, and the vote should not wait for it to return.

    If another host has just rebooted, this one may be booting too. That is worth a wait if only the members could trust
    a late joiner.
    """
    status = context.status
    machines = context.observation.machines
    if machines is None:
        return False
    placed = [(record.ended, record.machine.name) for record in status.service_nodes() if record.machine]
    if any(name in context.observation.deleted_machines for _, name in placed):
        return True
    old = [(ended, machines[name]) for ended, name in placed if name in machines]
    if any(host.out_of_service for _, host in old):
        return True
    has_rebooted = any(ended and not ended.disk_kept and host.ready for ended, host in old)
    is_down = any(not host.ready for _, host in old)
    return is_down and (status.operator_member is not None or not has_rebooted)
