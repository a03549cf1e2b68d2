"""The plugin offers only decisions that the operator applies, and refuses none that it would apply."""

import copy

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.cli.cluster.decisions import why_refused
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.views.recovery_plan import plan
from model.history import History
from model.steps.running_service import run_for
from model.steps.scenarios import is_awaiting_members, kill, opened, reconcile_until


def lost(**spec) -> History:
    history = opened()
    history.spec = history.spec.model_copy(update={"recovery": history.spec.recovery.model_validate(spec)})
    kill(history)
    reconcile_until(history, lambda: history.status.attempt is not None)
    return history


def awaiting_approval() -> History:
    history = lost(mode="Manual")
    history.settle()
    return history


def pinned_to_an_unreadable_volume() -> History:
    history = opened()
    kill(history)
    volume = history.status.volumes[0].name
    history.cluster.claims[volume].looks_empty = True
    reconcile_until(history, lambda: history.status.attempt is not None)
    history.decide(Action.PIN, volume=volume)
    run_for(history, 900)
    return history


def awaiting_members() -> History:
    history = lost()
    reconcile_until(history, lambda: is_awaiting_members(history))
    return history


def accepted() -> History:
    history = awaiting_members()
    history.accept()
    history.settle()
    return history


def without_primary() -> History:
    history = awaiting_members()
    history.cut_operator_off()
    history.reconcile()
    return history


def paused() -> History:
    history = lost()
    history.decide(Action.ABORT)
    history.settle()
    return history


@pytest.mark.parametrize(
    "reach",
    [lost, awaiting_approval, pinned_to_an_unreadable_volume, awaiting_members, accepted, without_primary, paused],
)
def test_plugin_and_operator_agree_on_each_decision(reach):
    history = reach()
    network = Network("bank", "default", history.cluster.network_uid, {}, history.status, {})
    offered = {choice.command.split()[3] for choice in plan(network).choices}
    for action in (Action.APPROVE, Action.ABORT, Action.RESUME, Action.PIN, Action.EXCLUDE, Action.START):
        trial = copy.deepcopy(history)
        volume = trial.status.volumes[-1].name if action in (Action.PIN, Action.EXCLUDE) else None
        trial.decide(action, volume=volume, token=trial.status.recovery_token if action is Action.START else None)
        trial.reconcile()
        is_applied = trial.decisions[-1].state == "Applied"
        assert is_applied or action.lower() not in offered, action
        assert is_applied == (why_refused(network, action) is None), action
        assert action is not Action.ABORT or is_applied == ("abort" in offered)
