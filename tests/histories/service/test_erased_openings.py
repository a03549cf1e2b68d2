"""The operator remembers a service that may have been opened, even without its CCFNetwork or status (rules 8 and 14).

A power failure can erase the opening from every ledger, so only the PVC annotations can keep that doubt.
"""

import copy
from collections.abc import Callable
from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import LossVerdict
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.volume_annotation import read_annotation
from ccf_operator.domain import effects as fx
from ccf_operator.model.labels import VOLUME_ANNOTATION
from histories.service.power_networks import network
from model.history import History
from model.steps.held_openings import change
from model.steps.late_joiners import start_third_node, without_third_node
from model.steps.scenarios import has_winner, is_awaiting_members, kill, names, reconcile_until


def awaiting_members(durability: str = "Periodic") -> History:
    """The old ledgers are known to be complete, so that only a later service can make an adoption need an approval."""
    history = network(durability)
    history.delete_and_apply()
    adopt(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.settle()
    return history


def open_unobserved(history: History) -> str:
    """Let the members open the service and a client commit, between two polls. Return the key of the service."""
    history.accept()
    history.submit_shares()
    history.write()
    return history.status.attempt.winner.public_key


def cut_power(history: History, hosts: list[str] | None = None) -> None:
    for host in hosts or [pod.machine for pod in history.processes()]:
        history.cluster.power_off(host, unsynced=10)
        history.cluster.power_on(host)


def adopt(history: History) -> None:
    """Stop any pods that the status does not know, adopt the volumes, and wait for the choice."""
    history.settle()
    for name in names(history):
        history.delete_by_hand(name)
    history.settle()
    assert history.status.orphaned_volumes is not None, history.status.message
    history.make_requested_decision()
    reconcile_until(history, lambda: has_winner(history) or history.status.reason == Reason.APPROVAL_REQUIRED)


def assert_approval_names(history: History, service: str) -> None:
    assert history.status.reason == Reason.APPROVAL_REQUIRED
    assert any(service[:8] in sentence for sentence in history.status.attempt.possible_loss)


def assert_reopens(history: History, verdict: LossVerdict) -> None:
    history.run_to_completion(decides=verdict is not LossVerdict.RULED_OUT)
    assert history.is_healthy(), history.status.message
    assert history.status.history[0].data_loss.verdict is verdict
    assert annotated_successors(history) == set()


def annotated_successors(history: History) -> set[str]:
    annotations = (read_annotation(it.annotations.get(VOLUME_ANNOTATION)) for it in history.cluster.claims.values())
    return {one.service_key for known in filter(None, annotations) for one in known.possible_successors or ()}


def delete_twice(history: History) -> None:
    history.delete_and_apply()
    adopt(history)
    history.delete_and_apply()


FORGETTING: dict[str, Callable[[History], None]] = {
    "deleted": History.delete_and_apply,
    "deleted again after the adoption": delete_twice,
    "status lost": History.lose_status,
}


@pytest.mark.parametrize("reconciles", [0, 1, 2, 3, 20])
@pytest.mark.parametrize("forget", FORGETTING)
def test_adoption_after_an_erased_opening_needs_an_approval(forget: str, reconciles: int) -> None:
    history = awaiting_members()
    service = open_unobserved(history)
    cut_power(history)
    for _ in range(reconciles):
        history.reconcile()

    FORGETTING[forget](history)
    adopt(history)

    assert_approval_names(history, service)
    assert_reopens(history, LossVerdict.POSSIBLE)


@pytest.mark.parametrize("forget", FORGETTING)
def test_adoption_keeps_the_approval_that_the_status_required(forget: str) -> None:
    history = network("Periodic")
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    service = open_unobserved(history)
    cut_power(history)
    reconcile_until(history, lambda: history.status.reason == Reason.MAY_HAVE_OPENED)

    FORGETTING[forget](history)
    adopt(history)

    assert len(history.status.attempt.possible_loss) == 1
    assert_approval_names(history, service)


def test_adoption_needs_an_approval_if_the_power_fails_after_the_deletion() -> None:
    history = awaiting_members("None")
    service, hosts = open_unobserved(history), [pod.machine for pod in history.processes()]
    kill(history)
    history.delete_and_apply()
    cut_power(history, hosts)
    adopt(history)
    assert_approval_names(history, service)


def test_adoption_needs_another_approval_after_the_service_was_discarded() -> None:
    history = awaiting_members()
    service = open_unobserved(history)
    cut_power(history)
    reconcile_until(history, lambda: history.status.reason == Reason.MAY_HAVE_OPENED)
    history.make_requested_decision()
    reconcile_until(history, lambda: has_winner(history))
    history.delete_and_apply()
    adopt(history)
    assert_approval_names(history, service)


@pytest.mark.parametrize("is_deleted", [False, True])
@pytest.mark.parametrize("is_adopted", [False, True])
def test_status_from_before_the_choice_is_outdated(is_adopted: bool, is_deleted: bool) -> None:
    history = network("Periodic")
    if is_adopted:
        history.delete_and_apply()
        history.settle()
        history.make_requested_decision()
    else:
        kill(history)
    reconcile_until(history, lambda: len(history.processes()) == 3)
    earlier: NetworkStatus = copy.deepcopy(history.status)
    reconcile_until(history, lambda: is_awaiting_members(history))
    service = open_unobserved(history)
    cut_power(history)
    reconcile_until(history, lambda: history.status.reason == Reason.MAY_HAVE_OPENED)

    history.restore_status(earlier)
    if is_deleted:
        history.delete_and_apply()
    else:
        history.reconcile()
        assert any(service[:8] in evidence.what for evidence in history.status.outdated.evidence)
    adopt(history)

    assert_approval_names(history, service)


@pytest.mark.parametrize("durability", ["Synchronous", "Periodic", "None"])
def test_adoption_needs_no_approval_if_complete_ledgers_show_no_opening(durability: str) -> None:
    history = awaiting_members(durability)
    history.delete_and_apply()
    adopt(history)
    assert_reopens(history, LossVerdict.RULED_OUT)


def test_adoption_needs_no_approval_after_a_power_cut_with_synchronous_ledgers() -> None:
    history = awaiting_members("Synchronous")
    cut_power(history)
    history.delete_and_apply()
    adopt(history)
    assert_reopens(history, LossVerdict.RULED_OUT)


def test_adoption_needs_no_approval_if_only_a_minority_lost_power() -> None:
    history = awaiting_members()
    cut_power(history, [history.processes()[0].machine])
    history.delete_and_apply()
    adopt(history)
    assert_reopens(history, LossVerdict.RULED_OUT)


def test_service_that_provably_never_opened_is_forgotten() -> None:
    history = awaiting_members()
    service = history.status.attempt.winner.public_key
    assert annotated_successors(history) == {service}
    kill(history)
    reconcile_until(history, lambda: has_winner(history) and history.status.attempt.winner.public_key != service)
    assert annotated_successors(history) == {history.status.attempt.winner.public_key}


def test_recovery_does_not_wait_for_the_annotations() -> None:
    history = network("Periodic")
    history.refused = frozenset({fx.AnnotateClaim})
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    open_unobserved(history)
    reconcile_until(history, lambda: history.status.recoveries == 1)


def test_joiner_that_joined_unobserved_may_have_opened_the_service_without_the_winner():
    """The winner's complete ledger overlaps every quorum of the two nodes that the operator saw, but not of three."""
    history = network("Periodic")
    change(history, "recovery", start_deadline=timedelta(minutes=20))
    winner = without_third_node(history).status.attempt.winner
    start_third_node(history)
    history.pass_time(1)
    history.kill(winner.node)
    history.pass_time(5)
    open_unobserved(history)
    cut_power(history)
    for _ in range(3):
        history.reconcile()
    history.delete_and_apply()
    adopt(history)
    assert_approval_names(history, winner.public_key)
