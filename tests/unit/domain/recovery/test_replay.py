"""The time limit for a replay that reports no progress."""

from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import Survey
from ccf_operator.domain.recovery.replay import last_sign_of_life, replay_limit
from ccf_operator.model.txid import TxID
from support.domain.given import at, candidate, pending

DEADLINE = timedelta(minutes=10)


@pytest.mark.parametrize(
    ("last_signed", "snapshot", "minutes"),
    [(None, None, 60), (99_999, None, 60), (2_000_000, None, 260), (2_000_000, 1_900_000, 70), (10, 500_000, 60)],
)
def test_the_limit_grows_with_the_transactions_after_the_snapshot(last_signed, snapshot, minutes):
    survey = Survey(last_signed=TxID(2, last_signed)) if last_signed is not None else None
    assert replay_limit(candidate("a", survey=survey, snapshot=snapshot), DEADLINE) == timedelta(minutes=minutes)


@pytest.mark.parametrize(
    ("answers", "after", "recorded"),
    [(pending("r-a"), 1, 0), (pending("r-a"), 5, 5), (None, 5, 0), (pending("r-a"), 3601, 0)],
    ids=["too soon for another write", "answers", "unreachable", "over the limit"],
)
def test_a_sign_of_life_is_recorded_at_intervals_until_the_limit(answers, after, recorded):
    replaying = candidate("a", started_at=at(0), progress_at=at(0))
    assert last_sign_of_life(replaying, answers, DEADLINE, at(after)) == at(recorded)
