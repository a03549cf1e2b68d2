"""A container that a webhook injects can fail. The kubelet never restarts it, because a node's pod never restarts."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

from ccf_operator.api.node_status import Command, PodState
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.effects import Effect
from ccf_operator.domain.observation import ContainerView, NotReady, Observation, PodView, Terminated
from ccf_operator.domain.presentation.message import clock_time
from model.governed import GovernedHistory
from model.steps.running_service import run_for
from model.steps.scenarios import is_awaiting_members, kill, names

EXITED = ContainerView(terminated=Terminated(1, "Error", "The control plane is unreachable. " * 20))


class InjectedHistory(GovernedHistory):
    """A network whose pods have the injected container `mesh`."""

    def __init__(self) -> None:
        super().__init__()
        self.exited_in: set[str] = set()
        """The pods in which the container has exited while CCF runs."""
        self.init_fails_for: Command | None = None
        """The kind of node in whose new pods the container is an init container that fails."""
        self.watch()
        self.run_to_completion()
        self.write()

    def observe(self, between: Callable[[], object] = lambda: None) -> Observation:
        observation = super().observe(between)
        return replace(observation, pods={name: self._injected(pod) for name, pod in observation.pods.items()})

    def _injected(self, pod: PodView) -> PodView:
        if pod.name in self.exited_in:
            not_ready = NotReady("ContainersNotReady", "containers with unready status: [mesh]", pod.created_at)
            return replace(pod, others={"mesh": EXITED}, ready=False, not_ready=not_ready)
        if pod.phase == "Failed" and pod.ccf.terminated is None:
            return replace(pod, others={"mesh": EXITED})
        return pod

    def carry_out(self, effect: Effect, status: NetworkStatus) -> None:
        super().carry_out(effect, status)
        for pod in self.cluster.pods.values():
            if pod.record.command is self.init_fails_for and pod.process is None:
                pod.stuck = PodState.CREATING

    def pass_time(self, seconds: float) -> None:
        for pod in self.cluster.pods.values():
            pod.never_started |= pod.stuck is PodState.CREATING and pod.machine is not None
        super().pass_time(seconds)

    def repair_init_container(self) -> None:
        self.init_fails_for = None
        self.free_stuck()


def test_advised_replacement_restores_nodes_whose_injected_container_exited() -> None:
    history = InjectedHistory()
    history.exited_in = set(names(history))
    run_for(history, 60)
    assert history.status.ready_nodes == "0/3"
    assert {(one.reason, one.culprit) for one in history.status.obstacles} == {(ObstacleReason.SIDECAR_EXITED, "mesh")}
    assert "spec.rollout.replace" in history.status.next_step

    history.roll_out(replace=sorted(history.exited_in))
    run_for(history, 5 * 60)
    assert (history.status.ready_nodes, history.status.obstacles, history.status.history) == ("3/3", [], [])


def test_candidates_start_within_five_minutes_after_an_injected_init_container_works_again() -> None:
    history = InjectedHistory()
    history.init_fails_for = Command.RECOVER
    kill(history)
    run_for(history, 20 * 60)
    retry_at = min(candidate.retry_at for candidate in history.status.attempt.candidates)
    assert retry_at <= history.now + timedelta(minutes=5)
    assert clock_time(retry_at) in history.status.next_step
    assert "injected container mesh" in history.status.message

    history.repair_init_container()
    run_for(history, 6 * 60)
    assert is_awaiting_members(history)


def test_status_shows_when_joiners_are_retried_after_an_injected_init_container_failed() -> None:
    history = InjectedHistory()
    history.init_fails_for = Command.JOIN
    kill(history)
    run_for(history, 8 * 60)
    assert clock_time(history.status.join_failures.last_at + timedelta(minutes=5)) in history.status.message
    assert "injected container mesh" in history.status.message

    history.repair_init_container()
    run_for(history, 6 * 60)
    assert len(history.status.joined_nodes()) == 3
