import itertools

import pytest

from ccf_operator.api.attempt_status import AttemptPhase, AttemptResult
from ccf_operator.domain.recovery.transitions import TRANSITIONS, UnknownTransition, check
from ccf_operator.domain.steps import attempt_lifecycle
from ccf_operator.domain.steps.attempt_lifecycle import move
from support.domain.given import attempt, context, status

FORBIDDEN = [
    (AttemptPhase.AWAITING_MEMBERS, AttemptPhase.FENCING),
    (AttemptPhase.JOINING, AttemptPhase.RECOVERING),
    (AttemptPhase.FENCING, AttemptPhase.JOINING),
    (AttemptPhase.RECOVERING, AttemptPhase.AWAITING_MEMBERS),
    (None, AttemptPhase.JOINING),
    (AttemptPhase.FENCING, AttemptResult.SUCCEEDED),
    (AttemptPhase.RECOVERING, AttemptResult.SUCCEEDED),
    (AttemptPhase.AWAITING_APPROVAL, AttemptResult.SUCCEEDED),
]


@pytest.mark.parametrize(("source", "target"), FORBIDDEN)
def test_forbidden_transition_raises_an_error(
    source: AttemptPhase | None, target: AttemptPhase | AttemptResult
) -> None:
    with pytest.raises(UnknownTransition):
        check(source, target)


def test_no_transition_is_listed_twice() -> None:
    steps = [(step.source, step.target) for step in TRANSITIONS]
    assert len(steps) == len(set(steps))


def test_every_phase_is_reachable_and_can_be_abandoned() -> None:
    reached, frontier = {None}, [None]
    while frontier:
        source = frontier.pop()
        for step in TRANSITIONS:
            if step.source is source and step.target not in reached:
                reached.add(step.target)  # type: ignore[arg-type]
                frontier.append(step.target)  # type: ignore[arg-type]
    assert reached == {None, *AttemptPhase, *AttemptResult}
    ends = {(step.source, step.target) for step in TRANSITIONS}
    for phase in AttemptPhase:
        assert (phase, AttemptResult.ABANDONED) in ends


def test_no_transition_returns_to_a_phase_before_the_choice_of_the_winner() -> None:
    late = (AttemptPhase.JOINING, AttemptPhase.AWAITING_MEMBERS)
    early = (AttemptPhase.FENCING, AttemptPhase.RECOVERING, AttemptPhase.AWAITING_APPROVAL)
    steps = {(step.source, step.target) for step in TRANSITIONS}
    assert not steps & set(itertools.product(late, early))


def test_unknown_transition_leaves_the_phase_unchanged() -> None:
    of = attempt(phase=AttemptPhase.AWAITING_MEMBERS)
    with pytest.raises(UnknownTransition):
        move(of, AttemptPhase.FENCING)
    assert of.phase is AttemptPhase.AWAITING_MEMBERS
    move(of, AttemptPhase.AWAITING_MEMBERS)
    assert of.phase is AttemptPhase.AWAITING_MEMBERS


def test_ending_an_attempt_is_checked_against_the_transition_table(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ccf_operator.domain.recovery.transitions._KNOWN", frozenset())
    of = attempt(phase=AttemptPhase.FENCING)
    ctx = context(status(attempt=of))
    with pytest.raises(UnknownTransition):
        attempt_lifecycle.supersede_attempt(ctx, "for no reason that the table knows")
    assert ctx.status.attempt is not None
