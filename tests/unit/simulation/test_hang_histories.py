"""A few histories in which nodes hang. `hang_search` runs more."""

from __future__ import annotations

import math

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from unit.simulation.events import event_sequence
from unit.simulation.hang_history import Setup
from unit.simulation.hang_search import Script, play, replay, script_of
from unit.simulation.search import SEARCH


@settings(SEARCH, max_examples=math.ceil(SEARCH.max_examples / 5), phases=[Phase.generate])
@given(seed=st.integers(0, 2**32))
def test_network_with_random_hangs_heals_or_names_a_step_that_works(seed):
    assert replay(script_of(seed))


@pytest.mark.parametrize(
    ("steps", "counted"),
    [
        (("hang",), "unresponsive node removed without a request"),
        (("hang disk", "exit"), "timed fencing, then a winner without a further fault"),
        (
            ("isolate host", "until removal", "exit", "exit", "until attempt", "end hangs"),
            "removed node is back during a recovery",
        ),
    ],
)
def test_histories_reach_the_states_that_their_invariants_check(steps, counted):
    history, error = play(Script(Setup(), event_sequence(*steps)))
    assert error is None
    assert history.counts[counted]
