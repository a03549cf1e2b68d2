"""A sidecar that cannot start holds a rollout, but no recovery and no replacement of a failed node."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.api.node_status import PodState
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.effects import CreateNode, Effect
from ccf_operator.render.node_spec import order
from ccf_operator.render.pod import pod as render_pod
from histories.search import SEARCH
from histories.service.events import Event, apply_events, events
from histories.service.platform_events import EXITED, MISSING_SECRET, SLOW_PULL, set_sidecar
from histories.service.replacements import (
    drain,
    lags,
    phase_of,
    recover_without_repairs,
    serves_for,
    serves_until_rolled_out,
)
from model.governed import GovernedHistory, opened
from model.history import INPUTS, History
from model.kubernetes_model import CRASHING_IMAGE, IMAGE
from model.steps.running_service import backups, primary, wait
from model.steps.scenarios import assert_writes_commit, heal_and_assert_healthy, kill, names, reconcile_until
from support.specs.additions import PODS
from support.specs.effective import effective_spec
from support.specs.orders import NETWORK, PLATFORM


def protection(history: History) -> str:
    return next(condition.reason for condition in history.status.conditions if condition.type == "EvictionProtected")


def with_typo(nodes: int = 3) -> GovernedHistory:
    history = opened(nodes)
    set_sidecar(history, "exporter", MISSING_SECRET)
    wait(history, 8)
    return history


@pytest.mark.parametrize("nodes", [1, 2, 3])
def test_missing_secret_stops_the_rollout_before_a_node_is_trusted(nodes: int) -> None:
    history = with_typo(nodes)
    assert history.trusted() == opened(nodes).trusted()
    assert (history.status.reason, protection(history)) == ("RolloutStopped", "Protected")


def test_members_are_not_asked_to_trust_a_pending_pod(wording) -> None:
    history = History()
    history.run_to_completion()
    set_sidecar(history, "exporter", MISSING_SECRET)
    wait(history, 8)
    assert history.requires_action(ActionKind.END_ROLLOUT)
    assert len(history.status.rollout.waiting) == 1
    assert f"{history.status.rollout.message}\n{history.status.next_step}" == wording


@pytest.mark.parametrize("sidecar", ["exporter", "agent", None], ids=["secret created", "corrected", "aborted"])
def test_stopped_rollout_completes_after_the_fix(sidecar: str | None) -> None:
    history = with_typo()
    set_sidecar(history, sidecar)
    serves_until_rolled_out(history)
    wait(history)
    assert [next(iter(pod.sidecars), None) for pod in history.processes()] == [sidecar] * 3
    assert protection(history) == "Protected"


def test_slow_sidecar_only_delays_the_rollout() -> None:
    history = opened()
    set_sidecar(history, "exporter", SLOW_PULL)
    wait(history)
    history.pass_time(7200)
    wait(history)
    assert phase_of(history) is RolloutPhase.STARTING_NODE
    set_sidecar(history, "exporter")
    serves_until_rolled_out(history)


def test_no_old_node_is_removed_after_the_members_trust_the_pending_pod() -> None:
    history = with_typo()
    history.ccf.change_nodes(primary(history), history.trusted() | set(history.status.rollout.waiting))
    wait(history)
    assert len(history.trusted()) == 4
    set_sidecar(history, "agent")
    wait(history, 2)
    assert protection(history) == "Protected", "the Pending pod leaves first"


def test_failed_node_is_replaced_and_evictions_keep_the_quorum() -> None:
    history = with_typo()
    kill(history, backups(history)[0].pod)
    wait(history, 12)
    assert (history.status.ready_nodes, protection(history)) == ("3/3", "PodNotRunning")
    assert sum(history.evict(record.name) for record in history.status.joined_nodes()) == 1
    history.pass_time(1)
    assert_writes_commit(history)


def test_unhealthy_node_is_replaced_while_the_rollout_is_stopped() -> None:
    history = with_typo()
    slow = backups(history)[-1]
    healthy = history.trusted() - {slow.node_id}
    lags(history, slow.pod)
    serves_for(history, minutes=15)
    assert history.trusted() & opened().trusted() == healthy


def test_scaling_down_removes_the_pending_pod_and_keeps_the_protected_ones() -> None:
    history = with_typo()
    kill(history, backups(history)[0].pod)
    wait(history, 12)
    history.spec = history.spec.model_copy(update={"nodes": 1})
    wait(history, 12)
    assert (len(history.trusted()), protection(history)) == (1, "Protected")


class MissingVolume(GovernedHistory):
    """No Secret exists. The kubelet starts no container of a pod that requires one as a volume."""

    def carry_out(self, effect: Effect, status: NetworkStatus) -> None:
        if isinstance(effect, CreateNode) and effect.node not in self.cluster.pods:
            volumes = render_pod(order(PLATFORM, NETWORK, self.spec, status, INPUTS, effect.node))["spec"]["volumes"]
            if any("secret" in volume and not volume["secret"].get("optional") for volume in volumes):
                self.cluster.sticks.append(PodState.ATTACHING)
        super().carry_out(effect, status)


@pytest.mark.parametrize("has_failed_node", [False, True])
def test_missing_volume_of_a_sidecar_holds_a_rollout_but_no_repair(has_failed_node: bool) -> None:
    history = MissingVolume()
    history.run_to_completion()
    before = history.trusted()
    history.spec = history.spec.model_copy(update={"pods": history.spec.pods.model_validate(PODS)})
    wait(history)
    if has_failed_node:
        kill(history, backups(history)[0].pod)
    wait(history, 12)
    assert (history.status.ready_nodes, len(history.trusted() - before)) == ("3/3", int(has_failed_node))


def test_drain_finishes_while_the_rollout_is_stopped() -> None:
    history = with_typo()
    drain(history, history.cluster.pods[backups(history)[0].pod].machine or "", least=2)


@pytest.mark.parametrize("has_replaced_a_node", [False, True])
def test_recovery_omits_a_sidecar_that_has_never_started(has_replaced_a_node: bool) -> None:
    history = with_typo()
    if has_replaced_a_node:
        kill(history, backups(history)[0].pod)
        wait(history, 12)
    kill(history)
    recover_without_repairs(history)
    wait(history, 12)
    assert (history.status.reason, protection(history)) == ("RolloutStopped", "Protected")
    set_sidecar(history, "exporter")
    serves_until_rolled_out(history)


def test_recovery_does_not_complete_the_rollout_of_a_missing_volume() -> None:
    history = MissingVolume()
    history.run_to_completion()
    history.spec = history.spec.model_copy(update={"pods": history.spec.pods.model_validate(PODS)})
    wait(history)
    kill(history)
    recover_without_repairs(history)
    wait(history)
    assert (history.status.ready_nodes, phase_of(history)) == ("3/3", RolloutPhase.STARTING_NODE)


def edit(history: History, **fields: object) -> None:
    history.spec = effective_spec(history.spec.model_dump(by_alias=True, exclude_defaults=True) | fields)
    history.generation += 1


class CrashingSettings(GovernedHistory):
    """CCF crashes in each new pod for whose spec `crashes` is true."""

    def __init__(self, crashes) -> None:
        super().__init__()
        self.crashes_with = lambda _: False
        self.run_to_completion()
        self.crashes_with = crashes

    def carry_out(self, effect: Effect, status: NetworkStatus) -> None:
        if isinstance(effect, CreateNode) and effect.node not in self.cluster.pods:
            planned = order(PLATFORM, NETWORK, self.spec, status, INPUTS, effect.node).spec
            self.cluster.spoiled = {planned.image: CRASHING_IMAGE} if self.crashes_with(planned) else {}
        super().carry_out(effect, status)


def test_blocked_recovery_uses_a_corrected_setting_while_a_sidecar_is_untried() -> None:
    history = CrashingSettings(lambda spec: history.status.attempt is not None and not spec.env)
    set_sidecar(history, "exporter", MISSING_SECRET)
    wait(history)
    kill(history)
    wait(history, 20)
    assert history.status.reason == "NothingRecovered"
    edit(history, env=[{"name": "NEEDED", "value": "1"}])
    recover_without_repairs(history)
    assert not any(pod.sidecars for pod in history.processes())


@pytest.mark.parametrize("reconciles", [0, 20], ids=["before the recovery", "while it is blocked"])
def test_recovery_tries_a_new_sidecar_if_ccf_fails_without_it(reconciles: int) -> None:
    history = CrashingSettings(lambda spec: not spec.pods.sidecars)
    kill(history)
    wait(history, reconciles)
    set_sidecar(history, "agent")
    wait(history, 20)
    recover_without_repairs(history)
    assert {tuple(pod.sidecars) for pod in history.processes()} == {("agent",)}


@pytest.mark.parametrize(
    "crashes", [lambda spec: spec.env, lambda spec: not spec.pods.sidecars], ids=["bad variable", "needed sidecar"]
)
@pytest.mark.parametrize("image", [IMAGE, "ccf:8"])
def test_failed_node_is_replaced_if_the_spec_fails_without_its_new_sidecar(crashes, image: str) -> None:
    history = CrashingSettings(crashes)
    kill(history, backups(history)[0].pod)
    edit(history, image=image, ccfVersion="7.0.35", env=[{"name": "AGENT", "value": "1"}])
    set_sidecar(history, "agent")
    serves_for(history, minutes=15)
    assert history.status.ready_nodes == "3/3"


@pytest.mark.parametrize("image", [CRASHING_IMAGE, "ccf:mistyped", "ccf:8"])
def test_recovery_tries_a_needed_sidecar_with_the_previous_image(image: str) -> None:
    history = CrashingSettings(lambda spec: spec.env and not spec.pods.sidecars)
    kill(history)
    edit(history, image=image, ccfVersion="7.0.35", env=[{"name": "AGENT", "value": "1"}])
    set_sidecar(history, "agent")
    wait(history, 40)
    recover_without_repairs(history)
    assert {(pod.image, *pod.sidecars) for pod in history.processes()} == {(IMAGE, "agent")}


def test_recovery_tries_the_new_image_after_the_previous_one_fails_with_and_without_a_sidecar() -> None:
    history = CrashingSettings(lambda spec: spec.image == IMAGE)
    kill(history)
    edit(history, image="ccf:8", ccfVersion="7.0.35")
    set_sidecar(history, "agent")
    wait(history, 40)
    recover_without_repairs(history)
    assert {(pod.image, *pod.sidecars) for pod in history.processes()} == {("ccf:8", "agent")}


def test_repair_tries_a_needed_sidecar_with_the_previous_image() -> None:
    history = CrashingSettings(lambda spec: spec.env and not spec.pods.sidecars)
    kill(history, backups(history)[0].pod)
    edit(history, image="ccf:mistyped", env=[{"name": "AGENT", "value": "1"}])
    set_sidecar(history, "agent")
    serves_for(history, minutes=15)
    assert history.status.ready_nodes == "3/3"


def test_recovery_tries_a_new_sidecar_if_the_winner_crashes_without_it() -> None:
    history = opened()
    kill(history)
    set_sidecar(history, "agent")
    wait(history)
    winner = history.cluster.pods[history.status.attempt.winner.node]
    winner.image = CRASHING_IMAGE
    kill(history)
    wait(history)
    recover_without_repairs(history)
    assert {tuple(pod.sidecars) for pod in history.processes()} == {("agent",)}


def test_recovery_keeps_the_image_and_durability_that_joined_before_the_sidecar_was_added() -> None:
    history = opened()
    before = history.trusted()
    edit(history, image="ccf:8", ccfVersion="7.0.35", storage={"durability": "Synchronous"})
    reconcile_until(history, lambda: len(history.trusted() - before) >= 3, passes=600)
    set_sidecar(history, "exporter", MISSING_SECRET)
    wait(history, 10)
    kill(history)
    recover_without_repairs(history)
    nodes = history.status.live_nodes()
    assert {(node.image, node.durability and node.durability.mode) for node in nodes} == {("ccf:8", "Synchronous")}
    set_sidecar(history, "exporter")
    serves_until_rolled_out(history)


def test_recovery_does_not_restore_a_sidecar_that_was_corrected() -> None:
    history = GovernedHistory()
    set_sidecar(history, "exporter", MISSING_SECRET)
    history.settle()
    history.open()
    wait(history, 12)
    kill(history)
    set_sidecar(history, "agent")
    recover_without_repairs(history)
    assert not any(pod.awaits_sidecar for pod in history.processes())
    serves_until_rolled_out(history)
    assert {tuple(pod.sidecars) for pod in history.processes()} == {("agent",)}


def test_recovery_keeps_a_new_sidecar_that_has_started() -> None:
    history = opened()
    set_sidecar(history, "exporter")
    while history.trusted() <= opened().trusted() or history.status.fallback is not None:
        assert phase_of(history) is not RolloutPhase.COMPLETE
        history.reconcile()
    kill(history)
    recover_without_repairs(history)
    assert {tuple(pod.sidecars) for pod in history.processes()} == {("exporter",)}


def test_recovery_proceeds_and_a_rollout_corrects_its_pending_pods() -> None:
    history = opened()
    set_sidecar(history, "exporter")
    serves_until_rolled_out(history)
    set_sidecar(history, "exporter", MISSING_SECRET)
    kill(history)
    wait(history)
    assert (history.status.recoveries, protection(history)) == (0, "PodNotRunning")
    recover_without_repairs(history)
    wait(history)
    assert [pod.awaits_sidecar for pod in history.processes()] == [True] * 3
    set_sidecar(history, "agent")
    serves_until_rolled_out(history)
    assert protection(history) == "Protected"


def test_pending_pods_do_not_block_creation_scaling_or_their_own_replacement() -> None:
    history = GovernedHistory(1)
    set_sidecar(history, "exporter", MISSING_SECRET)
    history.settle()
    history.open()
    history.spec = history.spec.model_copy(update={"nodes": 3})
    wait(history, 12)
    history.roll_out(replace=names(history))
    serves_until_rolled_out(history)
    assert (history.status.ready_nodes, protection(history)) == ("3/3", "PodNotRunning")


def test_exited_sidecars_are_reported_and_allow_no_eviction() -> None:
    history = opened()
    set_sidecar(history, "exporter", EXITED)
    serves_until_rolled_out(history)
    assert protection(history) == "PodNotReady"
    assert not any(history.evict(record.name) for record in history.status.joined_nodes())


@SEARCH
@given(
    sequence=events("sidecar", "passes", "time", "kill", "evict", "nodes", "new image", "accept", "shares", most=20),
    nodes=st.sampled_from([1, 3, 4]),
)
def test_network_becomes_healthy_after_random_sidecar_faults(sequence: list[Event], nodes: int) -> None:
    history = with_typo(nodes)
    apply_events(history, sequence)
    heal_and_assert_healthy(history)


@SEARCH
@given(sequence=events("passes", "time", "kill", "evict", "nodes", "new image", "accept", "shares", most=12))
def test_network_becomes_healthy_after_random_faults_while_a_volume_is_missing(sequence: list[Event]) -> None:
    history = MissingVolume()
    history.run_to_completion()
    corrected = history.spec.pods
    history.spec = history.spec.model_copy(update={"pods": corrected.model_validate(PODS)})
    wait(history, 2)
    apply_events(history, sequence)
    history.spec = history.spec.model_copy(update={"pods": corrected})
    heal_and_assert_healthy(history)


@SEARCH
@given(sequence=events("passes", "time", "kill", "evict", "nodes", "new image", "accept", "shares", most=12))
def test_network_becomes_healthy_after_random_faults_while_ccf_needs_a_new_sidecar(sequence: list[Event]) -> None:
    history = CrashingSettings(lambda spec: spec.env and not spec.pods.sidecars)
    kill(history, backups(history)[0].pod)
    edit(history, env=[{"name": "AGENT", "value": "1"}])
    set_sidecar(history, "agent")
    apply_events(history, sequence)
    heal_and_assert_healthy(history)
