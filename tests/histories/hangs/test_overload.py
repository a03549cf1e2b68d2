"""An overloaded node answers application and governance requests with 503. That is no reason to fence a service."""

import pytest

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.required_action import Actor
from ccf_operator.api.status import Phase
from histories.hangs.bursts import burst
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


def obstacles(status):
    return [one.reason for one in status.obstacles]


def labels(history):
    return {name: dict(history.cluster.pods[name].labels) for name in names(history)}


@pytest.mark.parametrize("has_slow_backup", [False, True])
@pytest.mark.parametrize("operator_member", [True, False])
def test_network_keeps_its_nodes_endpoints_and_readiness_through_a_burst(operator_member, has_slow_backup):
    history = network(Setup(version="7.0.34", operator_member=operator_member))
    before, committed, start = labels(history), len(history.committed), len(history.statuses)

    def refuses(step):
        assert labels(history) == before
        return step % 4 != 3

    burst(history, 5 * WAIT, has_slow_backup=has_slow_backup, refuses=refuses)
    assert len(history.committed) > committed + 50
    for status in history.statuses[start:]:
        assert (status.phase, status.condition("Ready").status, status.rollout) == (Phase.RUNNING, "True", None)
    history.run(15 * WAIT)
    assert_never_fenced(history)
    assert labels(history) == before


@pytest.mark.parametrize("operator_member", [True, False])
def test_status_names_the_disks_from_the_second_minute_of_a_burst_until_its_end(operator_member):
    history = network(Setup(version="7.0.34", operator_member=operator_member))
    burst(history, WAIT - 10)
    assert obstacles(history.status) == []
    burst(history, WAIT / 2)
    start = len(history.statuses) - 1
    burst(history, 2 * WAIT)
    assert all(obstacles(status) == [ObstacleReason.OVERLOADED] for status in history.statuses[start:])
    assert "The disks are the limit" in history.status.condition("Ready").message
    assert "faster disks" in history.status.next_step
    history.run(WAIT / 2)
    assert (history.status.obstacles, history.status.unexpected_answers, history.status.next_step) == ([], [], "")


def test_busy_service_that_refused_one_request_is_not_reported_as_overloaded():
    history = network(Setup(version="7.0.34"))
    burst(history, 3 * WAIT, refuses=lambda step: step == 1)
    assert not any(status.obstacles for status in history.statuses[-30:])


def test_service_that_refuses_requests_without_a_commit_is_not_reported_as_overloaded():
    history = network(Setup(version="7.0.34"))
    burst(history, 2 * WAIT)
    apply_hang_events(history, event_sequence(("too many uncommitted", 0, 1)))
    history.run(2 * WAIT)
    assert obstacles(history.status) == [ObstacleReason.UNEXPECTED_ANSWER]


def test_members_are_not_asked_to_do_the_work_of_the_operator_member_in_a_burst():
    history = network(Setup(version="7.0.34"))
    dead = backups(history)[0]
    burst(history, 2 * WAIT, refuses=lambda _: True)
    history.kill(dead.pod)
    burst(history, 2 * WAIT, refuses=lambda _: True)
    assert dead.node_id in history.trusted()
    assert not any(it.required_action and it.required_action.actor is Actor.MEMBERS for it in history.statuses[-20:])


def test_operator_member_replaces_a_dead_node_in_a_burst():
    history = network(Setup(version="7.0.34"))
    dead = backups(history)[0]
    history.kill(dead.pod)
    burst(history, 5 * WAIT, refuses=lambda step: step % 2 == 0)
    assert dead.node_id not in history.trusted()
    heal_and_assert_healthy(history)
    assert_never_fenced(history)


def test_hung_node_is_replaced_although_it_and_the_others_answer_with_503():
    """Rule 38: the answer is no sign of life."""
    history = network(Setup(version="7.0.34"))
    hung = backups(history)[0]
    history.hang_disk(hung.pod)
    hung.has_write_backlog = True
    burst(history, 2 * WAIT, refuses=lambda _: True)
    assert history.status.node(hung.pod).absence is not None
    hung.has_write_backlog = True
    history.run(10 * WAIT)
    assert hung.node_id not in history.trusted()
    assert_never_fenced(history)


@pytest.mark.parametrize("overloaded", [False, True])
def test_stuck_quorum_is_fenced_whether_or_not_its_survivors_answer_with_503(overloaded):
    """Rule 40: the answer is no sign of a quorum."""
    history = network(Setup(version="7.0.34", durability="Periodic"))
    hung, crashed = backups(history)
    history.hang_disk(hung.pod)
    history.pass_time(1)
    history.write()
    history.kill(crashed.pod)
    if overloaded:
        apply_hang_events(history, event_sequence(("too many uncommitted", 0, 1), ("write backlog", 0, 1)))
    history.run(5 * WAIT)
    assert any(status.quorum.stuck for status in history.statuses)
    assert any(status.attempt for status in history.statuses)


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
