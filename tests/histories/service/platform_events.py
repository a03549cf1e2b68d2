"""Platform events: rejected pods, deleted objects, refused requests and slow nodes."""

from collections.abc import Callable
from typing import get_args

from ccf_operator.api.ccf_settings import ExtraInterface, LogLevel
from ccf_operator.api.pod_additions import EnvironmentVariable, Sidecar
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain import effects as fx
from ccf_operator.domain.observation import ContainerView, Terminated
from ccf_operator.model.allowed_secrets import ALL_SECRETS, AllowedSecrets
from model.history import History
from model.kubernetes_model import CRASHING_IMAGE, IMAGE, IMAGES, Pod
from support.specs.additions import DEBUG, TOKEN

REASONS = ("NodeAffinity", "UnexpectedAdmissionError", "Evicted", "Preempting")
"""Reasons for which a kubelet rejects a pod."""

BROKEN_IMAGE = "ccf:7-not-there"
"""An image that cannot be pulled."""

MISSING_SECRET = ContainerView(waiting_reason="CreateContainerConfigError", waiting_message='secret "tpyo" not found')
SLOW_PULL = ContainerView(waiting_reason="ContainerCreating")
EXITED = ContainerView(terminated=Terminated(3, "Error"))


def _chosen(pods: list[Pod], pick: int) -> list[Pod]:
    """Return one pod, or all pods of one host if `pick` is at least 24."""
    if not pods:
        return []
    one = pods[pick % len(pods)]
    return [pod for pod in pods if pod.machine == one.machine] if pick >= 24 else [one]


def _reject(history: History, pick: int, how: int) -> None:
    """Reject pods. `how` selects whether they keep running, and when the kubelet reports their termination."""
    pods = [p for p in history.cluster.pods.values() if p.machine and not p.terminal and not p.rejected]
    for pod in _chosen(pods, pick):
        history.cluster.reject(
            pod.name,
            REASONS[pick % len(REASONS)],
            runs_on=how % 2 == 0,
            reports=("now", "deleted", "deleted", "never")[how // 2],
        )


def _image(history: History, pick: int, how: int) -> None:
    """Set an image that cannot be pulled, or a working one if `how` is 0. The log level can change too."""
    history.correct_image(BROKEN_IMAGE if how else IMAGE)
    history.spec = history.spec.model_copy(update={"log_level": LogLevel.DEBUG if pick % 2 else LogLevel.INFO})


def _delete_object(history: History, pick: int, how: int) -> None:
    """Delete a node's ConfigMap or the service identity ConfigMap."""
    if how % 2:
        history.lose_identity()
    elif names := sorted(history.cluster.config_maps):
        history.cluster.config_maps.discard(names[pick % len(names)])
        history.cluster.deleted_config_maps.add(names[pick % len(names)])


def _relabel(history: History, pick: int, how: int) -> None:
    """Remove one label from pods, or all labels if `how` is 0, as a user or a webhook can."""
    for pod in _chosen(list(history.cluster.pods.values()), pick):
        for key in sorted(pod.labels)[how - 1 : how] if how else list(pod.labels):
            del pod.labels[key]


def _take_finalizer(history: History, pick: int, how: int) -> None:
    """Remove the finalizers from pods that the operator has recorded and that are not being deleted."""
    seen = {record.pod_uid for record in history.status.nodes}
    for pod in _chosen([pod for pod in history.cluster.pods.values() if pod.uid in seen and not pod.deleting], pick):
        pod.finalizer = False


def _cordon(history: History, pick: int, how: int) -> None:
    """Cordon some hosts, or all if `pick` is 0. If `how` is 0, uncordon all hosts."""
    for number, machine in enumerate(history.cluster.machines.values()):
        machine.cordoned = how > 0 and (not pick or bool((pick >> number) & 1))


def _cordon_one(history: History, pick: int) -> list[str]:
    """Cordon one host, and return the names of its pods."""
    machines = list(history.cluster.machines.values())
    machine = machines[pick % len(machines)]
    machine.cordoned = True
    return [pod.name for pod in history.cluster.pods.values() if pod.machine == machine.name]


def _drain(history: History, pick: int, how: int) -> None:
    """Drain a host by force: cordon it and delete its pods."""
    for pod in _cordon_one(history, pick):
        history.delete_by_hand(pod)


def _evict(history: History, pick: int, how: int) -> None:
    """Drain a host as kubectl does: cordon it, and evict the pods that the PodDisruptionBudgets allow."""
    for pod in _cordon_one(history, pick):
        history.evict(pod)


def _refuse_all(history: History, pick: int, how: int) -> None:
    """Make the API server refuse every effect except Events, or none if `how` is 0."""
    every = frozenset(kind for kind in get_args(fx.Effect) if kind is not fx.PublishEvent)
    history.refused = every if how else frozenset()


def _conflicts(history: History, pick: int, how: int) -> None:
    """Run reconciles whose status writes conflict, so that none of their effects apply."""
    for _ in range(1 + how):
        history.reconcile(lost_update=True)


def _late_answers(history: History, pick: int, how: int) -> None:
    """Delay the nodes' responses, or remove the delay if `how` is 0. A delay above ten seconds times out."""
    for number, pod in enumerate(history.processes()):
        if pod.process is not None and (pick >> (number % 5)) & 1:
            pod.process.answers_after = (0.0, 3.0, 6.0, 9.5, 14.0)[how % 5]


def _new_image(history: History, pick: int, how: int) -> None:
    """Set another working image, or the initial image if `how` is even."""
    history.correct_image(IMAGES[how % len(IMAGES)])


def _crashing_image(history: History, pick: int, how: int) -> None:
    """Set an image whose nodes crash at startup."""
    history.correct_image(CRASHING_IMAGE)


def _abort(history: History, pick: int, how: int) -> None:
    """Return to the previous image, as `kubectl ccf rollout abort` does."""
    rollout = history.status.rollout
    if rollout is not None and rollout.phase is not RolloutPhase.COMPLETE:
        history.correct_image(rollout.previous.image)


def _resume(history: History, pick: int, how: int) -> None:
    """Resume the rollout, whatever happened to its new nodes."""
    history.roll_out(paused=False, resumed_at=history.now.isoformat())


def _replace(history: History, pick: int, how: int) -> None:
    """Request the replacement of some nodes, even if they are healthy."""
    history.roll_out(replace=[pod.name for pod in _chosen(history.processes(), pick)])


def _pause(history: History, pick: int, how: int) -> None:
    """Pause the replacement of healthy nodes, or unpause it if `how` is 0."""
    history.roll_out(paused=how > 0)


def use_secret(history: History, *, used: bool) -> None:
    """Add a variable from a Secret to the CCF container, or remove it."""
    history.spec = history.spec.model_copy(update={"env": [EnvironmentVariable.model_validate(TOKEN)] if used else []})
    history.generation += 1


def _secret(history: History, pick: int, how: int) -> None:
    """Change whether CCF uses a Secret, and whether the chart allows it."""
    use_secret(history, used=pick % 4 < 3)
    history.allowed_secrets = ALL_SECRETS if how % 2 else AllowedSecrets(())


def set_sidecar(history: History, name: str | None, fault: ContainerView | None = None) -> None:
    """Give the spec this sidecar, or none. It has the `fault` in every pod where it has not started yet."""
    sidecars = [Sidecar(name=name, image="exporter:1")] if name else []
    history.spec = history.spec.model_copy(update={"pods": history.spec.pods.model_copy(update={"sidecars": sidecars})})
    history.generation += 1
    history.cluster.sidecar_faults.pop(name or "", None)
    if name and fault:
        history.cluster.sidecar_faults[name] = fault


def _sidecar(history: History, pick: int, how: int) -> None:
    """Add, change or remove a sidecar, and break or repair it."""
    set_sidecar(history, ("exporter", "agent", None)[pick % 3], (MISSING_SECRET, SLOW_PULL, EXITED, None)[how % 4])


def _pattern(history: History, pick: int, how: int) -> None:
    """Set an endpoint pattern that CCF cannot compile, or a correct one if `how` is 0."""
    interface = ExtraInterface.model_validate(DEBUG | {"acceptedEndpoints": ["/app/{id}" if how else "/app/.*"]})
    history.spec = history.spec.model_copy(update={"extra_interfaces": [interface]})
    history.generation += 1


PLATFORM: dict[str, Callable[[History, int, int], None]] = {
    "reject": _reject,
    "image": _image,
    "delete object": _delete_object,
    "relabel": _relabel,
    "take finalizer": _take_finalizer,
    "cordon": _cordon,
    "drain": _drain,
    "evict": _evict,
    "refuse all": _refuse_all,
    "conflicts": _conflicts,
    "late answers": _late_answers,
    "new image": _new_image,
    "crashing image": _crashing_image,
    "abort": _abort,
    "resume": _resume,
    "replace": _replace,
    "pause": _pause,
    "sidecar": _sidecar,
    "pattern": _pattern,
    "secret": _secret,
}
