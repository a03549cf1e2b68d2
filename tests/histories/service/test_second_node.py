"""Only a spec of one node lets a service open alone, whatever delays its joiners (rule 48)."""

import pytest

from ccf_operator.api.node_status import PodState
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase
from ccf_operator.domain.effects import CreateNode
from ccf_operator.domain.recovery.recovered_network import JOINER_WAIT_LIMIT
from histories.service.recovery_steps import BOTH, joined, set_nodes, wait, with_candidates
from model.checks.member_endpoint import selected
from model.checks.offered_steps import follow_step, offered_steps
from model.governed import GovernedHistory
from model.history import History
from model.steps.scenarios import (
    has_winner,
    heal_and_assert_healthy,
    is_awaiting_members,
    kill,
    reconcile_until,
)

UNATTENDED = {"fenceStuckQuorumAfter": "2m", "standingApproval": {"allVolumesVerified": True}}
SILENT_PULL, PULL_ERROR = PodState.STAGED, PodState.PULLING
OPEN_ALONE = """'{"spec":{"nodes":1}}'"""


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


def finish_pulls(history):
    history.cluster.sticks = []
    for pod in history.cluster.pods.values():
        pod.stuck = None


def stuck(*states):
    def fault(history):
        history.cluster.sticks = list(states) * 20

    return fault


def refuse_pods(history):
    """As with a full ResourceQuota, or a webhook that is down."""
    history.refused = frozenset({CreateNode})


def lose_join_requests(history):
    """As with a proxy that a webhook injects, or a DNS outage."""
    history.ccf.next_joiners_arrive = [False] * 20


DELAYS = {
    "no host": lambda history: cordon(history, True),
    "both pull slowly": stuck(SILENT_PULL),
    "one pulls slowly, one has a pull error": stuck(SILENT_PULL, PULL_ERROR),
    "the registry refuses both": stuck(PULL_ERROR),
    "admission refuses both": refuse_pods,
    "one disk is late, one has a pull error": stuck(PodState.ATTACHING, PULL_ERROR),
    "neither arrives": lose_join_requests,
    "both copy a large ledger in stage": stuck(PodState.STAGING),
}


@pytest.mark.parametrize("delay", DELAYS)
def test_recovery_names_the_delay_and_opens_alone_only_after_the_advised_step(delay, wording):
    history = with_candidates(GovernedHistory, recovery=UNATTENDED)
    DELAYS[delay](history)
    reconcile_until(history, lambda: has_winner(history))
    wait(history, 90)
    assert f"{history.status.message}\n{history.status.next_step}" == wording
    wait(history, 600)
    assert (is_awaiting_members(history), OPEN_ALONE in history.status.next_step) == (False, True)

    follow_step(history, offered_steps(history.status.next_step)[-1])
    assert is_awaiting_members(history)
    set_nodes(history, 3)
    history.settle()
    history.accept()
    history.submit_shares()
    history.settle()
    assert history.status.recoveries == 1


def test_members_are_not_asked_because_both_joiners_crashed_after_a_slow_pull():
    history = with_candidates(GovernedHistory)
    history.cluster.sticks = [SILENT_PULL] * 2
    wait(history, 90)
    pulling = [pod.name for pod in history.cluster.pods.values() if pod.stuck]
    history.ccf.next_joiners_arrive = [False] * 2
    finish_pulls(history)
    history.pass_time(1)
    history.reconcile()
    kill(history, *pulling)
    wait(history, 120)
    assert (is_awaiting_members(history), joined(history) > 1) == (True, True)


def test_crash_of_one_process_after_a_delayed_recovery_loses_no_commit():
    history = with_candidates(GovernedHistory, recovery=UNATTENDED)
    history.cluster.sticks = [SILENT_PULL, PULL_ERROR]
    wait(history, 90)
    if not is_awaiting_members(history):
        finish_pulls(history)
        wait(history, 120)
    history.settle()
    history.accept()
    history.submit_shares()
    history.settle()
    for _ in range(3):
        history.write()
    committed = set(history.committed.values())  # The model forgets the entries whose loss is approved.

    history.kill(history.leader().pod)
    finish_pulls(history)
    history.run_to_completion()

    assert (history.is_healthy(), history.decisions) == (True, [])
    assert committed <= set(history.leader().log)


def test_trusted_joiners_that_never_catch_up_need_a_new_attempt_instead_of_one_node():
    history = with_candidates()
    history.ccf.next_joiners_get = [0, 0]
    wait(history, 700)
    assert (is_awaiting_members(history), OPEN_ALONE in history.status.next_step) == (False, False)
    history.delete_pods_as_advised()
    wait(history, 60)
    history.make_requested_decision()  # The empty volumes cannot prove that this service never opened.
    wait(history, 200)
    assert (is_awaiting_members(history), joined(history)) == (True, 3)


def test_service_that_the_members_accepted_too_early_can_open_alone(wording):
    history = without_hosts()
    history.accept()
    cordon(history, False)
    wait(history, 100)
    assert f"{history.status.message}\n{history.status.next_step}" == wording
    assert (OPEN_ALONE in history.status.next_step, "Other options" in history.status.next_step) == (True, False)
    set_nodes(history, 1)
    history.settle()
    assert history.status.reason == Reason.RECOVERY_SHARES


def test_command_to_open_alone_removes_no_node_after_the_joiners_have_arrived():
    history = without_hosts(GovernedHistory)
    wait(history, 100)
    [step] = offered_steps(history.status.next_step)
    cordon(history, False)
    heal_and_assert_healthy(history)

    follow_step(history, step)
    wait(history, 60)

    assert len(history.trusted()) == 3


def new_service_with_one_node(fault):
    history = History()
    reconcile_until(history, lambda: len(history.processes()) == 1)
    fault(history)
    wait(history, 100)
    return history


@pytest.mark.parametrize("delay", ["no host", "the registry refuses both", "neither arrives"])
def test_new_service_is_offered_only_with_a_second_node(delay):
    history = new_service_with_one_node(DELAYS[delay])
    assert (history.status.opening_hold is not None, selected(history)) == (True, set())
    assert OPEN_ALONE in history.status.next_step
    history.heal()
    wait(history, 100)
    assert (history.status.phase, history.status.opening_hold) == (Phase.AWAITING_OPEN, None)


def test_new_service_keeps_its_offer_after_the_number_of_nodes_is_restored():
    history = new_service_with_one_node(DELAYS["no host"])
    for nodes in (1, 3):
        set_nodes(history, nodes)
        wait(history, 30)
        assert (history.status.phase, len(selected(history))) == (Phase.AWAITING_OPEN, 1)


def opened_alone_with_one_joiner(**spec):
    history = with_candidates(GovernedHistory, **spec)
    cordon(history, True)
    wait(history, 100)
    set_nodes(history, 1)
    history.settle()
    set_nodes(history, 3)
    history.settle()
    history.accept()
    history.submit_shares()
    history.settle()
    [winner] = history.processes()
    host = next(one for one in history.cluster.machines.values() if one.name != winner.machine)
    host.cordoned = False
    reconcile_until(history, lambda: len(history.processes()) == 2)
    host.cordoned = True  # A host of the model holds any number of pods.
    return history


def test_single_node_trusts_a_second_one_after_waiting_a_minute_for_a_third():
    history = opened_alone_with_one_joiner()
    wait(history, 40)
    assert len(history.trusted()) == 1
    wait(history, 50)
    assert len(history.trusted()) == 2
    heal_and_assert_healthy(history)


def test_second_node_that_must_copy_a_long_ledger_is_trusted_after_the_advised_step():
    history = opened_alone_with_one_joiner(snapshots={"txCount": 10})
    for _ in range(10):
        history.write()
    wait(history, 120)
    assert (len(history.trusted()), "set spec.nodes to 2" in history.status.next_step) == (1, True)
    set_nodes(history, 2)
    wait(history, 30)
    assert len(history.trusted()) == 2


def test_two_nodes_in_the_spec_keep_the_running_joiner_although_the_stuck_one_is_older():
    history = GovernedHistory(1, snapshots={"txCount": 10})
    history.settle()
    history.open()
    history.settle()
    for _ in range(12):
        history.write()
    history.cluster.sticks = [PodState.ATTACHING, None, *[PodState.ATTACHING] * 20]
    set_nodes(history, 3)
    wait(history, 150)
    assert (len(history.trusted()), "set spec.nodes to 2" in history.status.next_step) == (1, True)
    set_nodes(history, 2)
    wait(history, 30)
    assert len(history.trusted()) == 2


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
    finish_pulls(history)
    wait(history, 200)
    assert (is_awaiting_members(history), joined(history) > 1) == (True, True)


def test_majority_waits_only_a_minute_for_a_pull():
    history = with_candidates()
    history.cluster.sticks = [PodState.STAGED]
    wait(history, JOINER_WAIT_LIMIT.total_seconds() + 50)
    assert (is_awaiting_members(history), joined(history)) == (True, 2)
