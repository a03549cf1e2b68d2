"""Builds networks in every phase by running the operator's decisions against a model of the cluster."""

import json
from collections.abc import Callable, Mapping
from copy import deepcopy
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import cache
from typing import Any

from ccf_operator.api.decision import Action
from ccf_operator.api.stored_status import to_stored
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.cli.cluster.network import Network, Pod
from model.history import History
from model.world import UID, World
from support.cli.kubectl_stub import Stub
from support.cli.pod_objects import pod_object


@dataclass(frozen=True)
class ObservedNetwork:
    """Holds the data that a command observes."""

    network: Network
    node_answers: Mapping[str, NodeAnswers]
    now: datetime


def network_object(world: World) -> dict[str, Any]:
    """Return the world's CCFNetwork as kubectl returns it."""
    status = to_stored(json.loads(world.status.model_dump_json(by_alias=True, exclude_none=True)))
    return {"metadata": {"name": "bank", "namespace": "prod", "uid": UID}, "spec": {}, "status": status}


def pod_objects(world: World) -> list[dict[str, Any]]:
    """Return the world's pods as kubectl returns them."""
    return [pod_object(pod, world.now) for pod in world.observe().pods.values()]


def put_network(kubectl: Stub, world: World) -> None:
    """Add the world's CCFNetwork and its pods. Without the pods, the plugin reports that the status is stale."""
    kubectl.put("ccfnetworks", network_object(world))
    for pod in pod_objects(world):
        kubectl.put("pods", pod)


def observe(world: World, *foreign: str) -> ObservedNetwork:
    """Observe a world one minute after its last step. `foreign` names pods that the operator did not create."""
    observation = world.observe()
    pods = {
        name: Pod(name, world.pods[name].uid, "10.0.0.1", world.pods[name].machine, name in observation.answers)
        for name in world.pods
    }
    pods |= {name: Pod(name, f"uid-{name}", "10.0.0.9", "machine-0", True) for name in foreign}
    spec = {"recovery": {"mode": world.spec.recovery.mode.value}}
    network = Network("bank", "default", UID, spec, world.status, pods)
    return ObservedNetwork(network, dict(observation.answers), world.now + timedelta(minutes=1))


def observe_history(history: History) -> ObservedNetwork:
    """Observe a history now, with its whole spec."""
    observation = history.observe()
    pods = {
        name: Pod(name, pod.uid, "10.0.0.1", pod.machine, name in observation.answers)
        for name, pod in history.cluster.pods.items()
    }
    spec = history.spec.model_dump(mode="json", by_alias=True, exclude_defaults=True)
    network = Network("bank", "default", history.cluster.network_uid, spec, history.status, pods)
    return ObservedNetwork(network, dict(observation.answers), history.now)


def creating() -> World:
    return World()


def awaiting_open() -> World:
    world = World()
    world.settle()
    return world


@cache
def _running() -> World:
    world = awaiting_open()
    world.open()
    world.settle()
    world.write(1200)
    world.settle()
    return world


def running() -> World:
    return deepcopy(_running())


def degraded() -> World:
    world = running()
    world.kill(world.serving()[0])
    world.settle()
    return world


def suspected() -> World:
    """Return a world in which two CCF nodes and their Kubernetes nodes are unreachable."""
    world = running()
    for name in world.serving()[:2]:
        world.history.cluster.disconnect_host(world.pods[name].machine or "")
    world.settle()
    world.now += timedelta(minutes=2)
    world.settle()
    return world


def not_answering() -> World:
    """Return a world in which two CCF nodes are unresponsive although their Kubernetes nodes are Ready."""
    world = running()
    world.silence(*world.serving()[:2])
    world.settle()
    world.now += timedelta(minutes=2)
    world.settle()
    return world


def recovering() -> World:
    world = running()
    world.kill(*world.serving()[:2])
    for _ in range(20):
        world.step()
        if world.status.attempt is not None and any(c.node for c in world.status.attempt.candidates):
            return world
    raise AssertionError("no candidate was started")


def awaiting_members() -> World:
    world = running()
    world.kill(*world.serving()[:2])
    world.settle()
    return world


def awaiting_approval() -> World:
    world = running()
    for name in sorted(world.claims)[1:]:
        del world.claims[name]
    world.kill(*world.living())
    world.settle()
    return world


def paused() -> World:
    world = awaiting_approval()
    assert world.status.attempt is not None
    world.decide(Action.ABORT, world.status.attempt.token, reason="wrong machines")
    world.settle()
    return world


def ending() -> World:
    """Return a world in which an administrator has started the recovery of a running service."""
    world = running()
    assert world.status.recovery_token is not None
    world.decide(Action.START, world.status.recovery_token, reason="drill of March")
    world.step()
    return world


def volumes_found() -> World:
    world = running()
    world.delete()
    world.settle()
    world.recreate()
    world.settle()
    return world


def volumes_being_read() -> World:
    """Return a world in which the PVCs have no annotations and two of their Kubernetes nodes are unreachable."""
    world = running()
    world.delete()
    world.forget_annotations()
    for volume in sorted(world.claims)[:2]:
        world.machines[world.claims[volume].machine or ""].cut = True
    world.recreate()
    world.settle()
    return world


def recovered() -> World:
    world = awaiting_members()
    world.accept()
    world.settle()
    return world


WORLDS: dict[str, Callable[[], World]] = {
    "creating": creating,
    "awaiting open": awaiting_open,
    "running": running,
    "degraded": degraded,
    "suspected": suspected,
    "recovering": recovering,
    "awaiting members": awaiting_members,
    "awaiting approval": awaiting_approval,
    "recovered": recovered,
    "paused": paused,
    "ending": ending,
    "volumes found": volumes_found,
    "volumes being read": volumes_being_read,
}
