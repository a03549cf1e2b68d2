"""An own joiner that is silent, dead or late costs no service, no ballot and no decision."""

from dataclasses import replace

import pytest

from ccf_operator.api.attempt_status import AttemptResult
from ccf_operator.api.node_status import Command
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.governance.endpoint import service_for_members
from ccf_operator.domain.nodes.unidentified_joiners import LOG_AWAITED
from ccf_operator.domain.nodes.unresponsive import REPORTED_AFTER
from ccf_operator.domain.observation import ContainerView
from histories.service.unattended_recovery import ALL_VERIFIED, OUT_OF_SERVICE, destroy, with_settings
from model.governed import GovernedHistory
from model.history import History
from model.steps.late_joiners import start_third_node, without_third_node
from model.steps.scenarios import is_awaiting_members, kill, reconcile_until
from model.zones import ZonedHistory

BAD_HOST = "m2"


def opened(nodes=3, **spec):
    return _open(GovernedHistory(nodes, storage={"durability": "Synchronous"}, **spec))


def _open(history):
    history.settle()
    history.open()
    history.settle()
    history.write()
    history.settle()
    return history


def no_fault(history):
    pass


def operator_cannot_reach_one_host(history):
    """As with a wrong security group or a broken route. The host's pods reach the other nodes."""
    for pod in history.processes():
        pod.process.mute = pod.machine == BAD_HOST


def joiners_die_on_one_host(history):
    """As when the host lacks the memory for the snapshot, which CCF loads right after the join."""
    for pod in history.processes():
        if pod.machine == BAD_HOST and pod.record.command is Command.JOIN and pod.process.joined:
            history.kill(pod.name)


def crash_with_bad_host_behind(history):
    next(pod for pod in history.processes() if pod.machine == BAD_HOST).process.slow = True
    history.write()
    kill(history)


def run_unattended(history, fault=no_fault, *, until=lambda history: history.status.recoveries):
    """Only the members' agents act, for at most an hour."""
    began = history.now
    while (waited := (history.now - began).total_seconds()) < 3600:
        fault(history)
        history.reconcile()
        fault(history)
        if until(history):
            return
        if history.status.attempt is not None and service_for_members(history.status):
            history.accept()
            history.submit_shares()
        if waited > 30:
            history.pass_time(20)
    raise AssertionError(f"{history.status.reason}: {history.status.message}")


def results(history):
    return [past.result for past in reversed(history.status.history)]


def last_joiner(history):
    """Return the second joiner as soon as the service trusts it, before the operator has contacted it."""

    def joiners():
        pods = (pod for pod in history.processes() if pod.record.command is Command.JOIN and pod.process.joined)
        return [pod for pod in pods if pod.record.attempt is not None or history.status.service.opened_at is None]

    reconcile_until(history, lambda: len(joiners()) == 2, passes=300)
    pod = joiners()[-1]
    assert history.status.node(pod.name).node_id is None
    return pod


@pytest.mark.parametrize(("nodes", "fault"), [(3, operator_cannot_reach_one_host), (5, joiners_die_on_one_host)])
def test_one_bad_host_costs_no_attempt(nodes, fault):
    history = opened(nodes)
    crash_with_bad_host_behind(history)
    run_unattended(history, fault)
    assert results(history) == [AttemptResult.SUCCEEDED]


def test_trusted_joiner_that_the_operator_cannot_reach_does_not_delay_the_vote():
    history = _open(History())  # Without an operator member, the vote usually waits for every joiner.
    crash_with_bad_host_behind(history)
    began = history.now
    run_unattended(history, operator_cannot_reach_one_host, until=is_awaiting_members)
    assert history.now - began < history.spec.recovery.candidate_deadline / 4


def test_status_names_the_host_that_the_operator_cannot_reach():
    history = opened()
    crash_with_bad_host_behind(history)
    run_unattended(history, operator_cannot_reach_one_host, until=is_awaiting_members)
    history.pass_time(REPORTED_AFTER.total_seconds())
    history.settle()
    assert f"Kubernetes node {BAD_HOST}" in history.status.message


def test_joiner_that_was_identified_after_its_death_is_an_ordinary_node():
    history = opened()
    kill(history)
    joiner = last_joiner(history)
    history.kill(joiner.name)
    run_unattended(history)
    record = history.status.node(joiner.name)
    assert (record.node_id, record.attempt, record.stop) == (joiner.process.node_id, None, None)
    assert results(history) == [AttemptResult.SUCCEEDED]


def test_standing_approval_still_applies_after_a_joiner_is_killed():
    history = with_settings(opened(), standingApproval=ALL_VERIFIED | OUT_OF_SERVICE)
    destroy(history, "m0", "m1")
    history.kill(last_joiner(history).name)
    run_unattended(history)
    assert results(history) == [AttemptResult.SUCCEEDED]


def test_new_service_survives_the_death_of_a_joiner():
    history = GovernedHistory(storage={"durability": "Synchronous"})
    history.kill(last_joiner(history).name)
    history.run_to_completion(6)
    assert history.is_healthy(), history.status.message


def test_operator_that_restarts_after_the_death_still_reads_the_log():
    history = opened()
    history.watch()
    kill(history)
    joiner = last_joiner(history)
    history.kill(joiner.name)
    reconcile_until(history, lambda: history.status.node(joiner.name).ended)
    history.pass_time(120)
    run_unattended(history)
    assert results(history) == [AttemptResult.SUCCEEDED]


@pytest.mark.parametrize("cause", ["quiet log level", "unreadable log"])
def test_service_is_discarded_if_the_log_does_not_identify_the_joiner(cause):
    history = opened(logLevel="Fail" if cause == "quiet log level" else "Info")
    history.joiner_logs.are_readable = cause != "unreadable log"
    kill(history)
    joiner = last_joiner(history)
    history.kill(joiner.name)
    reconcile_until(history, lambda: history.status.node(joiner.name).ended)
    if cause == "unreadable log":
        assert history.status.opening_hold == Reason.CHECKING_NODES
        history.pass_time(LOG_AWAITED.total_seconds())
        history.reconcile()
    assert history.status.reason == Reason.FOREIGN_NODE
    assert f"Kubernetes node {joiner.machine}" in history.status.message


@pytest.mark.parametrize("fault", [operator_cannot_reach_one_host, joiners_die_on_one_host])
def test_next_attempt_avoids_the_host_of_a_joiner_that_was_never_identified(fault):
    history = _open(ZonedHistory(3, "abcabc"))
    history.joiner_logs.are_readable = False
    crash_with_bad_host_behind(history)
    run_unattended(history, fault)
    with_winner = [past.result for past in reversed(history.status.history) if past.service is not None]
    assert with_winner == [AttemptResult.SUPERSEDED, AttemptResult.SUCCEEDED]
    assert history.spread() == [1, 1, 1]


@pytest.mark.parametrize("zones", ["abc", "abcc"], ids=["no other host", "the other host is full"])
def test_suspect_host_is_used_if_no_other_takes_the_joiner(zones):
    history = ZonedHistory(3, zones, hostSpread="Required")
    history.cluster.full.add("m3")
    _open(history).joiner_logs.are_readable = False
    crash_with_bad_host_behind(history)
    run_unattended(history, joiners_die_on_one_host, until=lambda history: history.status.history)
    run_unattended(history, until=lambda history: history.is_healthy())
    assert BAD_HOST in history.trusted_machines()


def voting_without_third_node():
    history = without_third_node(opened(recovery={"startDeadline": "20m"}, logLevel="Fail"))
    [(service, proposal)] = history.consortium.open
    history.consortium.open = [(service, replace(proposal, ballots=frozenset({"alice"})))]
    return history


def test_ballots_survive_a_joiner_that_joins_before_its_kubelet_reports_it():
    history = voting_without_third_node()
    start_third_node(history).seen = ContainerView()
    history.reconcile()
    assert service_for_members(history.status) is None  # The node could be foreign.
    history.settle()
    assert [proposal.ballots for _, proposal in history.consortium.open] == [{"alice"}]
    assert is_awaiting_members(history)


def test_joiner_that_starts_late_has_the_whole_deadline_to_respond():
    """The start can be late because `stage` copies a large ledger."""
    history = voting_without_third_node()
    history.pass_time(history.spec.recovery.candidate_deadline.total_seconds() + 60)
    history.settle()
    process = start_third_node(history).process
    process.mute = True
    for _ in range(6):
        history.reconcile()
        history.pass_time(9)
    process.mute = False
    history.settle()
    assert (results(history), is_awaiting_members(history)) == ([], True)
    assert [proposal.ballots for _, proposal in history.consortium.open] == [{"alice"}]
