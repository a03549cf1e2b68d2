"""A drained node is replaced before it is evicted, and no drain waits indefinitely."""

from datetime import timedelta

import pytest

from histories.service.platform_events import BROKEN_IMAGE
from histories.service.replacements import drain
from model.governed import opened
from model.kubernetes_model import CRASHING_IMAGE
from model.steps.scenarios import heal_and_assert_healthy, names


@pytest.mark.parametrize("nodes", [1, 2, 3, 5])
def test_draining_each_host_in_turn_never_reduces_the_number_of_nodes(nodes: int) -> None:
    history = opened(nodes)
    before = set(names(history))
    for machine in [history.cluster.pods[name].machine for name in before]:
        assert machine is not None
        drain(history, machine, least=nodes)
        history.cluster.machines[machine].cordoned = False
    heal_and_assert_healthy(history)
    assert not before & set(names(history))
    assert history.status.recoveries == 0


def test_only_one_node_is_evicted_after_a_delay_when_all_hosts_are_cordoned() -> None:
    history = opened(3)
    for machine in history.cluster.machines.values():
        machine.cordoned = True
    first, second, _ = names(history)
    assert drain(history, history.cluster.pods[first].machine or "", least=2) > timedelta(minutes=3)
    for _ in range(100):
        assert not history.evict(second)
        history.pass_time(5)
        history.reconcile()

    history.heal()
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


@pytest.mark.parametrize("nodes", [1, 3])
def test_drained_node_is_replaced_before_eviction_after_a_failed_rollout(nodes: int) -> None:
    history = opened(nodes)
    history.correct_image(CRASHING_IMAGE)
    while history.status.reason != "RolloutStopped":
        assert history.status.join_failures is None or history.status.join_failures.count <= 3
        history.pass_time(5)
        history.reconcile()
    drain(history, history.cluster.pods[names(history)[0]].machine or "", least=nodes)
    assert history.status.recoveries == 0


def test_drain_finishes_when_the_new_image_cannot_be_pulled() -> None:
    history = opened(3)
    history.correct_image(BROKEN_IMAGE)
    assert drain(history, history.cluster.pods[names(history)[0]].machine or "", least=2) < timedelta(minutes=5)
