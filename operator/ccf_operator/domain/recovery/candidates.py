"""What becomes of a candidate once it has a node: how far it has come, its result, and whether it is tried again.

`results` judges; here one candidate at a time is brought up to date with that.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from datetime import timedelta

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.domain.backoff import wait_after
from ccf_operator.domain.changes import Change, Mutable, Stop
from ccf_operator.domain.cluster.deletions import why_not_readable
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CreateNode, DeletePod, ReleasePod
from ccf_operator.domain.nodes.pod_progress import describe_state, has_waited_too_long
from ccf_operator.domain.nodes.unreported import unreported_end
from ccf_operator.domain.nodes.unresponsive import describe_silence, is_unresponsive
from ccf_operator.domain.observation import RefusedEffect
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.recovery.comparison import update_comparison
from ccf_operator.domain.recovery.corrected_candidates import detach_node
from ccf_operator.domain.recovery.fencing import TRIES, is_spent, not_its_claim
from ccf_operator.domain.recovery.replay import follow_replay
from ccf_operator.domain.recovery.results import (
    Deadlines,
    Judgement,
    blame_snapshot,
    blame_uncompared_files,
    judge_candidate,
    judge_recovered_since,
    update_candidate,
)

RETRY_AFTER = timedelta(seconds=15)
"""How long the second try of a candidate waits; the third twice as long, and so on."""

RETRY_SPENT_AFTER, RETRY_SPENT_LONGEST = timedelta(minutes=5), timedelta(hours=1)
"""How long the first try waits that nobody waits for, after `TRIES`; each that fails doubles it, up to the longest."""

REFUSED_FOR = timedelta(seconds=10)
"""How long a candidate's pod must have been refused before it is done without, where the others suffice."""

_FINAL = frozenset(
    {CandidateResult.EMPTY, CandidateResult.DAMAGED, CandidateResult.WRONG_SERVICE, CandidateResult.EXCLUDED}
)
"""Results that are about the ledger, where no other node would find anything else, or a person's."""


def running_candidates(context: ReadOnlyContext) -> list[tuple[Candidate, NodeRecord]]:
    """Those whose result may still change, each with its node."""
    return [
        (candidate, record)
        for candidate in context.attempt.candidates
        if candidate.result not in _FINAL and (record := context.status.node(candidate.node or "")) is not None
    ]


def gather_result(context: ReadOnlyContext, candidate: Mutable[Candidate], record: NodeRecord) -> list[Change]:
    """Write down what a candidate's node shows, and let go of one from which no result will come."""
    if (why := _why_never_placed(context, candidate, record)) is not None:
        detach_node(candidate)
        return [
            record_result(context, candidate, Judgement(CandidateResult.UNREACHABLE, why)),
            Stop(record, StopReason.ENDED),
        ]
    found = _with_silence(context, record, _update_and_judge(context, candidate, record))
    if found is not None and (found.again or found.result is not candidate.result):
        event = record_result(context, candidate, found)
        return [event, _try_again(context, candidate, record, immediately=found.aborted)] if found.again else [event]
    if has_waited_too_long(record, context.spec.recovery, context.now):
        return _give_up_not_started(context, candidate, record)
    return []


def _update_and_judge(context: ReadOnlyContext, candidate: Mutable[Candidate], record: NodeRecord) -> Judgement | None:
    """The result of a candidate, if there is one; until then, how far it has come is written down."""
    if (why := not_its_claim(context, candidate)) is not None:
        return Judgement(CandidateResult.UNREACHABLE, why)  # a pod takes whichever claim bears the name by then
    if (over := unreported_end(context, record)) is not None:
        return Judgement(CandidateResult.UNREACHABLE, over, again=True)
    attempt, recovery, answers = context.attempt, context.spec.recovery, context.answers(record)
    deadlines = Deadlines(start=recovery.start_deadline, progress=recovery.candidate_deadline)
    if candidate.result is CandidateResult.RECOVERED:
        candidate.silent_since = None if answers is not None else candidate.silent_since or context.now
        return judge_recovered_since(candidate, record.ended, deadlines, context.now)
    pod = context.pod(record)
    update_candidate(candidate, record, pod, answers, context.now, refusal_of_node(context, record))
    failure = update_comparison(context, candidate, record)
    overdue = follow_replay(candidate, answers, deadlines.progress, context.now)
    judged = overdue or judge_candidate(candidate, attempt, record.ended, pod, answers, deadlines, context.now)
    found = blame_snapshot(candidate, judged)
    candidate.failed_snapshot = candidate.failed_snapshot if found is judged else candidate.snapshot
    if (again := blame_uncompared_files(judged, candidate, failure)) is not judged:
        candidate.compares_first = True
        return again
    return found


def _with_silence(context: ReadOnlyContext, record: NodeRecord, found: Judgement | None) -> Judgement | None:
    """A result that says of a node that runs and was not heard where it was asked, and how that failed."""
    if found is None or found.result is not CandidateResult.TIMED_OUT or not is_unresponsive(context, record):
        return found
    return replace(found, detail=f"{found.detail}; it {describe_silence(record)}")


def refusal_of_node(context: ReadOnlyContext, record: NodeRecord) -> RefusedEffect | None:
    """Why the pod of a candidate's node cannot be made: the API server refuses it, or to let go of one before it."""
    others = (other.name for other in context.nodes_on_volume(record.volume) if other is not record)
    let_go = (context.refusal(DeletePod, ReleasePod, of=name) for name in others)
    return context.refusal(CreateNode, of=record.name) or next((one for one in let_go if one is not None), None)


def _why_never_placed(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> str | None:
    """Why a candidate gets no machine any more: it has none, and its claim or its volume goes or is gone.

    It must not wait either: a pod takes whichever claim bears the name by then.
    """
    pod = context.pod(record)
    placed = record.machine is not None or (pod is not None and pod.machine is not None)
    return None if placed or record.ended is not None else why_not_readable(context, candidate.volume)


def record_result(context: ReadOnlyContext, candidate: Mutable[Candidate], found: Judgement) -> Event:
    """Write down a candidate's result; returns what people are told of it."""
    candidate.result, candidate.detail, candidate.stage = found.result, found.detail or None, CandidateStage.DONE
    candidate.out_of_memory, candidate.missing_bytes = found.out_of_memory, found.missing_bytes
    candidate.tx_id = found.tx_id
    candidate.create_tx_id = found.create_tx_id
    candidate.service_certificate, candidate.service_key = found.service_certificate, found.service_key
    what = candidate.tx_id or candidate.detail or ""
    return Event(
        "CandidateResult",
        f"attempt {context.attempt.number}: {candidate.volume}: {found.result.value} {what}".rstrip(),
        warning=found.result not in (CandidateResult.RECOVERED, CandidateResult.SURPASSED),
    )


def leave_to_writers(
    context: ReadOnlyContext, candidate: Mutable[Candidate], record: NodeRecord, alive: Sequence[NodeRecord]
) -> list[Change]:
    """Leave a candidate that has found a writer: its volume is fenced anew once the ends of those `alive` are proven.

    Where the writer is not one whose end can be doubted, it is tried again, as often as any.
    """
    said = (record.ended.message if record.ended is not None else None) or ""
    why = alive[0].alive_evidence if alive else f"its volume is written to: {said}"
    event = record_result(context, candidate, Judgement(CandidateResult.UNREACHABLE, why or ""))
    if not alive:
        return [event, _try_again(context, candidate, record)]
    candidate.retry_at = None
    detach_node(candidate)
    return [event, Stop(record, StopReason.ENDED)]


def skip_if_refused(context: ReadOnlyContext, candidate: Mutable[Candidate]) -> list[Change]:
    """Give up a candidate whose pod the API server has refused for a while, for now: it is tried again, later.

    To be called when the other candidates show that nothing is missing without it.
    """
    record = context.status.node(candidate.node or "")
    if candidate.result is not None or record is None or candidate.stage is not CandidateStage.REFUSED:
        return []
    refused = refusal_of_node(context, record)
    if refused is None or context.now - refused.since < REFUSED_FOR:
        return []
    why = f"its pod is refused ({refused.reason}), and the others hold all that was committed"
    event = record_result(context, candidate, Judgement(CandidateResult.UNREACHABLE, why))
    detach_node(candidate)
    candidate.retry_at = context.now + RETRY_AFTER
    return [event, Stop(record, StopReason.NOT_STARTED)]


def _try_again(
    context: ReadOnlyContext, candidate: Mutable[Candidate], record: NodeRecord, *, immediately: bool = False
) -> Stop:
    """Let go of a node that something else than its ledger has ended; another follows, later each time.

    After a few tries the others do not wait for it any more, and it comes seldom: whatever ends it may heal. Until
    then, `immediately` skips the delay, so that the volume is measured soon after an abort.
    """
    candidate.tries += 1
    wait = timedelta() if immediately else candidate.tries * RETRY_AFTER
    if is_spent(candidate):
        wait = wait_after(candidate.tries - TRIES + 1, RETRY_SPENT_AFTER, RETRY_SPENT_LONGEST)
    candidate.retry_at = context.now + wait
    detach_node(candidate)
    return Stop(record, StopReason.ENDED)


def _give_up_not_started(context: ReadOnlyContext, candidate: Mutable[Candidate], record: NodeRecord) -> list[Change]:
    """Give a node up that has not started; the others do not wait for the one that takes its place.

    That one is given twice the time. It does not count as a try: it would say nothing of the ledger.
    """
    found = Judgement(CandidateResult.UNREACHABLE, f"{record.name} did not start: {describe_state(record.state)}")
    candidate.unstarted += 1
    candidate.retry_at = context.now
    detach_node(candidate)
    return [record_result(context, candidate, found), Stop(record, StopReason.NOT_STARTED)]
