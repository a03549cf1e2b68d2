"""Sets the time limit for a candidate whose CCF release reports no progress while it replays the public ledger.

From CCF 7.0.11, a replaying node refuses `/node/state`, and no other endpoint shows its progress. The node logs a line
for each entry, but only at some log levels, so the operator does not rely on the log.

The operator therefore treats each refusal as a sign that the node is alive, and restarts the timer for
`candidateDeadline`. A node whose replay hangs refuses in the same way, so the whole replay also has a time limit that
grows with the length of the ledger.
"""

from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Candidate, CandidateResult
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.nodes.pod_progress import PROGRESS_INTERVAL, UNHEARD
from ccf_operator.domain.recovery.results import Judgement

TRANSACTIONS_PER_DEADLINE = 100_000
"""The replay's time limit grows by one `candidateDeadline` for this many transactions.

With the default deadline of 10 minutes, a node must replay about 167 transactions a second.
"""


def replay_limit(candidate: Candidate, deadline: timedelta) -> timedelta:
    """Return how long a replay may take without reported progress. `deadline` is `candidateDeadline`."""
    end = candidate.survey.last_signed if candidate.survey is not None else None
    transactions = max(0, end.seqno - (candidate.snapshot or 0)) if end is not None else 0
    return deadline * (UNHEARD + transactions // TRANSACTIONS_PER_DEADLINE)


def unmeasured_replay_time(candidate: Candidate, answers: NodeAnswers | None, now: datetime) -> timedelta:
    """Return how long the candidate has run if it answers that it is still replaying, and zero otherwise."""
    if candidate.started_at is None or answers is None or not answers.store_not_ready:
        return timedelta()
    return now - candidate.started_at


def last_sign_of_life(
    candidate: Candidate, answers: NodeAnswers | None, deadline: timedelta, now: datetime
) -> datetime | None:
    """Return the new value of `candidate.progress_at`, from which the progress deadline counts.

    While the node answers that it is replaying and is within `replay_limit`, the value advances to `now` at intervals.
    Otherwise, it is unchanged.
    """
    is_alive = bool(unmeasured_replay_time(candidate, answers, now)) and not judge_replay(
        candidate, answers, deadline, now
    )
    is_due = now - (candidate.progress_at or now) >= min(PROGRESS_INTERVAL, deadline / 4)
    return now if is_alive and is_due else candidate.progress_at


def judge_replay(
    candidate: Candidate, answers: NodeAnswers | None, deadline: timedelta, now: datetime
) -> Judgement | None:
    """Return `TimedOut` if the replay has exceeded its limit."""
    limit = replay_limit(candidate, deadline)
    if unmeasured_replay_time(candidate, answers, now) > limit:
        return Judgement(CandidateResult.TIMED_OUT, f"The node did not finish replaying the ledger within {limit}.")
    return None
