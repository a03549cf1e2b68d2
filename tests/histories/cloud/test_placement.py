"""The nodes stay spread across zones and hosts, and spreading never leaves a network without a node."""

from datetime import timedelta

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from ccf_operator.api.spec import Rollout
from ccf_operator.api.status import Phase
from ccf_operator.domain import effects as fx
from ccf_operator.domain.placement.host_wait import SCHEDULER_WAIT
from histories.search import SEARCH
from histories.service.events import HARMLESS, apply_events, events
from model.kubernetes_model import IMAGES
from model.steps.scenarios import assert_healthy_without_loss, kill, names, reconcile_until
from model.zones import opened_in_zones

MODES = ["Required", "Preferred"]


def finish(history):
    """Reconcile until the network is complete, and return each spread that the trusted nodes had on the way."""
    seen = []
    for _ in range(300):
        history.reconcile()
        history.pass_time(5)
        seen.append(history.spread())
        if history.is_healthy() and len(history.cluster.pods) == history.spec.nodes:
            return seen
    raise AssertionError(history.status.message)


def roll(history):
    history.correct_image(IMAGES[history.spec.image == IMAGES[0]])
    return finish(history)


def scale(history, nodes):
    history.spec = history.spec.model_copy(update={"nodes": nodes})
    return finish(history)


def in_zone(history, zone):
    return [pod for pod in history.processes() if history.cluster.zone(pod.machine) == zone]


def free_machines(history, zones):
    used = history.trusted_machines()
    return {name for name in history.cluster.machines if history.cluster.zone(name) in zones and name not in used}


@pytest.mark.parametrize("spread", [*MODES, "Racks"])
def test_no_step_of_a_rollout_puts_two_nodes_in_one_zone(spread):
    history = opened_in_zones(spread=spread)
    for _ in range(2):
        assert max(seen[0] for seen in roll(history) if sum(seen) == 3) == 1
    assert len(history.cluster.claims) == 6


def test_the_primary_is_still_replaced_last():
    history = opened_in_zones()
    primary, backups = history.leader().pod, set(names(history)) - {history.leader().pod}
    history.correct_image(IMAGES[1])
    reconcile_until(history, lambda: not backups & set(names(history)))
    assert history.leader().pod == primary


@pytest.mark.parametrize(
    ("spread", "nodes", "zones", "expected"),
    [
        ("Required", 3, "aabc", [1, 1, 1]),
        ("Preferred", 3, "abcc", [1, 1, 1]),
        ("Required", 3, "aabb", [2, 1]),
        ("Required", 5, "aabbcc", [2, 2, 1]),
    ],
)
def test_a_rollout_with_one_spare_host_ends_spread(spread, nodes, zones, expected):
    history = opened_in_zones(nodes, zones, spread)
    manual = Rollout(rebalance="Manual")  # Otherwise, rebalancing would repair a bad result.
    history.spec = history.spec.model_copy(update={"rollout": manual})
    assert roll(history)[-1] == expected
    assert history.status.join_failures is None


@pytest.mark.parametrize("spread", MODES)
def test_a_rollout_that_begins_in_one_zone_ends_spread(spread):
    history = opened_in_zones(3, "aaaabbcc", spread, without="bc")
    assert history.spread() == [3]
    history.correct_image(IMAGES[1])
    history.heal()
    assert finish(history)[-1] == [1, 1, 1]


@pytest.mark.parametrize("spread", MODES)
def test_a_rollout_ends_spread_although_the_spare_host_of_a_zone_is_full(spread):
    history = opened_in_zones(spread=spread)
    history.cluster.full = free_machines(history, "b")
    assert roll(history)[-1] == [1, 1, 1]
    assert history.status.join_failures is None


def test_a_rollout_on_as_many_hosts_as_nodes_leaves_one_node_on_each():
    history = opened_in_zones(3, "aaa", "Preferred", hosts="Preferred")
    roll(history)
    assert len(set(history.trusted_machines())) == 3


@pytest.mark.parametrize(("spread", "zone"), [("Required", "a"), ("Preferred", "c")])
def test_a_drained_or_failed_node_is_replaced_in_its_zone(spread, zone):
    history = opened_in_zones(3, "aaabbbccc", spread)
    scale(history, 4)
    scale(history, 3)  # This leaves a reusable volume in one zone.
    [pod] = in_zone(history, zone)
    history.cluster.machines[pod.machine].cordoned = True
    assert finish(history)[-1] == [1, 1, 1]
    kill(history, in_zone(history, zone)[0].name)
    history.pass_time(5)
    history.settle()
    assert finish(history)[-1] == [1, 1, 1]


@pytest.mark.parametrize("spread", MODES)
@pytest.mark.parametrize("trouble", ["cordoned", "full"])
def test_a_node_is_replaced_elsewhere_if_its_zone_cannot_take_a_pod(spread, trouble):
    history = opened_in_zones(spread=spread)
    [pod], began = in_zone(history, "c"), history.now
    for name in free_machines(history, "c"):
        history.cluster.machines[name].cordoned = trouble == "cordoned"
        history.cluster.full.add(name)
    history.cluster.machines[pod.machine].cordoned = True
    assert finish(history)[-1] == [2, 1]
    assert (history.now - began > timedelta(minutes=2)) is ((spread, trouble) == ("Required", "full"))


def test_a_volume_in_a_crowded_zone_is_used_if_no_new_volume_can_be_created():
    history = opened_in_zones(spread="Preferred")
    scale(history, 4)
    scale(history, 3)
    [spare] = [claim for claim in history.cluster.claims.values() if claim.machine not in history.trusted_machines()]
    zone = next(one for one in "bc" if one != history.cluster.zone(spare.machine))
    history.refused = frozenset({fx.CreateClaim})
    history.cluster.machines[in_zone(history, zone)[0].machine].cordoned = True
    finish(history)
    assert spare.machine in history.trusted_machines()


def test_scaling_up_and_down_keeps_the_nodes_spread():
    history = opened_in_zones(3, "aaabbbccc", "Preferred")
    assert scale(history, 5)[-1] == [2, 2, 1]
    history.roll_out(replace=[pod.name for pod in min((in_zone(history, zone) for zone in "abc"), key=len)])
    assert finish(history)[-1] == [2, 2, 1]  # The newest node is now alone in its zone.
    assert scale(history, 3)[-1] == [1, 1, 1]


@pytest.mark.parametrize("spread", MODES)
def test_the_joiners_of_a_recovery_are_spread(spread):
    history = opened_in_zones(spread=spread)
    roll(history)  # Each zone now has two volumes.
    kill(history)
    history.run_to_completion()
    assert (history.status.recoveries, history.spread()) == (1, [1, 1, 1])


@pytest.mark.parametrize("is_provisioned", [True, False])
def test_a_recovery_prefers_a_new_volume_to_a_crowded_zone_but_does_not_wait_for_it(is_provisioned):
    history = opened_in_zones()
    scale(history, 4)
    scale(history, 3)
    [spare] = [claim for claim in history.cluster.claims.values() if claim.machine not in history.trusted_machines()]
    [lost] = in_zone(history, next(one for one in "cb" if one != history.cluster.zone(spare.machine)))
    kill(history)
    history.pass_time(1)
    candidates = history.cluster.pods.values()
    reconcile_until(history, lambda: any(pod.record.attempt and pod.machine == lost.machine for pod in candidates))
    history.cluster.machines[lost.machine].cordoned = True
    history.refused = frozenset() if is_provisioned else frozenset({fx.CreateClaim})
    reconcile_until(history, lambda: history.status.attempt.winner)
    chosen_at = history.now
    reconcile_until(history, lambda: history.status.phase is Phase.AWAITING_MEMBERS)
    assert history.now - chosen_at < SCHEDULER_WAIT
    history.settle()
    history.pass_time(SCHEDULER_WAIT.total_seconds())
    history.settle()
    zones = {history.cluster.zone(pod.machine) for pod in history.processes()}
    assert (len(history.processes()), len(zones)) == (3, 3 if is_provisioned else 2)


def test_a_recovery_does_not_wait_for_a_zone_that_is_down():
    history = opened_in_zones()
    kill(history)
    history.pass_time(1)
    for name, machine in history.cluster.machines.items():
        machine.cordoned = history.cluster.zone(name) == "c"
    for _ in range(100):
        history.pass_time(10)
        if history.reconcile().status.phase is Phase.AWAITING_MEMBERS:
            break
    assert len(history.recovering_leader().nodes()) == 3


_FEWER = settings(SEARCH, max_examples=max(1, SEARCH.max_examples // 5))
_NODES = st.sampled_from([3, 5])
_EVERY_ZONE_HAS_ROOM = ("pass", "passes", "write", "kill", "delete", "accept", "shares", "time", "new image", "replace")


@_FEWER
@given(sequence=events(*_EVERY_ZONE_HAS_ROOM, most=30), spread=st.sampled_from(MODES), nodes=_NODES)
def test_no_settled_network_has_a_majority_in_one_zone(sequence, spread, nodes):
    history = opened_in_zones(nodes, "abcabcabc", spread)
    apply_events(history, sequence)
    history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)
    history.check_no_zone_has_a_majority()


@_FEWER
@given(sequence=events(*HARMLESS), spread=st.sampled_from(MODES), nodes=_NODES, without=st.sampled_from(["c", ""]))
def test_after_any_fault_the_network_recovers_and_rebalances(sequence, spread, nodes, without):
    """A network that opens without zone c has a majority in one zone, which it must correct after that zone appears."""
    history = opened_in_zones(nodes, "abcabcabc", spread, without=without)
    apply_events(history, sequence)
    history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)
    history.check_no_zone_has_a_majority()
