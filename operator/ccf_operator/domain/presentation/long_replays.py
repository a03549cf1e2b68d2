"""What the status reports about candidates that replay for longer than `candidateDeadline` and show no progress."""

from __future__ import annotations

from dataclasses import replace

from ccf_operator.api.attempt_status import Candidate
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.next_step import NextStep
from ccf_operator.domain.presentation.summary import PhaseSummary, plugin_of
from ccf_operator.domain.recovery.replay import replay_limit, unmeasured_replay_time


def with_long_replays(context: ReadOnlyContext, summary: PhaseSummary) -> PhaseSummary:
    """Add to a summary which replays the operator waits for, for how long, and how to check or skip them."""
    candidates = [candidate for candidate in context.attempt.candidates if _is_long(context, candidate)]
    if not candidates:
        return summary
    deadline = context.spec.recovery.candidate_deadline
    waits = ", ".join(f"{one.node} (limit {replay_limit(one, deadline)})" for one in candidates)
    message = f"{summary.message}; still replaying the ledger, and this CCF release reports no progress: {waits}"
    first = candidates[0]
    exclude = plugin_of(context).does("recovery exclude", first.volume)
    step = NextStep(
        f"No action is required. The log of pod {first.node} shows whether the replay advances. If you exclude a "
        "volume, the operator requires approval where committed transactions may be missing. If the node hangs, "
        f"exclude its volume: {exclude}"
    )
    return replace(summary, message=message, step=summary.step or step)


def _is_long(context: ReadOnlyContext, candidate: Candidate) -> bool:
    record = context.status.node(candidate.node or "")
    if candidate.result is not None or record is None:
        return False
    elapsed = unmeasured_replay_time(candidate, context.answers(record), context.now)
    return elapsed > context.spec.recovery.candidate_deadline
