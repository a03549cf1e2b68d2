"""A hung node loses its traffic before its poll times out, and a slow node does not (rule 43)."""

import pytest

from ccf_operator.model import labels
from model.checks.hang_invariants import SERVICE_LABELS
from model.hang_history import Setup, network
from model.steps.running_service import backups, living, primary

BUSY_SECONDS = 5.4


def selected(history):
    """Return the labels by which the Services select each pod."""
    return {pod.name: SERVICE_LABELS & pod.labels.keys() for pod in history.processes()}


def hang(history, node):
    node.frozen = True
    history.pass_time(0)


def with_hung_backup(seconds):
    history = network(Setup())
    node = backups(history)[0]
    hang(history, node)
    history.pass_time(seconds)
    return history, node


@pytest.mark.parametrize("of_primary", [False, True], ids=["backup", "primary"])
def test_hung_node_loses_only_its_traffic_until_it_responds(of_primary):
    history = network(Setup())
    node, pods = primary(history) if of_primary else backups(history)[0], selected(history).keys()
    hang(history, node)
    history.pass_time(2 if of_primary else 6)  # The model's election takes no time.
    history.reconcile()

    assert [name for name, found in selected(history).items() if not found] == [node.pod]
    record = history.status.node(node.pod)
    assert (record.serving, record.stop) == (True, None)

    node.frozen = False
    history.pass_time(0)
    history.reconcile()
    assert selected(history)[node.pod] == {labels.TRAFFIC, labels.GOVERNANCE}
    assert selected(history).keys() == pods


def test_reconcile_that_the_operator_schedules_removes_the_traffic():
    history, node = with_hung_backup(3)
    began = history.now
    plan = history.reconcile()
    assert selected(history)[node.pod]
    assert plan.wake_after == pytest.approx(3, abs=0.1)

    history.pass_time(plan.wake_after - (history.now - began).total_seconds())
    history.reconcile()
    assert not selected(history)[node.pod]


def test_backup_that_pauses_briefly_keeps_its_traffic():
    history, node = with_hung_backup(BUSY_SECONDS)
    history.reconcile()
    assert selected(history)[node.pod] == {labels.TRAFFIC, labels.GOVERNANCE}


@pytest.mark.parametrize("slow", ["primary", "backup", "all"])
def test_slow_responses_remove_no_traffic(slow):
    history = network(Setup())
    before = selected(history)
    for node in {"primary": [primary(history)], "backup": backups(history)[:1], "all": living(history)}[slow]:
        node.answers_after = BUSY_SECONDS
    for _ in range(8):
        history.reconcile()
        assert selected(history) == before


def test_node_that_only_the_primary_misses_keeps_its_traffic():
    """It loses its traffic later, when it counts as failed."""
    history = network(Setup())
    before = selected(history)
    backups(history)[0].drops_outgoing = True
    history.pass_time(8)
    history.reconcile()
    assert selected(history) == before


def test_hung_node_stays_without_traffic_when_the_operator_is_cut_off():
    history, node = with_hung_backup(6)
    history.reconcile()
    before = selected(history)
    history.cut_operator_off()
    history.reconcile()
    assert selected(history) == before
    assert not before[node.pod]
