"""The transitions of a network's loop."""

import pytest

from ccf_operator.controller.networks.loop_state import LoopState, Outcome, State, transition

BEFORE = LoopState(State.BACKING_OFF, delay=1.0, repeats=5, failures=3, lost_writes=1)
REQUESTED = 0.75

AFTER = {
    Outcome.CHANGED: LoopState(State.CHANGING, repeats=6),
    Outcome.WATCH_GAP: LoopState(State.MAYBE_IDLE, repeats=6),
    Outcome.SETTLED: LoopState(State.WAITING, REQUESTED),
    Outcome.STEADY: LoopState(State.IDLE),
    Outcome.WOKEN: LoopState(State.MAYBE_IDLE),
    Outcome.MARK_OUTDATED: LoopState(State.CHANGING),
    Outcome.GONE: LoopState(State.GONE),
    Outcome.BLOCKED: LoopState(State.BLOCKED, 30.0, repeats=5, failures=3, lost_writes=1),
    Outcome.NOT_PERSISTED: LoopState(State.BACKING_OFF, 0.5, repeats=5, failures=3, lost_writes=2),
    Outcome.FAILED: LoopState(State.BACKING_OFF, 2.0, repeats=5, failures=4, lost_writes=1),
}


@pytest.mark.parametrize("outcome", Outcome)
def test_each_outcome_leads_to_its_state(outcome):
    assert transition(BEFORE, outcome, REQUESTED) == AFTER[outcome]


@pytest.mark.parametrize(
    ("outcome", "requested", "delays"),
    [
        (Outcome.FAILED, 0, [0.25, 0.5, 1, 2, 4, 8, 10, 10]),
        (Outcome.FAILED, 3, [3, 3, 3, 3, 4, 8, 10, 10]),
        (Outcome.NOT_PERSISTED, 0, [0.25, 0.5, 1, 2, 4, 8, 16, 30, 30]),
        (Outcome.CHANGED, 5, ([None] * 20 + [1]) * 2),
        (Outcome.WATCH_GAP, 5, ([None] * 20 + [1]) * 2),
    ],
)
def test_repeated_outcome_follows_its_backoff_schedule(outcome, requested, delays):
    current = LoopState()
    assert [(current := transition(current, outcome, requested)).delay for _ in delays] == delays
