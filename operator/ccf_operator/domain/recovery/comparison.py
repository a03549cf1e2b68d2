"""The comparison of a candidate's ledger with what was verified of it before, beside CCF's own replay.

`stage` compares for `spec.recovery.compareBeforeStart`, and a comparer does the rest. No candidate has recovered before
that has ended well. Whatever else becomes of a comparer, another node follows whose `stage` compares all: so only a
survey calls a ledger damaged, and no recovery depends on a second pod.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Candidate, CandidateResult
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
"""How long the API server may refuse to create a comparer."""

_MAY_YET_RECOVER = frozenset({None, CandidateResult.TIMED_OUT, CandidateResult.UNREACHABLE})


def comparer_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Run a comparer alongside each candidate that waits for one."""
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
    """The progress of a candidate's comparer, when it finished successfully, and why it cannot succeed, if so."""

    progress: StageProgress | None
    finished_at: datetime | None
    failure: str | None = None


def observe_comparison(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> Comparison:
    """Return the current state of the comparison for a candidate's node."""
    known = Comparison(candidate.compared, candidate.compared_at)
    if not _needs_pod(candidate, record, context.pod(record)):
        return known
    pod, recovery = own_pod(context.observation, Kind.COMPARER, names.comparer(record.name)), context.spec.recovery
    if pod is None:
        refused = context.observation.refusal(CompareLedger, of=record.name)
        if refused is not None and context.now - refused.since >= REFUSED_FOR:
            return replace(known, failure=f"its comparer is refused ({refused.reason})")
        return known
    outcome = classify(Kind.COMPARER, pod, context.now, recovery)
    if outcome.state is State.SUCCEEDED:
        return Comparison(None, context.now)
    if outcome.state is State.FAILED:
        return replace(known, failure=_describe_failure(outcome))
    said = context.observation.read.get(pod.name)
    progress = update_reader_progress(known.progress, pod, said, recovery, context.now)
    stalled = has_stalled(progress, pod, said, recovery, context.now)
    return replace(known, progress=progress, failure="its comparer came no further" if stalled else None)


def _describe_failure(outcome: Outcome) -> str:
    if outcome.exit is not None:
        return f"its comparer has failed: {describe_exit(outcome.exit, 200)}"
    if outcome.cause is Cause.UNSCHEDULABLE:
        return "its comparer finds no room on its machine"
    return "its comparer did not start" if outcome.missed_deadline else "its comparer was rejected, evicted or deleted"


def _needs_pod(candidate: Candidate, record: NodeRecord, pod: PodView | None) -> bool:
    """Not before the `stage` of this very node has ended: until then the survey on record is that of an earlier one."""
    is_staged = pod is not None and pod.stage.terminated is not None and pod.stage.terminated.exit_code == 0
    lives = record.ended is None and record.stop is None and record.machine is not None
    return is_staged and lives and candidate.awaits_comparison and candidate.result in _MAY_YET_RECOVER
