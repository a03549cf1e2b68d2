"""Decides when a recovery tries a spec whose rollout stopped only because its pods were not scheduled (rule 23).

Such a rollout says little about the spec. There may have been no host for the extra node, and the spec may be the only
one that fits or works now. The candidates use the previous revision first. If that fails, they use the spec, as if the
rollout were resumed. If that fails too, they return to the previous revision for the rest of the attempt, because each
change restarts their deadlines.
"""

from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Candidate, CandidateResult, SpecTrial
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import FallbackFailure
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.machines import accepts_pods
from ccf_operator.domain.nodes.termination import found_broken_disk, found_no_room
from ccf_operator.domain.recovery.candidates import is_unschedulable, refusal_of_node
from ccf_operator.domain.recovery.fencing import has_exhausted_tries
from ccf_operator.domain.rollout.failures import failure_of_spec
from ccf_operator.domain.rollout.fallback_failures import lacks_candidates
from ccf_operator.domain.rollout.tried_revisions import RECOVERED_RESULTS
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_digest
from ccf_operator.domain.volumes.attachment import other_hosts

SCHEDULED_WITHIN = timedelta(minutes=2)
"""How long a candidate may fit on no Kubernetes node before the operator tries the other revision."""


def without_room_since(context: ReadOnlyContext) -> datetime | None:
    """Return since when a candidate has fit on no Kubernetes node that works, if a rollout has stopped."""
    attempt = context.attempt
    if attempt.winner is not None or failure_of_spec(context) is None:
        return None
    if not any(_lacks_room(context, candidate) for candidate in _current_candidates(context)):
        return None
    return attempt.without_room_since or context.now


def updated_trial(context: ReadOnlyContext) -> SpecTrial | None:
    """Return the state of the trial in an attempt without a winner."""
    failure, trial = failure_of_spec(context), context.attempt.spec_trial
    if failure is None or not failure.unscheduled:
        return None
    if trial is None and _do_candidates_fail(context):
        return SpecTrial.RUNNING
    if trial is not SpecTrial.RUNNING or _uses_previous_revision(context):
        return trial
    # No pod with the spec has ever started, so the spec can also be the reason why one does not.
    never_starts = any(_never_starts(context, candidate) for candidate in _current_candidates(context))
    # For the same reason, any failure that repeats can come from the spec, such as one in `stage` or in the kubelet.
    keeps_failing = lacks_candidates(context.attempt) and any(map(_keeps_failing, _current_candidates(context)))
    return SpecTrial.FAILED if never_starts or keeps_failing or _do_candidates_fail(context) else trial


def has_trial_succeeded(context: ReadOnlyContext) -> bool:
    """Return whether a candidate of a running trial has recovered its ledger, which refutes the rollout's failure."""
    has_recovered = any(candidate.result in RECOVERED_RESULTS for candidate in _current_candidates(context))
    return has_recovered and not _uses_previous_revision(context)


def _uses_previous_revision(context: ReadOnlyContext) -> bool:
    """Return whether new nodes use the previous revision. They can during a trial, if the spec's image is unproven."""
    previous = context.status.current_revision
    return previous is not None and previous.digest == revision_digest(context.node_spec)


def _do_candidates_fail(context: ReadOnlyContext) -> bool:
    """Return whether the revision that new nodes use now keeps the recovery from continuing."""
    attempt, fallback = context.attempt, context.status.active_fallback
    if attempt.without_room_since is not None and context.now - attempt.without_room_since >= SCHEDULED_WITHIN:
        return True
    if fallback is not None and fallback.failure is FallbackFailure.IMAGE_UNAVAILABLE:
        return True
    return lacks_candidates(attempt) and any(map(_has_process_failed, _current_candidates(context)))


def _current_candidates(context: ReadOnlyContext) -> list[Candidate]:
    """Return the candidates whose last node had the revision that new nodes use now."""
    digest = pod_spec_digest(context.node_spec)
    return [candidate for candidate in context.attempt.candidates if candidate.spec_digest == digest]


def _has_process_failed(candidate: Candidate) -> bool:
    return candidate.out_of_memory or candidate.result in (CandidateResult.DAMAGED, CandidateResult.TIMED_OUT)


def _keeps_failing(candidate: Candidate) -> bool:
    """Return whether a candidate has used up its tries."""
    return candidate.result is CandidateResult.UNREACHABLE and has_exhausted_tries(candidate)


def is_spec_blameless(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a candidate of a trial failed because its disk is full or broken. No revision helps with that."""
    ended = record.ended
    return (
        context.status.tries_stopped_spec and ended is not None and (found_no_room(ended) or found_broken_disk(ended))
    )


def _never_starts(context: ReadOnlyContext, candidate: Candidate) -> bool:
    """Return whether a candidate's pod has missed its start deadline, or the API server keeps refusing it."""
    record = context.status.node(candidate.node or "")
    refused = refusal_of_node(context, record) if record is not None else None
    return candidate.unstarted > 0 or (refused is not None and context.now - refused.since >= SCHEDULED_WITHIN)


def _lacks_room(context: ReadOnlyContext, candidate: Candidate) -> bool:
    """Return whether a candidate is unschedulable although its volume has a host. No revision helps without one."""
    volume = context.status.volume(candidate.volume)
    if volume is None or not is_unschedulable(context, candidate):
        return False
    if volume.machine is None:
        return True
    hosts = [volume.machine, *other_hosts(context.observation, volume)]
    return any(accepts_pods(context.observation, host) for host in hosts)
