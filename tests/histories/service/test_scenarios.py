from collections.abc import Callable

import pytest

from model.history import History
from model.steps.scenarios import ALL, Scenario, the_winners_disk_fills


@pytest.mark.parametrize("scenario", ALL, ids=lambda scenario: scenario.__name__)
def test_scenario_reaches_its_expected_state(scenario: Scenario, wording) -> None:
    if (reported := scenario()) is not None:
        assert reported == wording


def _submit_shares(history: History) -> None:
    """Submit the shares, and leave the nodes reading the private ledger."""
    history.submit_shares(reading=2)


@pytest.mark.parametrize("after", [(), (History.accept,), (History.accept, _submit_shares)], ids=len)
@pytest.mark.parametrize("received", [(0, 0), (3, 0), (0, 10**6), (8, 8), (9, 10), (10**6, 10**6)])
def test_recovery_needs_no_administrator_when_the_winner_disk_fills(
    received: tuple[int, ...], after: tuple[Callable[[History], None], ...]
) -> None:
    the_winners_disk_fills(*received, after=after)
