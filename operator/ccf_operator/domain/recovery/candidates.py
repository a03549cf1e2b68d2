"""Rules for candidates that have a node: which can still produce a result, and when one is skipped or retried.

`results.py` judges what a candidate has recovered. `steps/candidates.py` records the outcome.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult, CandidateStage
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.cluster.deletions import why_not_readable
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CreateNode, DeletePod, ReleasePod, UngatePod
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.nodes.unresponsive import describe_unresponsive, is_unresponsive
from ccf_operator.domain.observation import RefusedEffect
from ccf_operator.domain.recovery.fencing import has_exhausted_tries
from ccf_operator.domain.recovery.results import Judgement
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.spec_digests import pod_spec_digest

RETRY_AFTER = timedelta(seconds=15)
"""The delay before a candidate's second try. The third waits twice as long, and so on."""

EXHAUSTED_DELAY = timedelta(minutes=4)
"""The delay between the tries that follow the first `TRIES`. The other candidates do not wait for these tries.

It does not grow, because only a try shows that a disk or a host was repaired, and the service is down until then.
"""

REFUSED_FOR = timedelta(seconds=10)
"""How long a candidate's pod must be refused before the attempt can continue without it."""

_FINAL = frozenset(
    {CandidateResult.EMPTY, CandidateResult.DAMAGED, CandidateResult.WRONG_SERVICE, CandidateResult.EXCLUDED}
)
"""Results that another node would not change, because they describe the ledger or an administrator's decision."""

_SPEC_MAY_CAUSE = frozenset({CandidateResult.UNREACHABLE, CandidateResult.TIMED_OUT, CandidateResult.DAMAGED})


def running_candidates(status: NetworkStatus, attempt: Attempt) -> list[tuple[Candidate, NodeRecord]]:
    """Return the candidates whose result can still change, each with its node."""
    return [
        (candidate, record)
        for candidate in attempt.candidates
        if candidate.result not in _FINAL and (record := status.node(candidate.node or "")) is not None
    ]


def with_connection_failure(record: NodeRecord, found: Judgement | None, now: datetime) -> Judgement | None:
    """Return the result `found`, with the connection error added if the node timed out and does not respond."""
    if found is None or found.result is not CandidateResult.TIMED_OUT or not is_unresponsive(record, now):
        return found
    return replace(found, detail=join_sentences(found.detail, describe_unresponsive(record)))


def refusal_of_node(context: ReadOnlyContext, record: NodeRecord) -> RefusedEffect | None:
    """Return the API server's refusal to create a candidate's pod, or to remove an earlier pod on its volume."""
    pods = (other.pod_name for other in context.status.nodes_on_volume(record.volume) if other is not record)
    removals = (context.observation.refusal(DeletePod, ReleasePod, of=pod) for pod in pods)
    return context.observation.refusal(CreateNode, UngatePod, of=record.name) or next(
        (one for one in removals if one is not None), None
    )


def lasting_refusal(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> RefusedEffect | None:
    """Return the refusal that has blocked a candidate without a result for at least `REFUSED_FOR`."""
    if candidate.result is not None or candidate.stage is not CandidateStage.REFUSED:
        return None
    refused = refusal_of_node(context, record)
    return refused if refused is not None and context.now - refused.since >= REFUSED_FOR else None


def is_unschedulable(context: ReadOnlyContext, candidate: Candidate) -> bool:
    """Return whether the scheduler has found no Kubernetes node for a candidate's pod."""
    record = context.status.node(candidate.node or "")
    pod = context.pod(record) if record is not None else None
    return pod is not None and pod.machine is None and pod.unschedulable is not None


def why_never_schedulable(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> str | None:
    """Return why an unscheduled candidate can no longer be scheduled: its PVC or volume is gone or being deleted.

    Its pod must not keep waiting, because it would mount any later PVC with the same name.
    """
    pod = context.pod(record)
    placed = record.machine is not None or (pod is not None and pod.machine is not None)
    return None if placed or record.ended is not None else why_not_readable(context, candidate.volume)


def retry_delay(candidate: Candidate, *, immediately: bool) -> timedelta:
    """Return the delay before a candidate's next try.

    After `TRIES` tries, retries continue at long intervals, because someone may still fix the cause. Before that,
    `immediately` skips the delay. Callers set it after CCF aborts, so that the next node checks soon whether the volume
    is full.
    """
    if has_exhausted_tries(candidate):
        return EXHAUSTED_DELAY
    return timedelta() if immediately else candidate.tries * RETRY_AFTER


def failed_with_earlier_spec(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord | None) -> bool:
    """Return whether a candidate failed with a spec that has changed since, so that another node may succeed.

    If the candidate still has its node `record`, CCF itself must have failed on that node. A wrong image or command can
    cause such a failure.
    """
    if candidate.result not in _SPEC_MAY_CAUSE or candidate.spec_digest in (None, pod_spec_digest(context.node_spec)):
        return False
    return record is None or (record.ended is not None and describe_ccf_failure(record.ended) is not None)
