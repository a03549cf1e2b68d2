"""A recovered service is not offered while other pods can reach its join port, and a running network warns of that."""

import pytest

from ccf_operator.api.decision import DecisionState
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions.timed_fencing import recovery_obstacle
from ccf_operator.domain.governance.endpoint import service_for_members
from ccf_operator.domain.nodes.unresponsive import REPORTED_AFTER
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.protection.policy_check import POLICY_GRACE
from ccf_operator.domain.steady_state import IDLE_CHECK_INTERVAL, LastReconcile
from model.steps.held_openings import after_grace, assert_held, change, created
from model.steps.late_joiners import start_third_node, without_third_node
from model.steps.scenarios import (
    has_winner,
    heal_and_assert_healthy,
    is_awaiting_members,
    kill,
    names,
    reconcile_until,
)
from model.steps.volumes import run_for


def running(*, enforces=True, **spec):
    """Return an open network whose cluster has enforced policies until now."""
    history = created(**spec)
    history.open()
    history.settle()
    history.write()
    history.enforces_policies = enforces
    return after_grace(history)


def join_protected(history):
    [found] = [one for one in history.status.conditions if one.type == "JoinProtected"]
    return found


def crash(history):
    """Kill every node, and return the number of reconciles until the members are asked."""
    before = history.asked
    for name in names(history):
        history.kill(name)
    reconcile_until(history, lambda: is_awaiting_members(history))
    return history.asked - before


def held_recovery(history):
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    history.settle()
    assert_held(after_grace(history), Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED)
    return history


def test_running_network_reports_an_open_port_until_the_policy_is_enforced(wording):
    history = running(enforces=False)
    assert (history.status.phase, history.status.opening_hold) == (Phase.RUNNING, None)
    assert (join_protected(history).status, join_protected(history).reason) == ("False", "PolicyNotEnforced")
    assert join_protected(history).message == wording
    history.enforces_policies = True
    history.settle()
    assert join_protected(history).status == "True"


@pytest.mark.parametrize("enforces", [True, False])
def test_idle_network_is_probed_again_early_only_while_its_port_is_open(enforces):
    history = running(enforces=enforces)
    history.run_to_completion()
    observation = history.observe()
    last = LastReconcile(observation, history.reconcile().effects)
    assert last.stays_steady(observation.now + IDLE_CHECK_INTERVAL) is enforces


def test_new_node_whose_policy_takes_effect_late_is_not_reported():
    history = running(nodes=1)
    [first] = names(history)
    history.status.node(first).joined_at, history.enforces_policies = history.now, False
    history.reconcile()
    assert join_protected(history).status == "True"


def test_recovery_waits_until_the_policy_is_enforced(wording):
    history = running()
    history.enforces_policies = False
    held_recovery(history)
    assert f"{history.status.message}\n{history.status.next_step}" == wording
    history.enforces_policies = True
    history.settle()
    assert is_awaiting_members(history)


def test_recovery_waits_until_the_risk_is_accepted():
    history = held_recovery(running(enforces=False))
    change(history, "network_policy", allow_unenforced=True)
    assert is_awaiting_members(history)
    heal_and_assert_healthy(history)
    assert join_protected(history).reason == "NotRequired"


def test_last_result_of_the_running_network_holds_a_recovery_until_a_later_probe_fails():
    history = running(enforces=False)
    history.enforces_policies, history.probes_finish = True, False
    held_recovery(history)
    history.probes_finish = True
    history.settle()
    assert is_awaiting_members(history)


def test_earlier_result_of_a_survivor_does_not_replace_that_of_a_lost_node():
    history = running()
    *lost, _ = names(history)
    history.status.open_join_ports = lost
    for name in lost:
        history.kill(name)
    reconcile_until(history, lambda: has_winner(history))
    assert history.status.open_join_ports == lost


@pytest.mark.parametrize("nodes", [1, 3])
def test_pending_probe_costs_a_recovery_no_time(nodes):
    unchecked, pending = running(nodes=nodes, enforces=None), running(nodes=nodes)
    pending.probes_finish = False
    assert crash(pending) == crash(unchecked)


def test_only_node_without_an_earlier_result_is_probed_before_the_offer():
    """A restore or a failover has no earlier result."""
    history = running(nodes=1, enforces=None)
    history.kill(*names(history))
    history.enforces_policies = False
    reconcile_until(history, lambda: has_winner(history))
    history.settle()
    assert_held(after_grace(history), Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED)


def test_operator_that_restarts_after_the_choice_still_probes_the_only_node(monkeypatch):
    history = running(nodes=1, enforces=None)
    history.kill(*names(history))
    monkeypatch.setattr(history, "_join_ports", lambda _: {})  # A new prober has no result yet.
    reconcile_until(history, lambda: has_winner(history))
    history.pass_time(POLICY_GRACE.total_seconds())
    history.watch()
    history.reconcile()
    assert_held(history, Phase.RECOVERING, Reason.CHECKING_NODES)


def test_only_node_is_held_if_its_namespace_has_entered_an_ambient_mesh_since_the_last_probe():
    history = running(nodes=1)
    history.kill(*names(history))
    history.is_in_ambient_mesh = True
    reconcile_until(history, lambda: has_winner(history))
    history.settle()
    assert_held(after_grace(history), Phase.BLOCKED, Reason.POLICY_NOT_ENFORCED)


def test_winner_that_cannot_be_probed_delays_the_offer_only_briefly(monkeypatch):
    history = running(nodes=1, enforces=None)
    history.kill(*names(history))
    monkeypatch.setattr(history, "_join_ports", lambda _: {})
    reconcile_until(history, lambda: has_winner(history))
    history.pass_time(POLICY_GRACE.total_seconds())
    history.reconcile()
    assert is_awaiting_members(history)


def test_open_port_of_a_node_that_stopped_responding_does_not_hold_the_recovery_forever():
    history = held_recovery(running(enforces=False))
    history.process(names(history)[-1]).mute, history.enforces_policies = True, True
    history.settle()
    assert not is_awaiting_members(history)
    history.pass_time(REPORTED_AFTER.total_seconds())
    history.settle()
    assert is_awaiting_members(history)


def test_offer_is_not_withdrawn_if_the_port_opens_later():
    history = running()
    crash(history)
    history.enforces_policies = False
    assert service_for_members(after_grace(history).status) == history.status.attempt.winner.public_key


def test_vote_that_a_late_joiner_has_interrupted_continues_although_the_port_is_open_now():
    history = without_third_node(running())
    history.enforces_policies = False
    start_third_node(history).seen = ContainerView()
    history.reconcile()
    assert not is_awaiting_members(history)
    assert is_awaiting_members(after_grace(history))


@pytest.mark.parametrize("exemption", ["development or drill", "no policies", "allowUnenforced"])
def test_exempt_network_is_neither_held_nor_reported(exemption):
    history = running(enforces=False)
    history.is_disposable = exemption == "development or drill"
    history.enforces_policies = None if exemption == "no policies" else False
    change(history, "network_policy", allow_unenforced=exemption == "allowUnenforced")
    assert (join_protected(history).status, history.status.open_join_ports) == ("Unknown", None)
    crash(history)


@pytest.mark.parametrize("enforces", [True, False])
def test_running_service_is_not_stopped_for_a_recovery_that_would_be_held(enforces):
    history = running(enforces=enforces)
    assert (recovery_obstacle(ReadOnlyContext(history.observe(), history.status)) is None) is enforces
    history.start_recovery()
    history.reconcile()
    assert (history.status.decisions[-1].state is DecisionState.REFUSED) is not enforces


@pytest.mark.parametrize("is_corrected", [True, False])
def test_advice_in_a_stuck_quorum_does_not_wait_for_a_test_of_the_port(is_corrected):
    history = running(enforces=False)
    assert "tests the port again automatically" in join_protected(history).message
    hung, crashed, _ = history.processes()
    hung.process.frozen = True
    history.kill(crashed.name)
    run_for(history, 90, 10)
    history.enforces_policies = is_corrected
    run_for(history, 30, 10)
    assert "no write succeeds" in history.status.next_step
    assert join_protected(history).status == "False"
    assert "Resolve that before" not in history.status.next_step
    for advice in (history.status.next_step, join_protected(history).message):
        assert "cannot test the port without a quorum" in advice

    history.start_recovery()
    run_for(history, 200, 5, lambda: is_awaiting_members(history) or history.status.phase is Phase.BLOCKED)
    assert is_awaiting_members(history) is is_corrected
    assert (history.status.reason == Reason.POLICY_NOT_ENFORCED) is not is_corrected
