"""A few histories in which nodes hang. `hang_search` runs more."""

import math

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from histories.hangs.hang_search import Script, play, replay, script_of
from histories.search import SEARCH
from histories.service.events import event_sequence
from model.hang_history import Setup
from model.releases import OLD_VERSION


@settings(SEARCH, max_examples=math.ceil(SEARCH.max_examples / 5), phases=[Phase.generate])
@given(seed=st.integers(0, 2**32))
def test_network_with_random_hangs_heals_or_names_a_step_that_works(seed):
    assert replay(script_of(seed))


def test_hung_node_gets_no_clients_back_when_it_is_the_last_that_counts_as_serving():
    assert replay(script_of(31309))


@pytest.mark.parametrize(
    ("steps", "counted"),
    [
        (("hang",), "unresponsive node removed without a request"),
        (("hang", ("watch closely", 0, 2)), "traffic removed before the poll timed out"),
        (
            ("stall joiners", "exit", ("run", 0, 5)),
            "reconcile while a stalled joiner is replaced without a request",
        ),
        (("hang disk", "exit"), "timed fencing, then a winner without a further fault"),
        (
            ("isolate host", "until removal", "exit", "exit", "until attempt", "end hangs"),
            "removed node is back during a recovery",
        ),
    ],
)
def test_histories_reach_the_states_that_their_invariants_check(steps, counted):
    history, error = play(Script(Setup(version=OLD_VERSION), event_sequence(*steps)))
    assert error is None
    assert history.counts[counted]


def test_history_keeps_a_replacement_during_a_vote():
    steps = "cut off", "until proposal", "end hangs", "run briefly", ("miss answer", 0, 3), "run briefly"
    history, error = play(Script(Setup(operator_member=False), event_sequence(*steps)))
    assert error is None
    assert history.counts["reconcile during a vote on a replacement"]


def test_history_counts_no_failure_while_a_joiner_waits_for_a_host():
    """The first joiner gives up its zone, and the second misses its start deadline."""
    steps = "hang", "until joiner", "run briefly", "outlast deadline", "outlast deadline"
    history, error = play(Script(Setup(operator_member=False, spare_hosts=0), event_sequence(*steps)))
    assert error is None
    assert history.counts["joiner recreated while it waits for a host"]


def test_administrator_removes_a_hung_process_that_looks_like_a_hung_disk():
    history, error = play(Script(Setup(spare_hosts=0, version=OLD_VERSION), event_sequence("hang")))
    assert error is None
    assert history.counts["administrator rules out a hung disk"]


def test_histories_reach_a_timed_fencing_while_every_running_node_responds():
    events = event_sequence(("hang disk", 1, 0), ("exit", 0, 0))
    history, error = play(Script(Setup(durability="Periodic", version="7.0.24"), events))
    assert error is None
    assert history.counts["timed fencing while a node with a hung disk responds"]


_REGRESSIONS = {
    "responding_winner_on_hung_disk": Script(
        Setup(cloud=True, agents=False, version="7.0.24"),
        event_sequence(("exit", 21, 4), ("exit", 13, 5), ("until attempt", 5, 6), ("hang disk", 22, 5)),
        patience=2,
    ),
    "cut_off_without_spare_host": Script(Setup(spare_hosts=0), event_sequence("cut off", ("run", 0, 7))),
    "silent_hung_disk_without_spare_host": Script(
        Setup(spare_hosts=0, version=OLD_VERSION), event_sequence("hang disk", ("run", 0, 7))
    ),
    "loser_on_hung_disk": Script(Setup(spare_hosts=0), event_sequence("hang disk", "hang disk"), patience=2),
    "recovered_node_on_dead_host": Script(
        Setup(), event_sequence(("hang disk", 5, 3), ("reboot", 30, 1), ("run", 0, 1), ("dead host", 17, 0)), patience=2
    ),
    "recovered_nodes_on_hung_disks": Script(
        Setup(),
        event_sequence(
            ("exit", 29, 5), ("exit", 19, 0), ("until attempt", 0, 5), ("hang disk", 5, 3), ("hang disk", 9, 7)
        ),
    ),
    "joiner_on_dead_host": Script(
        Setup(operator_member=False, spare_hosts=0),
        event_sequence(("dead host", 10, 0), ("run", 0, 5), ("end hangs", 0, 4), ("run", 0, 2), ("power", 10, 0)),
        patience=2,
    ),
    "rejecting_and_unheard_backups": Script(Setup(), event_sequence(("reject entries", 1, 0), ("drop outgoing", 1, 0))),
    "hung_candidate_beside_tainted_hosts": Script(
        Setup(),
        event_sequence(("declare majority lost", 14, 7), ("until attempt", 6, 0), ("pass", 4, 3), ("hang", 14, 5)),
    ),
    "joiner_of_failed_attempt": Script(
        Setup(cloud=True, durability="Periodic", agents=False),
        event_sequence(
            *(("power", 5, 2), ("end hangs", 6, 1), ("exit", 6, 0), ("exit", 9, 7)),
            *(("until attempt", 0, 7), ("passes", 0, 2), ("isolate host", 15, 2)),
        ),
        patience=2,
    ),
}


@pytest.mark.parametrize("name", _REGRESSIONS)
def test_history_that_once_failed_heals_or_names_a_step_that_works(name):
    assert replay(_REGRESSIONS[name])


@pytest.mark.parametrize(
    ("rekey", "counted"),
    [(("rekey", 0, 0), "primary stopped after a rekey"), (("rekey", 3, 0), "administrator stops the primary")],
)
def test_histories_reach_both_ends_of_a_stalled_rekey(rekey, counted):
    history, error = play(Script(Setup(), event_sequence(rekey)))
    assert error is None
    assert (history.counts[counted], history.status.recoveries) == (1, 0)
