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
from ccf_operator.domain.effects import CompareLedger, DeletePod, Effect
from ccf_operator.domain.nodes.pod_progress import has_missed_start_deadline, has_stalled, update_reader_progress
from ccf_operator.domain.observation import PodView, is_comparer
from ccf_operator.model import names

KEPT_OUT_FOR = timedelta(seconds=10)
"""How long a comparer may be refused, or find no room on its machine."""

_MAY_YET_RECOVER = frozenset({None, CandidateResult.TIMED_OUT, CandidateResult.UNREACHABLE})


def comparer_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """A pod beside each candidate that awaits one; it goes when it has served, or its candidate has gone."""
    attempt, pods = context.status.attempt, context.observation.pods
    candidates = attempt.candidates if attempt is not None and attempt.winner is None else ()
    wanted = {
        names.comparer(record.name): record
        for candidate in candidates
        if (record := context.status.node(candidate.node or "")) is not None and _needs_pod(context, candidate, record)
    }
    yield from (CompareLedger(record.name) for record in wanted.values() if _comparer(context, record) is None)
    for pod in pods.values():
        if is_comparer(pod) and pod.owner_uid == context.uid and pod.name not in wanted and not pod.deleting:
            yield DeletePod(pod=pod.name, uid=pod.uid)


@dataclass(frozen=True)
class Comparison:
    """The progress of a candidate's comparer, when it finished successfully, and why it cannot succeed, if so."""

    progress: StageProgress | None
    finished_at: datetime | None
    failure: str | None = None


def observe_comparison(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> Comparison:
    """Return the current state of the comparison for a candidate's node."""
    known = Comparison(candidate.compared, candidate.compared_at)
    if not _needs_pod(context, candidate, record):
        return known
    pod, recovery = _comparer(context, record), context.spec.recovery
    if pod is None:
        refused = context.refusal(CompareLedger, of=record.name)
        if refused is not None and context.now - refused.since >= KEPT_OUT_FOR:
            return replace(known, failure=f"its comparer is refused ({refused.reason})")
        return known
    ended = pod.scanner.terminated
    if ended is not None and ended.exit_code == 0:
        return Comparison(None, context.now)
    if (why := _why_failed(context, pod)) is not None:
        return replace(known, failure=why)
    said = context.observation.read.get(pod.name)
    progress = update_reader_progress(known.progress, pod, said, recovery, context.now)
    stalled = has_stalled(progress, pod, said, recovery, context.now)
    return replace(known, progress=progress, failure="its comparer came no further" if stalled else None)


def _why_failed(context: ReadOnlyContext, pod: PodView) -> str | None:
    if (ended := pod.scanner.terminated) is not None:
        return f"its comparer has failed: {ended.message[-200:] or f'exit code {ended.exit_code}'}"
    if pod.phase == "Failed" or pod.deleting:
        return "its comparer was rejected, evicted or deleted"
    if pod.unschedulable is not None and context.now - pod.created_at >= KEPT_OUT_FOR:
        return "its comparer finds no room on its machine"
    return "its comparer did not start" if has_missed_start_deadline(pod, context.spec.recovery, context.now) else None


def _needs_pod(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> bool:
    """Not before the `stage` of this very node has ended: until then the survey on record is that of an earlier one."""
    pod = context.pod(record)
    is_staged = pod is not None and pod.stage.terminated is not None and pod.stage.terminated.exit_code == 0
    lives = record.ended is None and record.stop is None and record.machine is not None
    return is_staged and lives and candidate.awaits_comparison and candidate.result in _MAY_YET_RECOVER


def _comparer(context: ReadOnlyContext, record: NodeRecord) -> PodView | None:
    pod = context.observation.pods.get(names.comparer(record.name))
    return pod if pod is not None and is_comparer(pod) and pod.owner_uid == context.uid else None
