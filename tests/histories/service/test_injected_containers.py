"""A container that a webhook injects can fail. The kubelet never restarts it, because a node's pod never restarts."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.domain.observation import ContainerView, NotReady, Observation, PodView, Terminated
from model.governed import GovernedHistory
from model.steps.running_service import run_for
from model.steps.scenarios import names

EXITED = ContainerView(terminated=Terminated(1, "Error", "The control plane is unreachable."))


class InjectedHistory(GovernedHistory):
    """A network whose pods have the injected container `mesh`."""

    def __init__(self) -> None:
        super().__init__()
        self.exited_in: set[str] = set()
        """The pods in which the container has exited while CCF runs."""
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
        return pod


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
