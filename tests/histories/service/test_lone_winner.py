"""A recovered service does not open with one node only because the hosts or the disks of its joiners are late."""

import pytest

from ccf_operator.api.node_status import PodState
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.recovery.recovered_network import JOINER_WAIT_LIMIT
from histories.service.recovery_steps import BOTH, joined, set_nodes, wait, with_candidates
from model.history import History
from model.steps.scenarios import (
    has_winner,
    heal_and_assert_healthy,
    is_awaiting_members,
    names,
    reconcile_until,
)


def without_hosts(kind=History, nodes=3):
    history = with_candidates(kind, nodes)
    cordon(history, True)
    reconcile_until(history, lambda: has_winner(history))
    return history


def stuck_in(state, kind=History):
    history = with_candidates(kind)
    history.cluster.sticks = [state] * 100
    reconcile_until(history, lambda: has_winner(history))
    return history


def cordon(history, is_cordoned):
    for machine in history.cluster.machines.values():
        machine.cordoned = is_cordoned


@BOTH
@pytest.mark.parametrize("nodes", [2, 3])
def test_members_are_asked_only_after_a_late_host_has_brought_a_second_node(kind, nodes):
    history = without_hosts(kind, nodes)
    wait(history, 1300)  # Each joiner is replaced several times.
    assert (history.status.reason, is_awaiting_members(history)) == (Reason.JOINING, False)
    cordon(history, False)
    wait(history, 600)
    assert (is_awaiting_members(history), joined(history) > 1) == (True, True)
    heal_and_assert_healthy(history)


def test_members_are_not_asked_between_two_joiners_whose_disks_do_not_attach():
    history = stuck_in(PodState.ATTACHING)
    wait(history, 700)
    assert not is_awaiting_members(history)
    assert history.status.join_failures.count == 2
    assert "disk" in history.status.message


@pytest.mark.parametrize("loss", ["pods deleted", "hosts reclaimed"])
def test_members_are_not_asked_because_the_waiting_joiners_were_removed(loss):
    history = stuck_in(PodState.ATTACHING)
    wait(history, JOINER_WAIT_LIMIT.total_seconds() + 10)
    for pod in [pod for pod in history.cluster.pods.values() if pod.stuck is not None]:
        if loss == "pods deleted":
            history.delete_by_hand(pod.name)
        else:
            history.cluster.power_off(pod.machine)
            history.cluster.declare_host_lost(pod.machine, deleted=True, lingers=False)
    wait(history, 60)
    assert (history.status.join_failures is not None, is_awaiting_members(history)) == (True, False)


def test_status_says_what_is_missing_and_how_to_open_alone(wording):
    history = without_hosts()
    wait(history, JOINER_WAIT_LIMIT.total_seconds() + 10)
    history.settle()
    assert f"{history.status.message}\n{history.status.next_step}" == wording


@BOTH
def test_one_node_in_the_spec_opens_the_service_alone_and_a_revert_keeps_the_offer(kind):
    history = without_hosts(kind)
    wait(history, 100)
    set_nodes(history, 1)
    history.reconcile()
    assert is_awaiting_members(history)
    set_nodes(history, 3)  # A GitOps tool reverts the change.
    for _ in range(10):
        history.reconcile()
        history.pass_time(20)
        assert is_awaiting_members(history)


def test_joiner_that_gets_its_host_just_before_the_deadline_may_still_catch_up():
    history = stuck_in(PodState.ATTACHING)
    wait(history, history.spec.recovery.candidate_deadline.total_seconds() - 30)
    history.cluster.sticks, history.ccf.next_joiners_get = [], [0, 0]
    history.free_stuck()
    wait(history, 120)
    assert (len(names(history)), joined(history), is_awaiting_members(history)) == (3, 1, False)


def test_joiner_with_another_problem_keeps_its_time_limit():
    history = stuck_in(PodState.PULLING)
    wait(history, JOINER_WAIT_LIMIT.total_seconds() + 30)
    assert (is_awaiting_members(history), joined(history)) == (True, 1)


@BOTH
@pytest.mark.parametrize("seconds", [90, 700], ids=["slow pull", "each joiner is replaced during its pull"])
def test_members_are_asked_only_after_a_new_host_has_pulled_the_image(kind, seconds):
    history = without_hosts(kind)
    wait(history, 200)
    history.cluster.sticks = [PodState.STAGED] * 100  # The kubelet pulls the CCF image, and reports no error.
    for pod in (pod for pod in history.cluster.pods.values() if pod.machine is None):
        pod.stuck = PodState.STAGED
    cordon(history, False)
    wait(history, seconds)
    assert not is_awaiting_members(history)
    history.cluster.sticks = []
    for pod in history.cluster.pods.values():
        pod.stuck = None
    wait(history, 200)
    assert (is_awaiting_members(history), joined(history) > 1) == (True, True)


def test_status_says_that_the_joiners_pull_an_image(wording):
    history = stuck_in(PodState.STAGED)
    wait(history, JOINER_WAIT_LIMIT.total_seconds() + 10)
    history.settle()
    assert "image" in history.status.message
    assert f"{history.status.message}\n{history.status.next_step}" == wording


def test_majority_waits_only_a_minute_for_a_pull():
    history = with_candidates()
    history.cluster.sticks = [PodState.STAGED]
    wait(history, JOINER_WAIT_LIMIT.total_seconds() + 50)
    assert (is_awaiting_members(history), joined(history)) == (True, 2)
