"""What the `stage` container of a candidate saw of the old nodes counts, whatever becomes of that candidate."""

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.contract.stage_report import ExitCode
from model.history import History
from model.signs_of_life import seen_alive, stop_and_name_as_advised
from model.steps.returned_majority import declared_lost
from model.steps.running_service import run_for
from model.steps.scenarios import is_awaiting_members, reconcile_until


def found_by_stage() -> tuple[History, list[str]]:
    """Return a history whose next reconcile reads the report of `stage`, and the nodes in that report."""
    history = declared_lost()
    cluster = history.cluster
    names = sorted(name for name, process in history.ccf.processes.items() if process.side == 1)
    cluster.answer_to_stage = names
    reconcile_until(history, lambda: any(pod.stage_code == ExitCode.WRITTEN for pod in cluster.pods.values()))
    cluster.answer_to_stage = []
    assert seen_alive(history) == []
    return history, names


def test_abort_in_the_reconcile_of_the_report_offers_no_second_service():
    history, names = found_by_stage()
    history.decide(Action.ABORT)
    history.reconcile()
    history.decide(Action.RESUME)
    run_for(history, 900, pause=28)
    assert not is_awaiting_members(history)
    assert seen_alive(history) == names


def test_exclusion_in_the_reconcile_of_the_report_keeps_the_evidence():
    history, names = found_by_stage()
    for pod in history.cluster.pods.values():
        if pod.stage_code == ExitCode.WRITTEN:
            history.decide(Action.EXCLUDE, volume=pod.volume)
    history.reconcile()
    assert seen_alive(history) == names


@pytest.mark.parametrize("is_aborted", [False, True])
def test_report_does_not_count_again_after_the_nodes_are_named(is_aborted):
    history, _ = found_by_stage()
    if is_aborted:
        history.decide(Action.ABORT)
        history.reconcile()
        history.decide(Action.RESUME)
    run_for(history, 120)
    assert stop_and_name_as_advised(history), history.status.next_step
    for _ in range(4):
        run_for(history, 300, pause=28)
        history.make_requested_decision()
    assert is_awaiting_members(history), history.status.message
