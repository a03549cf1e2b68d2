"""Compares a candidate's ledger files with their earlier verified state while CCF replays them.

The `stage` init container compares files for the time set in `spec.recovery.compareBeforeStart`. A comparer pod does
the rest, and the candidate counts as recovered only after that pod succeeds. If the comparer does not succeed, the
candidate gets a new node whose `stage` compares all files. As a result, a comparer never marks a ledger as damaged, and
no recovery depends on a second pod. No comparer runs if the comparison can follow the opening (see `deferral`).
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Candidate, CandidateResult, Deferral
from ccf_operator.api.node_status import NodeRecord, StageProgress
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CompareLedger, Effect
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pod
from ccf_operator.domain.helper_pods.outcome import Cause, Outcome, State, classify, describe_exit
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.nodes.pod_progress import has_stalled, update_reader_progress
from ccf_operator.domain.observation import PodView
from ccf_operator.model import names

REFUSED_FOR = timedelta(seconds=10)
"""How long the API server may refuse to create a comparer pod before the comparison counts as failed."""

_MAY_YET_RECOVER = frozenset({None, CandidateResult.TIMED_OUT, CandidateResult.UNREACHABLE})


def comparer_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Return the effects that run a comparer pod for each candidate that needs one, and delete the other comparers."""
    attempt = context.status.attempt
    candidates = attempt.candidates if attempt is not None and attempt.winner is None else ()
    wanted = [
        WantedPod(names.comparer(record.name), CompareLedger(record.name))
        for candidate in candidates
        if (record := context.status.node(candidate.node or "")) is not None
        and _needs_pod(candidate, record, context.pod(record))
    ]
    return helper_pod_changes(context.observation, wanted, Kind.COMPARER)


@dataclass(frozen=True)
class Comparison:
    """The state of a candidate's comparer pod: its progress, when it succeeded, or why it failed."""

    progress: StageProgress | None
    finished_at: datetime | None
    failure: str | None = None
    is_interrupted: bool = False


def observe_comparison(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> Comparison:
    """Return the current state of the comparison for a candidate's node."""
    known = Comparison(candidate.compared, candidate.compared_at)
    if not _needs_pod(candidate, record, context.pod(record)):
        return known
    pod, recovery = own_pod(context.observation, Kind.COMPARER, names.comparer(record.name)), context.spec.recovery
    if pod is None:
        refused = context.observation.refusal(CompareLedger, of=record.name)
        if refused is not None and context.now - refused.since >= REFUSED_FOR:
            return replace(
                known, failure=f"The API server refused to create the ledger comparer pod ({refused.reason})."
            )
        return known
    outcome = classify(Kind.COMPARER, pod, context.now, recovery)
    if outcome.state is State.SUCCEEDED:
        return Comparison(None, context.now)
    if outcome.state is State.FAILED:
        return replace(known, failure=_describe_failure(outcome), is_interrupted=outcome.is_interrupted)
    reported = context.observation.read.get(pod.name)
    progress = update_reader_progress(known.progress, pod, reported, recovery, context.now)
    stalled = has_stalled(progress, pod, reported, recovery, context.now)
    return replace(
        known, progress=progress, failure="The ledger comparer pod stopped making progress." if stalled else None
    )


def _describe_failure(outcome: Outcome) -> str:
    if outcome.exit is not None:
        return f"The ledger comparer pod failed: {describe_exit(outcome.exit, 200)}"
    if outcome.cause is Cause.UNSCHEDULABLE:
        return "The ledger comparer pod cannot be scheduled on the candidate's Kubernetes node."
    if outcome.missed_deadline:
        return "The ledger comparer pod did not start."
    return "The ledger comparer pod was rejected, evicted or deleted."


def _needs_pod(candidate: Candidate, record: NodeRecord, pod: PodView | None) -> bool:
    """Return whether a candidate needs a comparer pod.

    The `stage` container of the candidate's current node must have finished. Until then, the recorded summary of the
    ledger (`candidate.survey`), which shows whether files are left to compare, comes from an earlier node.
    """
    is_staged = pod is not None and pod.stage.terminated is not None and pod.stage.terminated.exit_code == 0
    is_staged = is_staged and not (pod is not None and pod.is_staging)  # The node's own pod may run elsewhere.
    is_live = record.ended is None and record.stop is None and record.machine is not None
    is_due = candidate.awaits_comparison and candidate.deferral is not Deferral.AWAITING_SECOND_COPY
    return is_staged and is_live and is_due and candidate.result in _MAY_YET_RECOVER
