"""A service that was wrongly declared lost returns, at each point of its recovery.

Two of the three hosts are declared lost (see `events`), so they form a quorum when they return. If two services are
open, the status must report that with a next step. Only an administrator's decision stops the returned nodes. Committed
entries are lost only after a warning, and the network eventually becomes healthy.
"""

from collections.abc import Callable

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.decision import Action
from histories.search import SEARCH
from histories.service.events import ADMINISTRATOR_EVENTS, HARMLESS, Event, apply_events, event_sequence, events
from model.history import History
from model.steps.scenarios import has_winner, is_awaiting_members, kill, opened, reconcile_until

pytestmark = pytest.mark.filterwarnings("error::RuntimeWarning")

Point = Callable[[History], None]


def begun(history: History) -> None:
    """Reconcile until the status records an attempt, without applying any effect."""
    for _ in range(10):
        history.reconcile(stop_after=0)
        if history.status.attempt is not None:
            return


def fenced(history: History) -> None:
    reconcile_until(history, lambda: history.status.attempt is not None)


def recovering(history: History) -> None:
    reconcile_until(history, lambda: phase(history) is AttemptPhase.RECOVERING)


def shown(history: History) -> None:
    while phase(history) is not AttemptPhase.AWAITING_APPROVAL:
        history.reconcile()
        history.pass_time(60)


def approved(history: History) -> None:
    shown(history)
    history.decide(Action.APPROVE)
    reconcile_until(history, lambda: has_winner(history))


def awaited(history: History) -> None:
    approved(history)
    reconcile_until(history, lambda: is_awaiting_members(history))


def accepted(history: History) -> None:
    awaited(history)
    history.accept()


def accepted_and_seen(history: History) -> None:
    accepted(history)
    history.reconcile()


def opened_unseen(history: History) -> None:
    accepted(history)
    history.submit_shares()
    history.pass_time(1)


def opened_and_seen(history: History) -> None:
    opened_unseen(history)
    reconcile_until(history, lambda: history.status.recoveries == 1)


def lost_unseen(history: History) -> None:
    opened_unseen(history)
    attempt = history.status.attempt
    assert attempt is not None
    kill(history, *(pod.name for pod in history.processes() if pod.record.attempt == attempt.number))


def lost_and_seen(history: History) -> None:
    lost_unseen(history)
    reconcile_until(history, lambda: bool(history.status.prior_networks))


def lost_and_shown(history: History) -> None:
    lost_and_seen(history)
    reconcile_until(history, lambda: history.status.attempt is not None)
    history.settle()


POINTS = (
    begun,
    fenced,
    recovering,
    shown,
    approved,
    awaited,
    accepted,
    accepted_and_seen,
    opened_unseen,
    opened_and_seen,
    lost_unseen,
    lost_and_seen,
    lost_and_shown,
)


def phase(history: History) -> AttemptPhase | None:
    return history.status.attempt.phase if history.status.attempt is not None else None


@SEARCH
@example(point=lost_unseen, gone=0, back=[(0, 0), (1, 2)], apart=False, tail=[], of_two=Action.APPROVE)
@example(
    point=begun, gone=2, back=[(0, 2)], apart=False, tail=event_sequence("cut", "late", "pass"), of_two=Action.APPROVE
)
@example(point=begun, gone=2, back=[(1, 0), (0, 2)], apart=False, tail=event_sequence("time"), of_two=Action.APPROVE)
@example(point=fenced, gone=2, back=[(1, 0), (0, 2)], apart=True, tail=event_sequence("time"), of_two=Action.APPROVE)
@given(
    point=st.sampled_from(POINTS),
    gone=st.integers(0, 3),
    back=st.lists(st.tuples(st.sampled_from([0, 0, 1, 2]), st.integers(0, 3)), min_size=1, max_size=3),
    apart=st.booleans(),
    tail=events(*HARMLESS, *sorted(ADMINISTRATOR_EVENTS), least=0, most=20),
    of_two=st.sampled_from([Action.APPROVE, Action.ABORT]),
)
def test_returning_service_is_reported_and_nothing_is_lost_without_approval(
    point: Point, gone: int, back: list[tuple[int, int]], apart: bool, tail: list[Event], of_two: Action
) -> None:
    history = opened()
    history.of_two = of_two
    apply_events(history, [Event("believed gone", 3, gone)])
    point(history)
    history.check()
    if apart:
        apply_events(history, [Event("partition", 1, 2)])
    for who, how in back:
        apply_events(history, [Event("came back", who, how), Event("write", 1), Event("pass"), Event("write", 1)])
    apply_events(history, tail)
    history.run_to_completion(decides=True)
    assert history.is_healthy(), (history.status.phase, history.status.reason, history.status.message)
    history.check_nothing_is_lost()
    history.check_is_settled()
