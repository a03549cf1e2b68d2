"""Steps for the tests of recoveries that may lose committed transactions."""

from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from model.cloud import production_network
from model.history import History
from model.steps.running_service import run_for
from model.steps.scenarios import (
    is_awaiting_members,
    opened,
    reconcile_until,
)


def change(history, part, **fields):
    changed = getattr(history.spec, part).model_copy(update=fields)
    history.spec = history.spec.model_copy(update={part: changed})
    history.generation += 1


def with_durability(durability):
    history = production_network("abcabc")
    change(history, "storage", durability=durability)
    run_for(history, 300)
    assert {record.durability.mode for record in history.status.joined_nodes()} == {durability}
    history.watch()
    return history


def after_power_cut(*, is_observed: bool) -> History:
    """Every host loses its last two commits, which the operator may have seen."""
    history = opened()
    history.settle()
    for _ in range(3):
        history.write()
    if is_observed:
        history.pass_time(6)
        history.settle()
    for machine in history.cluster.machines:
        history.cluster.power_off(machine, unsynced=2)
    history.heal()
    return history


def approve(history: History) -> None:
    reconcile_until(history, lambda: history.status.reason == Reason.APPROVAL_REQUIRED)
    history.decide(Action.APPROVE)
    reconcile_until(history, lambda: is_awaiting_members(history))


def open_unobserved(history: History) -> None:
    history.accept()
    history.submit_shares()
    history.pass_time(1)
    history.write()
