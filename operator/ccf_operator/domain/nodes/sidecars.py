"""This module keeps the sidecars of `spec.pods.sidecars` from affecting a network's availability.

A sidecar that outlives CCF keeps the pod's volume, quota and place on its Kubernetes node. A sidecar that is not
running makes the pod unready, which would remove a working node from the Services.

The readiness of an injected container always counts, because it may be a proxy that carries the node's traffic.
"""

from __future__ import annotations

from collections.abc import Iterator

from ccf_operator.api.node_status import NodeRecord, PodState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, LabelPod, StopSidecars
from ccf_operator.domain.nodes.liveness import is_selected_by_service
from ccf_operator.domain.observation import FINAL_PHASES, Observation, PodView, Terminated
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model import labels
from ccf_operator.model.text import printable_line

_LONGEST_CAUSE = 400


def services_ignore_readiness(observation: Observation) -> bool:
    """Return whether only labels must select the nodes for clients, because a serving node has a failed sidecar."""
    pods = (pod for pod in observation.pods.values() if pod.ready and is_selected_by_service(pod))
    return any(not sidecar.running for pod in pods for sidecar in pod.sidecars.values())


def sidecar_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects that stop the sidecars of terminated nodes, and that keep clients away from those pods."""
    ignores_readiness = services_ignore_readiness(context.observation)
    for record in context.status.nodes:
        pod = context.pod(record)
        if pod is None or pod.phase in FINAL_PHASES:
            continue
        if pod.sidecars and pod.ccf.terminated is not None and not (pod.deleting or pod.has_deadline):
            yield StopSidecars(pod=pod.name, uid=pod.uid)
        has_left = record.ended is not None or (record.stop is not None and pod.deleting)
        if ignores_readiness and has_left and labels.TRAFFIC in pod.labels:
            yield LabelPod(pod.name, pod.uid, ((labels.TRAFFIC, None),))


def may_await_sidecar_volume(context: ReadOnlyContext, joiner: NodeRecord) -> bool:
    """Return whether a joiner from before a node's failure may wait for a volume that a new joiner would not need."""
    pods = context.spec.pods
    for_ccf = {mount.name for mount in pods.volume_mounts}
    has_volume = any(volume.empty_dir is None and volume.name not in for_ccf for volume in pods.volumes)
    failures = (record.ended.at for record in context.status.nodes if record.joined_at and record.ended)
    return has_volume and joiner.state is PodState.ATTACHING and any(joiner.planned_at < at for at in failures)


def exited_sidecars(pod: PodView) -> dict[str, Terminated]:
    """Return the sidecars and injected containers that have exited permanently while CCF is running."""
    containers = {**pod.sidecars, **pod.others} if pod.ccf.running else {}
    return {
        name: container.terminated
        for name, container in containers.items()
        if container.terminated is not None and name not in pod.may_exit
    }


def describe_idle_containers(pod: PodView) -> str:
    """Describe the containers that have not started, including injected ones, and the sidecars that have exited."""
    sentences = []
    for name, view in pod.every_container.items():
        if view.waiting_reason is not None:
            cause = printable_line(view.waiting_message or view.waiting_reason, _LONGEST_CAUSE)
            sentences.append(f"Container {name} is waiting: {cause}")
        elif view.terminated is not None and name in pod.sidecars:
            sentences.append(f"Container {name} exited with code {view.terminated.exit_code}.")
    return join_sentences(*sentences)
