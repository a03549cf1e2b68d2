"""The new nodes of a one-node network run one worker, and the checks for hung disks know that they then fall silent."""

import pytest

from ccf_operator.domain.nodes.durability import is_silenced_by_hung_disk, may_respond_with_hung_disk
from model.governed import GovernedHistory
from model.hang_history import Setup, network
from model.releases import DEFAULT_VERSION


def opened(nodes, **spec):
    history = GovernedHistory(nodes, ccfVersion=DEFAULT_VERSION, **spec)
    history.settle()
    history.open()
    history.settle()
    assert history.is_healthy()
    return history


def workers(history):
    return [pod.process.has_one_worker for pod in history.processes()]


def change(history, **fields):
    history.spec = history.spec.model_copy(update=fields)
    history.generation += 1
    history.run_to_completion()


@pytest.mark.parametrize(
    ("nodes", "spec", "expected"),
    [(1, {}, True), (1, {"workerThreads": 1}, False), (3, {}, False), (3, {"workerThreads": 0}, True)],
)
def test_only_a_sole_node_gets_one_worker_by_default(nodes, spec, expected):
    history = opened(nodes, **spec)
    assert workers(history) == [expected] * nodes
    for record in history.status.nodes:
        assert (is_silenced_by_hung_disk(record), may_respond_with_hung_disk(record)) == (expected, not expected)


def test_scaling_replaces_no_node_for_its_workers():
    history = opened(1)
    first = history.leader()
    change(history, nodes=3)
    assert (first.alive, workers(history)) == (True, [True, False, False])


def test_upgrade_of_the_operator_keeps_a_sole_node_with_two_workers():
    history = opened(1)
    node, history.status.nodes[0].has_one_worker = history.leader(), None
    history.run_to_completion()
    assert (history.leader(), history.status.nodes[0].has_one_worker) == (node, None)


def test_record_of_an_earlier_release_learns_its_one_worker_from_the_spec():
    history = opened(1, workerThreads=0)
    history.status.nodes[0].has_one_worker = None
    history.reconcile()
    assert history.status.nodes[0].has_one_worker


def test_node_with_two_workers_is_not_recorded_with_one_when_the_spec_changes():
    history = opened(1, workerThreads=1)
    history.spec = history.spec.model_copy(update={"worker_threads": 0})
    history.reconcile()
    assert history.status.nodes[0].has_one_worker is None


def test_rebuilt_status_knows_the_one_worker():
    history = opened(1)
    history.lose_status()
    history.settle()
    assert [record.has_one_worker for record in history.status.live_nodes()] == [True]


@pytest.mark.parametrize("durability", ["Synchronous", "Periodic"])
def test_sole_node_with_a_hung_disk_is_kept_and_its_storage_is_named(durability, wording):
    history = network(Setup(nodes=1, durability=durability))
    node = history.leader()
    volume = history.hang_disk(node.pod)
    history.run(600)
    assert (history.status.attempt, history.status.node(node.pod).stop) == (None, None)
    assert f"describe pvc {volume}" in history.status.next_step
    assert "Do not stop the node or start a recovery" in history.status.next_step
    assert f"{history.status.message}\n{history.status.next_step}" == wording
