"""An overloaded node answers application and governance requests with 503. That is no reason to fence a service."""

from __future__ import annotations

import pytest

from ccf_operator.api.status import Phase
from histories.hangs.hang_events import apply_hang_events
from histories.service.events import event_sequence
from model.hang_history import WAIT, Setup, network
from model.steps.running_service import backups, primary
from model.steps.scenarios import assert_writes_commit, heal_and_assert_healthy, names


def assert_never_fenced(history):
    assert not any(status.attempt or status.quorum.stuck for status in history.statuses)


@pytest.mark.parametrize("durability", ["Synchronous", "Periodic"])
@pytest.mark.parametrize("operator_member", [True, False])
def test_service_with_too_many_uncommitted_transactions_keeps_its_nodes_and_clients(operator_member, durability):
    history = network(Setup(version="7.0.34", operator_member=operator_member, durability=durability))
    before, committed = names(history), len(history.committed)
    apply_hang_events(history, event_sequence(("too many uncommitted", 0, 1), "write"))
    assert len(history.committed) == committed
    history.run(5 * WAIT)
    assert_never_fenced(history)
    assert history.status.phase is Phase.RUNNING
    assert [record.name for record in history.status.nodes if record.serving] == before
    heal_and_assert_healthy(history)
    assert names(history) == before


@pytest.mark.parametrize("nodes", ["the primary", "the backups", "all"])
def test_service_whose_disks_have_a_backlog_is_not_fenced(nodes):
    history = network(Setup(version="7.0.34"))
    leader, others = [primary(history)], backups(history)
    for node in {"the primary": leader, "the backups": others, "all": leader + others}[nodes]:
        node.has_write_backlog = True
    history.run(5 * WAIT)
    assert_never_fenced(history)
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


def test_survivors_that_drain_their_backlog_after_the_primary_crashes_are_not_fenced():
    history = network(Setup(version="7.0.34"))
    history.kill(primary(history).pod)
    apply_hang_events(history, event_sequence(("write backlog", 0, 1)))
    history.run(5 * WAIT)
    assert_never_fenced(history)
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


def test_dead_node_is_replaced_when_the_primary_admits_proposals_again():
    history = network(Setup(version="7.0.34"))
    dead = backups(history)[0]
    apply_hang_events(history, event_sequence(("too many uncommitted", 0, 1)))
    history.kill(dead.pod)
    history.run(3 * WAIT)
    assert dead.node_id in history.trusted()
    apply_hang_events(history, event_sequence("end overload"))
    history.run(WAIT)
    assert dead.node_id not in history.trusted()
    assert_writes_commit(history)
    assert_never_fenced(history)
