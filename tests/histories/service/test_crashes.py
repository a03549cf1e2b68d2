"""The operator can crash between any two effects and restart from the status alone. Each crash point is tested."""

import copy
from collections.abc import Callable
from dataclasses import dataclass
from itertools import count

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from histories.search import SEARCH
from model.history import History
from model.steps.scenarios import (
    assert_healthy_without_loss,
    awaiting_members,
    has_winner,
    is_awaiting_members,
    kill,
    opened,
    reconcile_until,
)


def a_majority_is_killed(history: History) -> None:
    kill(history)


def the_winner_is_killed(history: History) -> None:
    attempt = history.status.attempt
    assert attempt is not None
    assert attempt.winner is not None
    history.kill(attempt.winner.node)


def a_winner_is_killed_as_it_is_chosen(history: History) -> None:
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    the_winner_is_killed(history)


def the_recovered_service_is_lost(history: History) -> None:
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.accept()
    history.submit_shares()
    history.pass_time(1)
    history.write()
    kill(history)


def one_node_is_killed(history: History) -> None:
    kill(history, history.processes()[0].name)


def network_is_deleted_and_reapplied(history: History) -> None:
    history.delete_and_apply()


def the_status_is_lost(history: History) -> None:
    history.lose_status()
    history.settle()
    kill(history)


def the_winner_is_killed_after_the_vote(history: History) -> None:
    history.accept()
    the_winner_is_killed(history)


def the_winner_is_killed_while_the_ledger_is_read(history: History) -> None:
    history.accept()
    history.submit_shares(reading=5)
    the_winner_is_killed(history)


def the_winner_is_killed_before_the_opening_commits(history: History) -> None:
    history.accept()
    history.submit_shares(commit=False)
    the_winner_is_killed(history)


@dataclass(frozen=True)
class Case:
    """A history, and the final counts that its status must have for any crash point."""

    start: Callable[[], History]
    course: Callable[[History], None]
    recoveries: int
    attempts: int | None
    """None if the count depends on the crash point."""

    def __str__(self) -> str:
        return f"{self.start.__name__}-{self.course.__name__}"

    def check_end(self, history: History) -> None:
        history.run_to_completion(decides=True)
        assert_healthy_without_loss(history)
        assert history.status.recoveries == self.recoveries
        assert self.attempts in (None, len(history.status.history))
        if (self.start, self.course) == (opened, a_majority_is_killed):
            assert [past.number for past in history.status.history] == [1], "the same attempt goes on"


CASES = [
    Case(opened, a_majority_is_killed, recoveries=1, attempts=1),
    Case(opened, a_winner_is_killed_as_it_is_chosen, recoveries=1, attempts=None),
    Case(opened, the_recovered_service_is_lost, recoveries=2, attempts=None),
    Case(opened, one_node_is_killed, recoveries=0, attempts=0),
    Case(opened, network_is_deleted_and_reapplied, recoveries=1, attempts=1),
    Case(opened, the_status_is_lost, recoveries=1, attempts=1),
    Case(awaiting_members, the_winner_is_killed, recoveries=1, attempts=1),
    Case(awaiting_members, the_winner_is_killed_after_the_vote, recoveries=1, attempts=1),
    Case(awaiting_members, the_winner_is_killed_while_the_ledger_is_read, recoveries=1, attempts=1),
    Case(awaiting_members, the_winner_is_killed_before_the_opening_commits, recoveries=1, attempts=1),
    # The second attempt finds that the first had not been opened.
    Case(awaiting_members, a_majority_is_killed, recoveries=1, attempts=3),
]


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES, ids=str)
def test_network_recovers_after_an_operator_crash_at_any_effect(case: Case) -> None:
    """The pending effects are lost or, in every second run, applied during the next operator's reconcile."""
    start = case.start()
    for number in count():
        history = copy.deepcopy(start)
        history.crashes_after, history.delays_pending_effects = number, number % 2 == 1
        case.course(history)
        case.check_end(history)
        if history.crashes_after is not None:
            break
    assert number > (10 if case.start is opened else 3), "so many effects have an end of the operator after them"


@settings(SEARCH, max_examples=SEARCH.max_examples // 5 + 1)
@given(st.sampled_from(CASES), st.lists(st.integers(0, 4), min_size=2, max_size=25), st.booleans())
def test_network_recovers_after_repeated_operator_crashes(
    case: Case, effects_done: list[int], delays_pending_effects: bool
) -> None:
    history = case.start()
    history.delays_pending_effects = delays_pending_effects
    case.course(history)
    for done in effects_done:
        history.reconcile(stop_after=done)
    case.check_end(history)
