"""What platforms do to a network: kubelets that reject, what is taken away or refused, and nodes that answer late."""

from __future__ import annotations

from collections.abc import Callable
from typing import get_args

from ccf_operator.api.ccf_settings import LogLevel
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain import effects as fx
from unit.simulation.history import History
from unit.simulation.kubernetes_model import CRASHING_IMAGE, IMAGE, IMAGES, Pod

REASONS = ("NodeAffinity", "UnexpectedAdmissionError", "Evicted", "Preempting")
"""Why kubelets give pods up."""

BROKEN_IMAGE = "ccf:7-not-there"
"""An image that cannot be pulled."""


def _chosen(pods: list[Pod], pick: int) -> list[Pod]:
    """One of them, or (from 24 on) those of one machine."""
    if not pods:
        return []
    one = pods[pick % len(pods)]
    return [pod for pod in pods if pod.machine == one.machine] if pick >= 24 else [one]


def _reject(history: History, pick: int, how: int) -> None:
    """A kubelet gives pods up; what they ran has ended or not, and it reports that at once, when asked to, or never."""
    pods = [p for p in history.cluster.pods.values() if p.machine and not p.terminal and not p.rejected]
    for pod in _chosen(pods, pick):
        history.cluster.reject(
            pod.name,
            REASONS[pick % len(REASONS)],
            runs_on=how % 2 == 0,
            reports=("now", "deleted", "deleted", "never")[how // 2],
        )


def _image(history: History, pick: int, how: int) -> None:
    """The image of the spec cannot be pulled any more, or (0) can be; more of the spec may change with it."""
    history.correct_image(BROKEN_IMAGE if how else IMAGE)
    history.spec = history.spec.model_copy(update={"log_level": LogLevel.DEBUG if pick % 2 else LogLevel.INFO})


def _delete_object(history: History, pick: int, how: int) -> None:
    """Somebody deletes what is not a pod and not a claim: a node's ConfigMap, or what clients are told."""
    if how % 2:
        history.lose_identity()
    elif names := sorted(history.cluster.config_maps):
        history.cluster.config_maps.discard(names[pick % len(names)])
        history.cluster.deleted_config_maps.add(names[pick % len(names)])


def _relabel(history: History, pick: int, how: int) -> None:
    """Somebody, or a webhook, takes labels off pods: one of them (0) all, or one label."""
    for pod in _chosen(list(history.cluster.pods.values()), pick):
        for key in sorted(pod.labels)[how - 1 : how] if how else list(pod.labels):
            del pod.labels[key]


def _take_finalizer(history: History, pick: int, how: int) -> None:
    """Somebody takes the finalizers off pods that the operator has seen, and that nobody deletes."""
    seen = {record.pod_uid for record in history.status.nodes}
    for pod in _chosen([pod for pod in history.cluster.pods.values() if pod.uid in seen and not pod.deleting], pick):
        pod.finalizer = False


def _cordon(history: History, pick: int, how: int) -> None:
    """Machines are cordoned (0: all, or none of them any more)."""
    for number, machine in enumerate(history.cluster.machines.values()):
        machine.cordoned = how > 0 and (not pick or bool((pick >> number) & 1))


def _cordon_one(history: History, pick: int) -> list[str]:
    """Cordon one machine; the names of its pods."""
    machines = list(history.cluster.machines.values())
    machine = machines[pick % len(machines)]
    machine.cordoned = True
    return [pod.name for pod in history.cluster.pods.values() if pod.machine == machine.name]


def _drain(history: History, pick: int, how: int) -> None:
    """A machine is drained by force: it is cordoned, and its pods are deleted."""
    for pod in _cordon_one(history, pick):
        history.delete_by_hand(pod)


def _evict(history: History, pick: int, how: int) -> None:
    """A machine is drained as kubectl does it: it is cordoned, and its pods are evicted as far as budgets allow."""
    for pod in _cordon_one(history, pick):
        history.evict(pod)


def _refuse_all(history: History, pick: int, how: int) -> None:
    """The API server refuses all that changes anything, or (0) nothing any more; events are published all the same."""
    every = frozenset(kind for kind in get_args(fx.Effect) if kind is not fx.PublishEvent)
    history.refused = every if how else frozenset()


def _conflicts(history: History, pick: int, how: int) -> None:
    """Status updates meet a conflict so many times: nothing of what was decided is done."""
    for _ in range(1 + how):
        history.reconcile(lost_update=True)


def _late_answers(history: History, pick: int, how: int) -> None:
    """Nodes answer only after a while; more than ten seconds is as good as never (0: at once)."""
    for number, pod in enumerate(history.processes()):
        if pod.process is not None and (pick >> (number % 5)) & 1:
            pod.process.answers_after = (0.0, 3.0, 6.0, 9.5, 14.0)[how % 5]


def _new_image(history: History, pick: int, how: int) -> None:
    """The spec names another image that works, or (0) the first one again."""
    history.correct_image(IMAGES[how % len(IMAGES)])


def _crashing_image(history: History, pick: int, how: int) -> None:
    """The spec names an image whose nodes give up as soon as they start."""
    history.correct_image(CRASHING_IMAGE)


def _abort(history: History, pick: int, how: int) -> None:
    """A person goes back to the image of before, as `kubectl ccf rollout abort` does."""
    rollout = history.status.rollout
    if rollout is not None and rollout.phase is not RolloutPhase.COMPLETE:
        history.correct_image(rollout.previous.image)


def _resume(history: History, pick: int, how: int) -> None:
    """A person has the new nodes tried again, whatever has become of them."""
    history.roll_out(paused=False, resumed_at=history.now.isoformat())


def _replace(history: History, pick: int, how: int) -> None:
    """A person wants some nodes replaced by new ones, though nothing is known to be wrong with them."""
    history.roll_out(replace=[pod.name for pod in _chosen(history.processes(), pick)])


def _pause(history: History, pick: int, how: int) -> None:
    """A person wants no node replaced that is well, or (0) does not mind any more."""
    history.roll_out(paused=how > 0)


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
}
