"""Tests which removals `status.failedNodesRemoved` counts."""

import pytest

from model.cloud import production_network
from model.steps import scenarios
from model.steps.running_service import backups


@pytest.mark.parametrize(
    ("disruption", "cordoned", "count"),
    [(None, False, 1), ("PreemptionByScheduler", False, 1), ("EvictionByEvictionAPI", False, None), (None, True, None)],
)
def test_terminated_node_counts_unless_it_was_evicted_or_drained(disruption, cordoned, count):
    history = scenarios.opened()
    pod = history.cluster.pods[backups(history)[0].pod]
    history.cluster.machines[pod.machine].cordoned = cordoned
    history.delete_by_hand(pod.name)
    history.settle()
    history.status.node(pod.name).ended.disruption = disruption  # The model has no DisruptionTarget condition.
    history.trust_and_remove()
    history.settle()
    assert history.status.node(pod.name) is None
    assert history.status.failed_nodes_removed == count


def test_unhealthy_node_counts_once():
    history = production_network()
    backups(history)[0].slow = True
    for _ in range(5):
        history.write()
        history.pass_time(300)
        history.settle()
    assert history.status.failed_nodes_removed == 1
