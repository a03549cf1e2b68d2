"""A network without `spec.storage.durability` syncs its ledger, and so does one whose synchronous writes fail."""

from collections.abc import Callable
from typing import Any

import pytest

from ccf_operator.api.durability import Durability
from ccf_operator.api.reasons import Reason
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain.default_durability import with_default_durability
from ccf_operator.domain.observation import Observation
from histories.service.events import apply_events, event_sequence
from histories.service.unattended_recovery import assert_reopens
from model.history import History
from model.kubernetes_model import STORAGE_CLASSES
from model.steps.scenarios import heal_and_assert_healthy, kill
from model.steps.volumes import condition

SYNCHRONOUS, PERIODIC, NONE = Durability.SYNCHRONOUS, Durability.PERIODIC, Durability.NONE
GOOD_CLASS, BAD_CLASS = STORAGE_CLASSES[:2]


class HistoryWithDefault(History):
    """Resolves the default durability in each reconcile, as the observer does."""

    def observe(self, between: Callable[[], object] = lambda: None) -> Observation:
        pods = [pod.durability for pod in self.cluster.pods.values()]
        self.spec = with_default_durability(self.spec, self.status, pods)
        return super().observe(between)


def running(durability: Durability | None = None, nodes: int = 3, **spec: Any) -> History:
    history = HistoryWithDefault(nodes, ccfVersion="7.0.22", storage={"durability": durability}, **spec)
    history.cluster.classes_without_synchronous_writes = {BAD_CLASS}
    heal_and_assert_healthy(history)
    history.write()
    history.settle()
    return history


def set_storage(history: History, **fields: object) -> None:
    history.spec = history.spec.model_copy(update={"storage": history.spec.storage.model_copy(update=fields)})
    history.generation += 1


def let_members_vote(history: History) -> None:
    for _ in range(12):
        history.settle()
        history.trust_and_remove()
        history.pass_time(30)
    history.settle()


def nodes(history: History) -> set[str]:
    return {record.name for record in history.status.joined_nodes()}


def with_sync_container(history: History) -> set[str]:
    return {name for name in nodes(history) if history.cluster.pods[name].has_sync_container}


def upgraded_with(durability: Durability) -> History:
    """Return a network without the field, whose status an earlier release wrote."""
    history = running(durability)
    set_storage(history, durability=None)
    history.edit_status(default_durability=None, periodic_by_default=durability is PERIODIC or None)
    return history


def recovered_without_support(nodes: int = 3) -> History:
    history = running(nodes=nodes)
    history.cluster.supports_synchronous_writes = False
    history.delete_and_apply()
    history.run_to_completion(decides=True)
    heal_and_assert_healthy(history)
    return history


def test_new_network_reopens_after_a_power_cut_without_approval_or_loss() -> None:
    history = running()
    assert not with_sync_container(history)
    apply_events(history, event_sequence("reboot"))
    committed = dict(history.committed)
    assert_reopens(history, None)
    assert history.committed == committed


@pytest.mark.parametrize("loses_status", [False, True])
@pytest.mark.parametrize("mode", [PERIODIC, NONE])
def test_upgrade_replaces_no_node(mode: Durability, loses_status: bool) -> None:
    history = upgraded_with(mode)
    before = nodes(history)
    if loses_status:
        history.lose_status()
    let_members_vote(history)
    assert (nodes(history), history.status.rollout, history.status.default_durability) == (before, None, mode)


@pytest.mark.parametrize("mode", Durability)
def test_removing_the_field_replaces_no_node(mode: Durability) -> None:
    history = running(mode)
    before = nodes(history)
    set_storage(history, durability=None)
    let_members_vote(history)
    assert (nodes(history), history.status.rollout) == (before, None)


@pytest.mark.parametrize("is_requested", [False, True], ids=["by its age", "requested"])
def test_new_nodes_of_a_network_with_none_sync_unless_it_is_requested(is_requested: bool) -> None:
    history = running(NONE) if is_requested else upgraded_with(NONE)
    before = nodes(history)
    history.kill(min(before))
    let_members_vote(history)
    assert len(nodes(history) & before) == 2
    assert with_sync_container(history) == (set() if is_requested else nodes(history) - before)
    assert condition(history, "Durable").reason == "NotSynced"

    kill(history)
    heal_and_assert_healthy(history)
    assert condition(history, "Durable").reason == ("NotSynced" if is_requested else "Periodic")


@pytest.mark.parametrize("size", [1, 3])
def test_adopted_network_opens_without_synchronous_writes_and_then_replaces_its_unsynced_nodes(size: int) -> None:
    history = recovered_without_support(size)
    assert len(with_sync_container(history)) == size
    assert "It has a sync container instead." in condition(history, "Durable").message


def test_commits_that_the_sync_container_has_synced_survive_a_power_cut() -> None:
    history = recovered_without_support()
    history.write()
    history.pass_time(10)
    committed = dict(history.committed)
    for host in [pod.machine for pod in history.processes()]:
        history.cluster.power_off(host, unsynced=2)
        history.cluster.power_on(host)
    apply_events(history, event_sequence("wait"))
    assert history.status.reason == Reason.APPROVAL_REQUIRED
    history.run_to_completion(decides=True)
    assert committed.items() <= history.committed.items()


def test_upgrade_keeps_nodes_for_which_synchronous_has_failed_and_lets_their_rollouts_continue() -> None:
    history = running(SYNCHRONOUS)
    history.cluster.supports_synchronous_writes = False
    for record in history.status.joined_nodes():
        history.process(record.name).disk.is_synchronous = False
        record.durability = {"mode": "Synchronous", "state": "Failed", "message": "It is zfs."}
    before = nodes(history)
    let_members_vote(history)
    assert (nodes(history), history.status.rollout) == (before, None)

    history.request_memory("1Gi")
    let_members_vote(history)
    assert history.is_healthy(), history.status.message
    assert len(with_sync_container(history) - before) == 3


@pytest.mark.parametrize(
    ("mode", "change", "correction"),
    [
        pytest.param(PERIODIC, {"durability": SYNCHRONOUS}, {"durability": None}, id="mode"),
        pytest.param(SYNCHRONOUS, {"storage_class_name": BAD_CLASS}, {"storage_class_name": GOOD_CLASS}, id="class"),
        pytest.param(SYNCHRONOUS, {"storage_class_name": BAD_CLASS}, {"durability": PERIODIC}, id="class, Periodic"),
    ],
)
def test_rollout_that_would_introduce_the_failure_stops(
    mode: Durability, change: dict[str, object], correction: dict[str, object]
) -> None:
    history = running(mode)
    history.cluster.supports_synchronous_writes = "durability" not in change
    before = nodes(history)
    set_storage(history, **change)
    let_members_vote(history)
    assert (nodes(history), history.status.rollout.phase) == (before, RolloutPhase.STOPPED)
    assert "Set spec.storage.durability to Periodic" in history.status.message

    history.roll_out(resumed_at=history.now.isoformat())
    let_members_vote(history)
    assert (nodes(history), history.status.rollout.phase) == (before, RolloutPhase.STOPPED)

    set_storage(history, **correction)
    let_members_vote(history)
    assert history.is_healthy(), history.status.message
    assert condition(history, "Durable").reason in ("Synchronous", "Periodic")


def test_rollback_of_a_revision_does_not_move_nodes_to_a_class_without_synchronous_writes() -> None:
    history = running()
    before = nodes(history)
    set_storage(history, storage_class_name=BAD_CLASS)
    history.request_memory("1Gi")
    let_members_vote(history)
    assert (nodes(history), history.status.rollout.phase) == (before, RolloutPhase.STOPPED)


def test_node_that_is_lost_during_a_stopped_rollout_is_replaced_by_one_that_syncs() -> None:
    history = running()
    before = nodes(history)
    set_storage(history, storage_class_name=BAD_CLASS)
    let_members_vote(history)
    history.kill(min(before))
    let_members_vote(history)
    [replacement] = nodes(history) - before
    assert with_sync_container(history) == {replacement}


def test_scaling_up_together_with_a_change_to_synchronous_adds_no_unsynced_node() -> None:
    history = running(PERIODIC)
    history.cluster.supports_synchronous_writes = False
    history.spec = history.spec.model_copy(update={"nodes": 5})
    set_storage(history, durability=SYNCHRONOUS)
    let_members_vote(history)
    assert (len(with_sync_container(history)), history.status.rollout.phase) == (5, RolloutPhase.STOPPED)


def test_rollout_continues_after_it_has_replaced_the_only_node_on_which_synchronous_had_failed() -> None:
    history = running()
    history.cluster.supports_synchronous_writes = False
    history.kill(max(nodes(history)))
    let_members_vote(history)
    before = nodes(history)
    assert len(with_sync_container(history)) == 1

    history.request_memory("1Gi")
    let_members_vote(history)
    assert history.is_healthy(), history.status.message
    assert not nodes(history) & before


def test_single_node_that_exits_normally_keeps_its_last_commit() -> None:
    history = running(nodes=1)
    history.write()
    committed = dict(history.committed)
    history.delete_by_hand(min(nodes(history)))
    heal_and_assert_healthy(history)
    assert committed.items() <= history.committed.items()
