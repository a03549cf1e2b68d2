"""The evidence that a node runs outlasts an older status, and a confirmation ends only the evidence that it saw."""

import re

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.views.recovery_plan import plan
from ccf_operator.domain.recovery import tokens
from model.history import History
from model.signs_of_life import abort_naming, flap, seen_alive, stop, stop_and_name_as_advised
from model.steps.returned_majority import declared_lost, seen_running
from model.steps.running_service import run_for
from model.steps.scenarios import is_awaiting_members

FORK_WARNING = "a recovery can fork the service"


def with_backup(passes: int = 12) -> tuple[History, NetworkStatus]:
    """Return a history with evidence, and its status this many reconciles after the taint, which has none."""
    history = declared_lost()
    for _ in range(passes):
        history.reconcile()
    backup = history.status.model_copy(deep=True)
    for _ in range(12 - passes):
        history.reconcile()
    flap(history, 0, 0)
    assert len(seen_alive(history)) == 2
    return history, backup


def decide_as_requested(history: History) -> None:
    for _ in range(5):
        run_for(history, 300, pause=28)
        history.make_requested_decision()


def adoption_prompt(history: History) -> str:
    run_for(history, 120)
    assert history.status.orphaned_volumes is not None
    return " ".join(plan(Network("bank", "default", history.cluster.network_uid, {}, history.status, {})).why)


@pytest.mark.parametrize("passes", [0, 12], ids=["before the attempt", "same attempt"])
def test_restored_status_offers_no_second_service_until_the_nodes_are_named(passes):
    history, backup = with_backup(passes)
    names = seen_alive(history)
    history.restore_status(backup)
    decide_as_requested(history)
    assert not is_awaiting_members(history)
    assert seen_alive(history) == names
    history.reconcile()
    assert stop_and_name_as_advised(history), history.status.next_step
    for pod in re.findall(r" delete pod (.*)", history.status.next_step):
        for name in pod.split():
            history.delete_by_hand(name)
    decide_as_requested(history)
    assert is_awaiting_members(history), history.status.message


@pytest.mark.parametrize("end", ["named", "reported"])
def test_annotation_that_lags_does_not_bring_the_evidence_back(end):
    history = declared_lost(lingers=True)
    history.reconcile(lost_update=True)
    flap(history, 0, 0)
    names = seen_alive(history)
    assert len(names) == 2
    stop(history, names)
    if end == "named":
        abort_naming(history, names)
    else:
        for host in history.cluster.machines.values():
            history.cluster.readmit_host(host.name)
            host.cut = False
        history.cluster.tick(history.now)
    for _ in range(3):
        history.reconcile(stop_after=0)
        assert seen_alive(history) == []
    run_for(history, 30)
    history.apply_delayed_effects()
    history.reconcile()
    assert seen_alive(history) == []


def test_restored_status_does_not_get_evidence_that_has_ended():
    history, backup = with_backup()
    run_for(history, 120)
    assert stop_and_name_as_advised(history)
    history.restore_status(backup)
    history.reconcile()
    assert seen_alive(history) == []


@pytest.mark.parametrize("how", ["deleted", "deleted after a restore", "replaced", "seen while outdated"])
def test_adoption_by_a_recreated_network_warns_of_the_nodes(how):
    history, backup = with_backup() if how != "seen while outdated" else (declared_lost(), None)
    if backup is None:
        run_for(history, 24, pause=2)
        history.edit_status(counters=NetworkStatus().counters, configuration=None)
        flap(history, 0, 0)
        assert history.status.reason == Reason.STATUS_OUTDATED
    names = seen_alive(history)
    assert len(names) == 2
    if how == "deleted after a restore":
        history.restore_status(backup.model_copy(update={"nodes": []}))
    if how.startswith("deleted"):
        history.delete_and_apply()
    else:
        history.apply_with_new_uid()
    prompt = adoption_prompt(history)
    assert FORK_WARNING in prompt
    assert FORK_WARNING in history.status.message
    assert ", ".join(names) in prompt


def test_adoption_does_not_warn_of_nodes_that_were_named():
    history = seen_running()
    history.edit_status(configuration=None)
    assert FORK_WARNING in adoption_prompt(history)
    assert stop_and_name_as_advised(history)
    assert FORK_WARNING not in adoption_prompt(history)


@pytest.mark.parametrize("is_restored", [False, True], ids=["current status", "restored status"])
def test_replayed_confirmation_does_not_end_newer_evidence(is_restored):
    history, backup = with_backup()
    names = seen_alive(history)
    for status in (history.status, backup):  # No decision ends the attempt of an outdated status.
        status.configuration = None
    run_for(history, 30)
    token = tokens.stopped_nodes_token(history.cluster.network_uid, history.status)
    history.decide(Action.ABORT, token=token, stopped_nodes=names)
    history.reconcile()
    assert seen_alive(history) == []
    if is_restored:
        history.restore_status(backup)
    else:
        for record in history.status.nodes:
            record.ended = backup.node(record.name).ended
    flap(history, 0, 0)
    assert seen_alive(history) == names
    history.decide(Action.ABORT, token=token, stopped_nodes=names)
    history.reconcile()
    assert history.decisions[-1].state == "Refused"
    assert seen_alive(history) == names


def test_token_of_the_attempt_confirms_no_stopped_node():
    history = seen_running()
    history.decide(Action.ABORT, token=history.status.attempt.token, stopped_nodes=seen_alive(history))
    history.reconcile()
    assert history.decisions[-1].state == "Refused"
    assert len(seen_alive(history)) == 2
