"""A runtime that never writes to the volume is found before a service opens, and before a rollout loses the ledger."""

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import WriteCheckResult
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import Phase
from ccf_operator.domain.effects import CheckWrites
from ccf_operator.domain.protection.write_check import RETRY_AFTER
from model import governed
from model.history import History
from model.kubernetes_model import COPYING_RUNTIME, IMAGES
from model.steps.scenarios import (
    assert_healthy_without_loss,
    heal_and_assert_healthy,
    kill,
    names,
    opened,
    reconcile_until,
)

SHARING_RUNTIME = "gvisor"


def change(history, section, **fields):
    changed = getattr(history.spec, section).model_copy(update=fields)
    history.spec = history.spec.model_copy(update={section: changed})
    history.generation += 1


def recoverable(history):
    [found] = [one for one in history.status.conditions if one.type == "Recoverable"]
    return found.status, found.reason


def results(history):
    return {record.write_check and record.write_check.result for record in history.status.live_nodes()}


def runtimes(history):
    return [pod.runtime_class for pod in history.processes()]


def run(history, reconciles=40):
    for _ in range(reconciles):
        history.reconcile()
        history.trust_and_remove()


def assert_blocked(history):
    status = history.status
    assert (status.phase, status.reason) == (Phase.BLOCKED, Reason.LEDGER_NOT_ON_VOLUME)
    assert (status.required_action.actor, recoverable(history)) == (Actor.PERSON, ("False", "LedgerNotOnVolume"))


def test_a_sharing_runtime_is_checked_before_the_opening_and_before_a_recovery():
    history = History(pods={"runtimeClassName": SHARING_RUNTIME})
    reconcile_until(history, lambda: history.requires_action(ActionKind.OPEN_SERVICE))
    assert results(history) == {WriteCheckResult.FOUND}
    heal_and_assert_healthy(history)
    kill(history)
    reconcile_until(history, lambda: history.requires_action(ActionKind.ACCEPT_SERVICE))
    assert results(history) == {WriteCheckResult.FOUND}
    heal_and_assert_healthy(history)
    assert recoverable(history) == ("True", "VolumesPresent")


def test_a_copying_runtime_blocks_a_new_service_until_the_risk_is_accepted(wording):
    history = History(1, pods={"runtimeClassName": COPYING_RUNTIME})
    history.settle()
    assert_blocked(history)
    assert all(status.phase is not Phase.AWAITING_OPEN for status in history.statuses)
    assert f"{history.status.message}\n{history.status.next_step}" == wording
    change(history, "recovery", allow_unverified_volumes=True)
    history.settle()
    assert history.requires_action(ActionKind.OPEN_SERVICE)
    assert recoverable(history) == ("False", "LedgerNotOnVolume")


def test_a_later_check_that_cannot_run_does_not_clear_a_missing_ledger():
    history = History(1, pods={"runtimeClassName": COPYING_RUNTIME})
    history.settle()
    history.refused = frozenset({CheckWrites})
    history.pass_time(RETRY_AFTER.total_seconds())
    run(history, 12)
    assert_blocked(history)


def test_a_refused_check_does_not_block_the_opening_and_is_repeated():
    history = History(1, pods={"runtimeClassName": SHARING_RUNTIME})
    history.refused = frozenset({CheckWrites})
    reconcile_until(history, lambda: history.requires_action(ActionKind.OPEN_SERVICE))
    history.open()
    history.settle()
    assert recoverable(history) == ("Unknown", "LedgerUnchecked")
    history.refused = frozenset()
    history.pass_time(RETRY_AFTER.total_seconds())
    run(history, 4)
    assert recoverable(history) == ("True", "VolumesPresent")


@pytest.mark.parametrize(("mode", "cause"), [("ReadWriteOncePod", "ReadWriteOncePod"), ("ReadWriteOnce", "refused")])
def test_a_check_that_cannot_run_is_reported_before_the_opening(mode, cause):
    history = History(1, pods={"runtimeClassName": SHARING_RUNTIME}, storage={"accessMode": mode})
    history.refused = frozenset({CheckWrites})
    reconcile_until(history, lambda: history.requires_action(ActionKind.OPEN_SERVICE))
    assert (recoverable(history), history.status.opening_hold) == (("False", "LedgerUnchecked"), None)
    assert cause in next(one.message for one in history.status.conditions if one.type == "Recoverable")


def test_an_exclusive_volume_is_reported_as_unchecked(wording):
    history = History(1, pods={"runtimeClassName": SHARING_RUNTIME}, storage={"accessMode": "ReadWriteOncePod"})
    history.settle()
    assert history.requires_action(ActionKind.OPEN_SERVICE)
    assert history.status.message == wording
    heal_and_assert_healthy(history)
    assert recoverable(history) == ("Unknown", "LedgerUnchecked")


def test_a_recovery_into_a_copying_runtime_is_blocked_and_can_be_repeated_without_it():
    history = governed.opened()
    kill(history)
    change(history, "pods", runtime_class_name=COPYING_RUNTIME)
    history.settle()
    assert_blocked(history)
    assert not history.consortium.open
    change(history, "pods", runtime_class_name=None)
    history.decide(Action.ABORT)
    history.settle()
    history.decide(Action.RESUME)
    heal_and_assert_healthy(history)


@pytest.mark.parametrize(("start", "nodes"), [(opened, 1), (opened, 3), (governed.opened, 3)])
def test_a_rollout_to_a_copying_runtime_stops_after_one_node_and_rolls_back(start, nodes):
    history = start(nodes)
    change(history, "pods", runtime_class_name=COPYING_RUNTIME)
    for _ in range(40):
        run(history, 1)
        assert runtimes(history).count(None) > nodes // 2
    assert (history.status.reason, runtimes(history)) == (Reason.ROLLOUT_STOPPED, [None] * nodes)


def test_a_rollout_to_a_sharing_runtime_completes():
    history = governed.opened()
    change(history, "pods", runtime_class_name=SHARING_RUNTIME)
    run(history, 60)
    assert_healthy_without_loss(history)
    assert runtimes(history) == [SHARING_RUNTIME] * 3


def test_a_rollout_that_cannot_be_checked_waits_until_the_risk_is_accepted():
    history = governed.opened()
    history.refused = frozenset({CheckWrites})
    change(history, "pods", runtime_class_name=SHARING_RUNTIME)
    run(history, 60)
    assert (history.status.rollout.phase, runtimes(history).count(None)) == (RolloutPhase.WAITING, 2)
    change(history, "recovery", allow_unverified_volumes=True)
    run(history)
    assert runtimes(history) == [SHARING_RUNTIME] * 3


def test_an_open_service_on_a_copying_runtime_is_only_reported_and_can_be_rolled_out():
    history = History(1, pods={"runtimeClassName": COPYING_RUNTIME})
    history.settle()
    before = names(history)
    history.open()
    history.settle()
    assert (history.is_healthy(), names(history)) == (True, before)
    assert recoverable(history) == ("False", "LedgerNotOnVolume")
    history.correct_image(IMAGES[1])
    run(history, 25)
    assert [pod.image for pod in history.processes()] == [IMAGES[1]]
    change(history, "pods", runtime_class_name=None)
    run(history, 25)
    assert (runtimes(history), recoverable(history)) == ([None], ("True", "VolumesPresent"))


@pytest.mark.parametrize(
    ("mode", "expected"),
    [("ReadWriteOnce", ("False", "LedgerNotOnVolume")), ("ReadWriteOncePod", ("Unknown", "LedgerUnchecked"))],
)
def test_an_empty_volume_does_not_become_recoverable_when_its_node_terminates(mode, expected):
    history = History(1, pods={"runtimeClassName": COPYING_RUNTIME}, storage={"accessMode": mode})
    history.settle()
    history.open()
    history.settle()
    kill(history)
    history.settle()
    assert (history.status.reason, recoverable(history)) == (Reason.NOTHING_RECOVERED, expected)


def lose_two_of_three(**spec):
    """Return an open service on a copying runtime that has just lost its quorum, and the name of its last node."""
    history = History(pods={"runtimeClassName": COPYING_RUNTIME}, **spec)
    history.settle()
    history.open()
    history.settle()
    *others, survivor = names(history)
    kill(history, *others)
    return history, survivor


def assert_kept(history, survivor):
    assert (names(history), history.status.node(survivor).stop, history.status.attempt) == ([survivor], None, None)
    assert_blocked(history)
    assert history.requires_action(ActionKind.END_NODES)


@pytest.mark.parametrize("recovery", [{}, {"mode": "Manual"}, {"mode": "Disabled"}, {"allowUnverifiedVolumes": True}])
def test_a_survivor_with_the_only_ledger_is_not_fenced(recovery):
    history, survivor = lose_two_of_three(recovery=recovery)
    history.settle()
    history.pass_time(3600)
    run(history, 6)
    assert_kept(history, survivor)
    assert not history.status.history


def test_the_recovery_begins_when_the_pod_of_the_survivor_is_deleted(wording):
    history, survivor = lose_two_of_three()
    history.settle()
    assert_kept(history, survivor)
    assert f"{history.status.message}\n{history.status.next_step}" == wording
    history.delete_by_hand(survivor)
    history.settle()
    assert history.status.reason == Reason.NOTHING_RECOVERED


def test_an_administrator_can_start_the_recovery_despite_the_survivor():
    history, survivor = lose_two_of_three()
    history.settle()
    assert_kept(history, survivor)
    history.start_recovery()
    history.settle()
    assert (history.status.reason, names(history)) == (Reason.NOTHING_RECOVERED, [])


def test_a_survivor_with_an_unchecked_volume_is_fenced():
    history, survivor = lose_two_of_three(storage={"accessMode": "ReadWriteOncePod"})
    history.settle()
    assert survivor not in names(history)


def test_an_attempt_is_abandoned_if_the_check_of_an_unfenced_survivor_fails_later():
    history = History(pods={"runtimeClassName": COPYING_RUNTIME})
    history.refused = frozenset({CheckWrites})
    reconcile_until(history, lambda: history.requires_action(ActionKind.OPEN_SERVICE))
    history.open()
    history.settle()
    *others, survivor = names(history)
    history.process(survivor).mute = True
    kill(history, *others)
    reconcile_until(history, lambda: history.status.attempt is not None)
    history.refused = frozenset()
    history.pass_time(RETRY_AFTER.total_seconds())
    run(history, 6)
    history.process(survivor).mute = False
    history.settle()
    assert_kept(history, survivor)
