"""A network rebalances when a better placement becomes possible, and never in a loop."""

import pytest

from ccf_operator.api.placement_status import PlacementStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.steady_state import steady_network
from model.steps.scenarios import assert_writes_commit, heal_and_assert_healthy, kill, names, reconcile_until
from model.zones import opened_in_zones

MODES = ["Required", "Preferred"]


def set_rollout(history, **fields):
    history.spec = history.spec.model_copy(update={"rollout": history.spec.rollout.model_copy(update=fields)})


def reason(history):
    return next(one.reason for one in history.status.conditions if one.type == "FailureTolerant")


def crowded(nodes=3, zones="aaabbc", without="c", spread="Preferred", hosts="Required"):
    """Return a network that opened without some zones, which have just become available."""
    history = opened_in_zones(nodes, zones, spread, hosts, without)
    for machine in history.cluster.machines.values():
        machine.exists = True
    return history


def run(history, reconciles=16, seconds=5):
    """Reconcile while clients write, and return how many nodes were created. No node may be missing at any time."""
    before = history.status.counters.next_node
    for _ in range(reconciles):
        history.reconcile()
        history.pass_time(seconds)
        assert_writes_commit(history)
        assert 0 <= len(history.trusted_machines()) - history.spec.nodes <= 1
    return history.status.counters.next_node - before


def is_idle(history):
    history.settle()
    return steady_network(ReadOnlyContext(history.observe(), history.status)) is not None


@pytest.mark.parametrize("spread", MODES)
@pytest.mark.parametrize(
    ("nodes", "zones", "without", "moves", "expected"),
    [(3, "aaabbc", "c", 1, [1, 1, 1]), (3, "aaaabc", "bc", 2, [1, 1, 1]), (5, "aaabbbc", "c", 1, [2, 2, 1])],
)
def test_a_new_zone_is_used_with_the_fewest_moves(spread, nodes, zones, without, moves, expected):
    history = crowded(nodes, zones, without, spread)
    primary = history.leader().pod
    assert run(history) == moves
    assert (history.spread(), reason(history), history.leader().pod) == (expected, "Spread", primary)
    assert is_idle(history)


def test_nodes_that_share_a_host_move_to_new_hosts():
    history = opened_in_zones(3, "abc", "Preferred", "Preferred", without="bc")
    assert reason(history) == "TooFewHosts"
    history.heal()
    assert run(history) == 2
    assert len(set(history.trusted_machines())) == 3


def test_a_second_zone_is_no_reason_to_move():
    history = crowded(3, "aaabb", without="b")
    assert (run(history, 5), reason(history)) == (0, "TooFewZones")


def test_an_existing_network_moves_only_on_request_and_not_while_paused():
    history = crowded(3, "aaaabc", without="bc")
    history.status.placement = PlacementStatus()
    assert (run(history, 5), reason(history)) == (0, "RebalancePossible")
    set_rollout(history, rebalance_requested_at="now", paused=True)
    assert run(history, 5) == 0
    set_rollout(history, paused=False)
    assert (run(history), reason(history), history.status.placement.request_pending) == (2, "Spread", False)


@pytest.mark.parametrize("spread", MODES)
def test_a_full_zone_costs_one_attempt_and_no_node(spread):
    """With Required, the new pod stays pending. With Preferred, it is scheduled in a zone that is no better."""
    history = crowded(spread=spread)
    history.cluster.full = {name for name in history.cluster.machines if history.cluster.zone(name) == "c"}
    before = set(names(history))
    assert run(history, 20, seconds=20) + run(history, 10, seconds=3600) == 1
    assert (set(names(history)), reason(history), history.status.reason) == (before, "RebalanceFailed", "Running")
    assert is_idle(history)

    history.cluster.full = set()
    set_rollout(history, rebalance_requested_at="now")
    assert (run(history), reason(history), history.status.placement.failure) == (1, "Spread", None)


@pytest.mark.parametrize("victim", range(3))
def test_a_node_that_fails_during_a_move_is_replaced(victim):
    history = crowded()
    name = names(history)[victim]
    reconcile_until(history, lambda: history.status.placement.move is not None)
    history.kill(name)
    run_until_spread(history)
    assert history.status.recoveries == 0


def test_a_move_does_not_disturb_a_recovery():
    history = crowded()
    reconcile_until(history, lambda: history.status.placement.move is not None)
    kill(history)
    heal_and_assert_healthy(history)
    run_until_spread(history)
    assert history.status.recoveries == 1


def run_until_spread(history):
    reconcile_until(history, lambda: reason(history) == "Spread" and history.is_healthy())
    assert (history.spread(), history.status.placement.move) == ([1, 1, 1], None)
