"""The operator may die between any two effects, and another start from the status alone: every such place is tried."""

from __future__ import annotations

import copy
from collections.abc import Callable
from itertools import count

import pytest

from unit.simulation.history import History
from unit.simulation.scenarios import asked, awaiting_members, check_whole, chosen, kill, opened, reconcile_until


def a_majority_is_killed(history: History) -> None:
    kill(history)


def the_winner_is_killed(history: History) -> None:
    kill(history)
    reconcile_until(history, lambda: chosen(history))
    _kill_winner(history)


def the_recovered_service_is_lost(history: History) -> None:
    kill(history)
    reconcile_until(history, lambda: asked(history))
    history.accept()
    history.submit_shares()
    history.pass_time(1)
    history.write()
    kill(history)


def one_is_replaced(history: History) -> None:
    kill(history, history.processes()[0].name)


def it_is_deleted_and_applied_again(history: History) -> None:
    history.delete_and_apply()


def the_status_is_lost(history: History) -> None:
    history.lose_status()
    history.settle()
    kill(history)


@pytest.mark.parametrize(
    "course",
    [
        a_majority_is_killed,
        the_winner_is_killed,
        the_recovered_service_is_lost,
        one_is_replaced,
        it_is_deleted_and_applied_again,
        the_status_is_lost,
    ],
    ids=lambda course: course.__name__,
)
def test_it_dies_after_every_effect(course: Callable[[History], None]) -> None:
    """What it had under way comes to nothing, or every other time to effect while its successor looks."""
    for number in count():
        history = opened()
        history.dies_after, history.leaves_late = number, number % 2 == 1
        course(history)
        history.see_to_the_end(decides=True)
        check_whole(history)
        if course is a_majority_is_killed:
            assert [past.number for past in history.status.history] == [1], "the same attempt goes on"
        if history.dies_after is not None:
            break
    assert number > 10, "so many effects have an end of the operator after them"


def _kill_winner(history: History) -> None:
    attempt = history.status.attempt
    assert attempt is not None
    assert attempt.winner is not None
    history.kill(attempt.winner.node)


def the_winner_is_killed_after_the_vote(history: History) -> None:
    history.accept()
    _kill_winner(history)


def the_winner_is_killed_while_the_ledger_is_read(history: History) -> None:
    history.accept()
    history.submit_shares(reading=5)
    _kill_winner(history)


def the_opening_is_lost_with_the_winner(history: History) -> None:
    history.accept()
    history.submit_shares(commit=False)
    _kill_winner(history)


@pytest.mark.parametrize(
    ("course", "attempts"),
    [
        (_kill_winner, 1),
        (the_winner_is_killed_after_the_vote, 1),
        (the_winner_is_killed_while_the_ledger_is_read, 1),
        (the_opening_is_lost_with_the_winner, 2),
        (a_majority_is_killed, 3),  # the second finds that the first had not been opened
    ],
    ids=lambda it: getattr(it, "__name__", it),
)
def test_it_dies_after_every_effect_once_members_are_asked(course: Callable[[History], None], attempts: int) -> None:
    recovered = awaiting_members()
    for number in count():
        history = copy.deepcopy(recovered)
        history.dies_after, history.leaves_late = number, number % 2 == 1
        course(history)
        history.see_to_the_end(decides=True)
        check_whole(history)
        assert (history.status.recoveries, len(history.status.history)) == (1, attempts)
        if history.dies_after is not None:
            break
    assert number > 3, "so many effects have an end of the operator after them"
