"""The Service for members follows the service that they should act on (rule 31)."""

from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from ccf_operator.domain import effects as fx
from ccf_operator.domain.effects import ApplyGovernanceService
from ccf_operator.model import labels
from model.checks.member_endpoint import reachable_services, selected
from model.history import History
from model.steps.scenarios import (
    awaiting_members,
    declare_hosts_lost,
    heal_and_assert_healthy,
    is_awaiting_members,
    kill,
    names,
    opened,
    reconcile_until,
    reconnect_hosts,
    recover_without_two_running_nodes,
)
from model.world import World


def winner_key(history):
    return history.status.attempt.winner.public_key


def test_a_new_service_is_reachable_before_it_is_open() -> None:
    history = History()
    history.settle()
    assert history.status.service.opened_at is None
    assert selected(history) == set(names(history))


def test_a_recovered_service_is_reachable_from_the_request_until_it_is_open() -> None:
    history = opened()
    kill(history, *names(history)[:2])
    reconcile_until(history, lambda: history.status.attempt is not None)
    while not is_awaiting_members(history):
        assert selected(history) == set()
        history.reconcile()
    key = winner_key(history)
    assert history.status.attempt.winner.node in selected(history)
    for step in (history.accept, lambda: history.submit_shares(reading=3), *[history.write] * 6):
        step()
        history.reconcile()
        assert reachable_services(history) == {key}
    assert history.status.service.public_key == key
    assert selected(history) == set(names(history))


def test_the_joiners_stay_reachable_if_the_winner_terminates() -> None:
    history = awaiting_members()
    key = winner_key(history)
    kill(history, history.status.attempt.winner.node)
    for _ in range(5):
        history.reconcile()
        assert reachable_services(history) == {key}


def test_no_service_is_reachable_while_the_old_one_is_back() -> None:
    history = opened()
    recover_without_two_running_nodes(history)
    history.accept()
    reconnect_hosts(history, "m0", "m1")
    history.pass_time(2)
    reconcile_until(history, lambda: history.status.reason == Reason.TWO_SERVICES)
    assert selected(history) == set()
    history.decide(Action.APPROVE)
    for machine in ("m0", "m1"):
        history.cluster.machines[machine].cut = False
    reconcile_until(history, lambda: selected(history))
    assert reachable_services(history) == {winner_key(history)}


def test_the_old_service_is_reachable_again_if_the_attempt_is_abandoned() -> None:
    history = opened()
    before = set(names(history))
    history.refused = frozenset({fx.DeletePod, fx.ReleasePod, fx.CreateNode})
    declare_hosts_lost(history, "m0", "m1")
    reconcile_until(history, lambda: history.status.attempt is not None)
    assert selected(history) == set()
    reconnect_hosts(history, "m0", "m1")
    reconcile_until(history, lambda: selected(history))
    assert history.status.attempt is None
    assert selected(history) == before


def test_the_label_is_not_added_before_the_old_nodes_have_lost_it() -> None:
    history = opened()
    old = history.status.service.public_key
    history.refused = frozenset({fx.SetGovernanceLabel})
    recover_without_two_running_nodes(history)
    history.refused = frozenset()
    history.pass_time(30)
    assert reachable_services(history) == {old}
    changes = [one for one in history.reconcile().effects if isinstance(one, fx.SetGovernanceLabel)]
    assert {one.service for one in changes} == {None}
    history.reconcile()
    assert reachable_services(history) == {winner_key(history)}


def test_a_refused_service_or_label_does_not_block_a_recovery() -> None:
    history = opened()
    history.refused = frozenset(
        {fx.ApplyGovernanceService, fx.SetGovernanceLabel, fx.ApplyPrimaryService, fx.SetPrimaryLabel}
    )
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    assert history.status.required_action.kind == "AcceptService"
    history.accept()
    history.submit_shares()
    reconcile_until(history, lambda: history.status.ready_nodes == "3/3")


def test_an_upgraded_operator_labels_the_existing_nodes() -> None:
    history = opened()
    before = set(names(history))
    for pod in history.processes():
        del pod.labels[labels.GOVERNANCE]
    heal_and_assert_healthy(history)
    assert selected(history) == set(names(history)) == before


def test_a_refused_governance_service_blocks_no_recovery():
    """This is a namespace whose quota allows only two Services."""
    world = World().running()
    world.history.refused = frozenset({ApplyGovernanceService})
    world.settle()
    assert len(world.status.obstacles) == 1
    assert {one.type: one.status for one in world.status.conditions}["Ready"] == "True"
    world.kill(*world.living())
    for step in (world.history.accept, world.history.submit_shares):
        world.settle()
        step()
    world.settle()
    assert (world.phase(), world.status.service.recovery_count, len(world.serving())) == ("Running", 1, 3)
