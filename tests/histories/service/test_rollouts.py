"""A rollout replaces healthy nodes, and the service stays available despite faults during it."""

from collections.abc import Callable
from itertools import count

import pytest

from ccf_operator.api.node_status import PodState
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import Phase
from histories.service.events import apply_events, event_sequence
from histories.service.platform_events import BROKEN_IMAGE
from histories.service.replacements import lags, phase_of, recover_without_repairs, serves_for, serves_until_rolled_out
from model.governed import GovernedHistory, opened
from model.history import History
from model.kubernetes_model import CRASHING_IMAGE, IMAGES, STORAGE_CLASSES
from model.steps import scenarios
from model.steps.scenarios import assert_writes_commit, heal_and_assert_healthy, kill, names

NEW = IMAGES[1]


def images(history: History) -> set[str]:
    return {history.cluster.pods[name].image for name in names(history)}


@pytest.mark.parametrize("nodes", [1, 2, 3, 4, 5])
def test_new_image_replaces_all_nodes_while_clients_keep_committing(nodes: int) -> None:
    history = opened(nodes)
    before, volumes = set(names(history)), len(history.status.volumes)
    history.correct_image(NEW)
    serves_until_rolled_out(history)
    assert images(history) == {NEW}
    assert not before & set(names(history))
    assert len(history.status.volumes) <= volumes + 1, "volumes of replaced nodes are used again"
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


@pytest.mark.slow
@pytest.mark.parametrize("effects", [0, 1, 2])
def test_rollout_completes_despite_repeated_operator_crashes(effects: int) -> None:
    history = opened()
    history.correct_image(NEW)
    for number in range(300):
        # The backoff can put every try of a proposal into a reconcile that crashes, so the third try is spared.
        signed = history.status.operator_member.last_signed
        crashes = number % 3 and (signed is None or signed.tries < 2)
        history.reconcile(stop_after=effects if crashes else None)
        assert_writes_commit(history)
    assert images(history) == {NEW}
    heal_and_assert_healthy(history)


@pytest.mark.slow
def test_rollout_completes_after_an_operator_crash_at_any_effect() -> None:
    for number in count():
        history = opened()
        history.crashes_after, history.delays_pending_effects = number, number % 2 == 1
        history.correct_image(NEW)
        serves_until_rolled_out(history)
        history.settle()
        assert (images(history), history.status.recoveries) == ({NEW}, 0)
        if history.crashes_after is not None:
            break
    assert number > 10, "so many effects have an end of the operator after them"


@pytest.mark.parametrize("passes", [0, 2], ids=["before", "in the middle"])
def test_rollout_completes_after_the_status_is_lost(passes: int) -> None:
    history = opened()
    history.correct_image(NEW)
    for _ in range(passes):
        history.reconcile()
    history.lose_status()
    history.run_to_completion()
    assert (images(history), history.status.recoveries) == ({NEW}, 0)


def test_pods_without_a_recorded_image_are_replaced_after_the_status_is_lost() -> None:
    history = opened()
    for pod in history.cluster.pods.values():
        pod.record = pod.record.model_copy(update={"image": None})
    history.lose_status()
    history.settle()
    history.correct_image(NEW)
    history.run_to_completion()
    assert images(history) == {NEW}


def test_join_failures_are_cleared_when_no_node_is_missing() -> None:
    history = opened(3)
    history.cluster.sticks.append(PodState.PULLING)
    apply_events(history, event_sequence(("nodes", 0, 3), "pass", ("reject", 3, 0), "pass", "pass"))
    assert history.status.join_failures is not None
    apply_events(history, event_sequence(("nodes", 0, 2)))
    history.settle()
    assert history.status.join_failures is None


def test_node_is_replaced_on_request_and_its_volume_is_not_reused() -> None:
    history = opened()
    named, *others = names(history)
    disk = history.cluster.pods[named].volume
    history.roll_out(replace=[named])
    history.reconcile()
    serves_until_rolled_out(history)
    assert set(others) < set(names(history))
    assert named not in names(history)
    heal_and_assert_healthy(history)
    history.correct_image(NEW)
    history.reconcile()
    serves_until_rolled_out(history)
    assert disk not in {history.cluster.pods[name].volume for name in names(history)}


def wait_for_new_node(history: GovernedHistory, number: int) -> str:
    """Reconcile until `number` new nodes are trusted, and return the name of the last one."""
    before = history.trusted()
    for _ in range(100):
        history.reconcile()
        new = [r.name for r in history.status.nodes if r.node_id in history.trusted() - before]
        if len(new) == number:
            return new[-1]
    raise AssertionError(history.status.rollout)


def runs_out_of_memory(history: History, name: str) -> None:
    history.cluster.pods[name].out_of_memory = True
    kill(history, name)


@pytest.mark.parametrize("fails", [runs_out_of_memory, lags])
@pytest.mark.parametrize("change", [{"image": NEW}, {"worker_threads": 64}], ids=["image", "setting"])
def test_new_nodes_that_crash_or_lag_are_rolled_back(
    change: dict[str, object], fails: Callable[[History, str], None]
) -> None:
    history = opened()
    good = history.spec

    def revisions() -> list[str | None]:
        return [history.cluster.pods[name].record.revision for name in names(history)]

    before = revisions()
    history.spec = good.model_copy(update=change)
    fails(history, wait_for_new_node(history, 2))
    serves_for(history, minutes=25)
    assert (phase_of(history), history.status.recoveries) == (RolloutPhase.STOPPED, 0)
    assert revisions() == before
    kill(history)
    recover_without_repairs(history)
    assert revisions() == before
    history.spec = good
    heal_and_assert_healthy(history)


def test_rollback_with_failing_nodes_stops_until_an_administrator_acts(wording) -> None:
    history = opened()
    history.correct_image(NEW)
    failing = wait_for_new_node(history, 3)
    history.reconcile()
    runs_out_of_memory(history, failing)
    history.cluster.spoiled[IMAGES[0]] = CRASHING_IMAGE
    serves_for(history, minutes=10)
    assert phase_of(history) is RolloutPhase.STOPPED
    assert history.status.message == wording
    failures = history.status.join_failures
    serves_for(history, minutes=10)
    assert history.status.join_failures == failures
    history.cluster.spoiled.clear()
    history.correct_image()
    heal_and_assert_healthy(history)
    assert images(history) == {IMAGES[0]}


def test_rollback_completes_after_the_last_old_node_dies() -> None:
    history = opened(5)
    old = set(names(history))
    history.correct_image(NEW)
    runs_out_of_memory(history, wait_for_new_node(history, 4))
    history.reconcile()
    kill(history, *old & set(names(history)))
    for _ in range(120):
        history.reconcile()
    assert (phase_of(history), images(history)) == (RolloutPhase.STOPPED, {IMAGES[0]})


def test_recovery_with_a_new_image_does_not_use_the_failed_revision() -> None:
    history = opened()
    history.spec = history.spec.model_copy(update={"worker_threads": 64})
    failed = history.cluster.pods[wait_for_new_node(history, 1)]
    runs_out_of_memory(history, failed.name)
    serves_for(history, minutes=5)
    kill(history)
    history.correct_image(NEW)
    recover_without_repairs(history)
    assert failed.record.revision not in {history.cluster.pods[name].record.revision for name in names(history)}


@pytest.mark.parametrize("image", [IMAGES[0], CRASHING_IMAGE], ids=["at rest", "beside a stopped rollout"])
def test_persistently_lagging_node_is_replaced_once(image: str) -> None:
    history = opened()
    history.correct_image(image)
    serves_for(history, minutes=5)
    *others, slow = names(history)
    lags(history, slow)
    serves_for(history, minutes=9)
    assert slow in names(history)
    serves_for(history, minutes=6)
    assert set(names(history)) & {*others, slow} == set(others)
    [no_better] = set(names(history)) - set(others)
    lags(history, no_better)
    serves_for(history, minutes=15)
    assert no_better in names(history)
    history.correct_image()
    heal_and_assert_healthy(history)


def test_each_rollout_step_needs_one_member_proposal(wording) -> None:
    history = scenarios.opened()
    history.correct_image(NEW)
    history.settle()
    nodes = set(history.cluster.pods)
    history.pass_time(3600)
    history.settle()
    rollout = history.status.rollout
    assert rollout is not None
    assert (rollout.phase, rollout.generation, rollout.done) == (RolloutPhase.REPLACING_NODE, history.generation, 0)
    assert history.requires_action(ActionKind.TRUST_OR_REMOVE_NODES)
    assert rollout.message == wording
    assert set(history.cluster.pods) == nodes, "nothing goes on while members do not answer"
    steps = 0
    while phase_of(history) is not RolloutPhase.COMPLETE:
        history.settle()
        if history.requires_action(ActionKind.TRUST_OR_REMOVE_NODES):
            steps += 1
            history.trust_and_remove()
            assert_writes_commit(history)
        assert steps < 9, history.status.next_step
    assert steps == 4, "the last old node is the one through which the last new one joins: it goes by itself"
    assert images(history) == {NEW}
    scenarios.heal_and_assert_healthy(history)


def set_storage_class(history: History, name: str) -> None:
    storage = history.spec.storage.model_copy(update={"storage_class_name": name})
    history.spec = history.spec.model_copy(update={"storage": storage})


@pytest.mark.parametrize("corrected", STORAGE_CLASSES, ids=["taken back", "corrected"])
def test_unknown_storage_class_stops_the_rollout_until_it_is_changed(corrected: str, wording) -> None:
    history = opened()
    history.correct_image(NEW)  # This records a previous image, which must not be rolled back to.
    serves_until_rolled_out(history)
    before = names(history)
    set_storage_class(history, "fats")
    for _ in range(40):
        history.pass_time(130)
        history.reconcile()
    assert (phase_of(history), history.status.reason) == (RolloutPhase.STOPPED, "RolloutStopped")
    assert "kubectl ccf rollout abort bank" in history.status.required_action.command
    assert "standard" in history.status.next_step
    assert history.status.next_step == wording
    assert (names(history), history.status.fallback) == (before, None)
    set_storage_class(history, corrected)
    serves_until_rolled_out(history)
    heal_and_assert_healthy(history)
    used = {history.cluster.pods[name].volume for name in names(history)}
    assert {history.cluster.claims[volume].storage_class for volume in used} == {corrected}
    mistyped = [name for name, claim in history.cluster.claims.items() if claim.storage_class == "fats"]
    assert history.status.unused_claims is not None
    assert history.status.unused_claims.names == mistyped


def test_broken_image_stops_the_rollout_and_failed_nodes_get_the_previous_image() -> None:
    history = opened()
    history.correct_image(BROKEN_IMAGE)
    for _ in range(60):
        history.pass_time(130)
        history.reconcile()
    assert phase_of(history) is RolloutPhase.STOPPED
    assert history.status.phase is Phase.RUNNING
    assert history.requires_action(ActionKind.END_ROLLOUT)
    assert "kubectl ccf rollout abort bank" in history.status.required_action.command
    assert len(names(history)) == 3
    kill(history, names(history)[-1])
    for _ in range(60):
        history.reconcile()
    assert len(names(history)) == 3, "one that ends is replaced by one of before"
    assert images(history) == {IMAGES[0]}
    history.correct_image()
    heal_and_assert_healthy(history)


def test_rollout_continues_after_recovery_from_a_quorum_loss() -> None:
    history = opened()
    history.correct_image(NEW)
    while NEW not in images(history):
        history.reconcile()
    kill(history, *names(history)[:3])
    history.run_to_completion()
    assert history.status.recoveries == 1
    serves_until_rolled_out(history)
    assert images(history) == {NEW}
    heal_and_assert_healthy(history)


def test_nothing_is_replaced_while_the_rollout_is_paused() -> None:
    history = opened()
    history.roll_out(paused=True)
    before = names(history)
    history.correct_image(NEW)
    for _ in range(40):
        history.reconcile()
    assert names(history) == before
    assert phase_of(history) is RolloutPhase.PAUSED
    assert not history.status.next_step
    history.roll_out(paused=False)
    history.reconcile()
    serves_until_rolled_out(history)
    heal_and_assert_healthy(history)


@pytest.mark.parametrize("nodes", [2, 3])
@pytest.mark.parametrize("which", [0, 1])
def test_node_removal_keeps_the_service_committing_while_a_follower_lags(nodes: int, which: int) -> None:
    """One follower is far behind. If the quorum depended on it, nothing could commit until it caught up."""
    history = opened()
    leader = history.leader()
    assert leader is not None
    late = [process for process in history.ccf.group(leader) if process is not leader][which]
    late.slow = True
    assert_writes_commit(history, writes=30)
    history.pass_time(6)
    history.reconcile()
    if nodes == 3:
        history.correct_image(NEW)
    else:
        history.spec = history.spec.model_copy(update={"nodes": nodes})
        history.generation += 1
    for _ in range(30):
        assert_writes_commit(history)
        history.reconcile()
    heal_and_assert_healthy(history)
    assert len(names(history)) == nodes


def test_rollout_waits_while_a_node_is_missing() -> None:
    history = opened()
    kill(history, names(history)[-1])
    history.cluster.sticks += [PodState.ATTACHING] * 3
    history.correct_image(NEW)
    for _ in range(20):
        history.reconcile()
    assert phase_of(history) is RolloutPhase.WAITING
    heal_and_assert_healthy(history)
    assert images(history) == {NEW}


REFUSED, UNKNOWN = "ccf:9", "ccf:says-nothing"


def opened_with_new_image(image: str) -> GovernedHistory:
    """Return an open network whose spec has just changed to an image that must be probed for its version."""
    history = opened()
    history.cluster.probes.answers |= {
        NEW: "CCF host: ccf-7.0.34",
        CRASHING_IMAGE: "CCF host: ccf-7.0.34",
        REFUSED: "CCF host: ccf-9.0.0",
        UNKNOWN: "bank 1.2.3",
    }
    history.spec = history.spec.model_copy(update={"ccf_version": None})
    history.correct_image(image)
    return history


@pytest.mark.parametrize("image", [BROKEN_IMAGE, CRASHING_IMAGE, REFUSED, UNKNOWN])
@pytest.mark.parametrize("passes", [1, 8, 90])
def test_recovery_uses_the_previous_image_when_the_new_image_has_never_run(image: str, passes: int) -> None:
    history = opened_with_new_image(image)
    for _ in range(passes):
        history.pass_time(10)
        history.reconcile()
    kill(history)
    recover_without_repairs(history)
    assert images(history) == {IMAGES[0]}
    history.check_nothing_is_lost()
    history.correct_image(NEW)
    heal_and_assert_healthy(history)
    assert images(history) == {NEW}, "the rollout goes on after the recovery"


def test_unpullable_image_with_a_declared_version_does_not_block_a_recovery() -> None:
    history = opened()
    history.correct_image(BROKEN_IMAGE)
    for _ in range(4):
        history.reconcile()
    kill(history)
    recover_without_repairs(history)
    assert images(history) == {IMAGES[0]}


@pytest.mark.parametrize("image", [BROKEN_IMAGE, CRASHING_IMAGE, REFUSED, UNKNOWN])
def test_failed_node_is_replaced_with_the_working_image(image: str) -> None:
    history = opened_with_new_image(image)
    for _ in range(4):
        history.reconcile()
    kill(history, names(history)[-1])
    for _ in range(30):
        history.reconcile()
    assert images(history) == {IMAGES[0]}
    assert len(names(history)) == 3


@pytest.mark.parametrize("image", [BROKEN_IMAGE, CRASHING_IMAGE])
def test_recovery_uses_the_spec_image_when_the_previous_image_no_longer_works(image: str) -> None:
    """An administrator sets the new image during the recovery, because the previous image fails."""
    history = opened()
    history.cluster.spoiled[IMAGES[0]] = image
    kill(history)
    for _ in range(20):
        history.reconcile()
    assert not images(history)
    history.correct_image(NEW)
    recover_without_repairs(history)
    assert images(history) == {NEW}
