"""CCFNetwork objects in every phase, with the health that deployment tools must report for each."""

import copy
import functools
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any

from ccf_operator.api.crd import INITIAL_STATUS
from ccf_operator.controller.network_object import to_wire
from ccf_operator.domain.decide import decide
from ccf_operator.domain.observation import SpecReferences
from model.site_history import Site, active_site
from model.world import World
from support.cli.phases import WORLDS


@dataclass(frozen=True)
class Case:
    """A network, its expected health in kstatus and Argo CD, and whether `kubectl wait` for Ready returns."""

    name: str
    make: Callable[[], World | Site]
    kstatus: str
    argocd: str
    ready: bool = False
    change: Callable[[dict[str, Any]], None] = lambda _: None


def _inputs_missing() -> World:
    world = World()
    observed = replace(world.observe(), inputs=SpecReferences(problems=("ConfigMap constitution does not exist",)))
    world.status = decide(observed).status
    return world


def _start_failed() -> World:
    world = World()
    for _ in range(20):
        world.step()
        if world.pods:
            world.kill(*world.living())
            world.settle()
            return world
    raise AssertionError("no node was started")


def _lost_before_open() -> World:
    world = WORLDS["awaiting open"]()
    world.kill(*world.living())
    world.settle()
    return world


def _scaled(nodes: int) -> World:
    world = WORLDS["running"]()
    world.spec = world.spec.model_copy(update={"nodes": nodes})
    world.generation += 1
    world.settle()
    return world


def _one_unresponsive() -> World:
    world = WORLDS["running"]()
    led = world.primary_of(world.service)
    world.silence(next(name for name, pod in world.pods.items() if pod.process and pod.process.node_id != led))
    world.settle()
    world.now += timedelta(minutes=2)
    world.settle()
    return world


def _disabled() -> World:
    world = World(recovery={"mode": "Disabled"}).running()
    world.kill(*world.living())
    world.settle()
    return world


def _shares_awaited() -> World:
    world = WORLDS["awaiting members"]()
    world.vote()
    world.settle()
    return world


def _decrypting() -> World:
    world = WORLDS["awaiting members"]()
    world.vote()
    world.submit()
    world.settle()
    return world


def _deleting() -> World:
    world = WORLDS["running"]()
    world.deleting = True
    world.step()
    return world


def _is_deleted(of: dict[str, Any]) -> None:
    of["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"


def _is_changed(of: dict[str, Any]) -> None:
    of["metadata"]["generation"] += 1


def _has_no_status(of: dict[str, Any]) -> None:
    of["status"] = dict(INITIAL_STATUS)


def standby(*, outage: bool = False) -> Site:
    site = Site(active_site(nodes=1).bucket, "west", 1, standby=True)
    site.connection.is_down = outage
    for _ in range(8):
        site.reconcile()
    return site


CASES = (
    Case("unseen", World, "InProgress", "Progressing", change=_has_no_status),
    Case("inputs missing", _inputs_missing, "InProgress", "Progressing"),
    Case("awaiting open", WORLDS["awaiting open"], "InProgress", "Suspended"),
    Case("start failed", _start_failed, "Failed", "Degraded"),
    Case("lost before open", _lost_before_open, "Failed", "Degraded"),
    Case("running", WORLDS["running"], "Current", "Healthy", ready=True),
    Case("changed and not seen yet", WORLDS["running"], "InProgress", "Progressing", ready=True, change=_is_changed),
    Case("more nodes wanted", lambda: _scaled(4), "InProgress", "Healthy"),
    Case("fewer nodes wanted", lambda: _scaled(1), "InProgress", "Healthy", ready=True),
    Case("one node ended", WORLDS["degraded"], "InProgress", "Healthy"),
    Case("one node silent", _one_unresponsive, "InProgress", "Progressing"),
    Case("quorum suspected", WORLDS["suspected"], "Failed", "Degraded"),
    Case("recovering", WORLDS["recovering"], "InProgress", "Progressing"),
    Case("recovery disabled", _disabled, "Failed", "Degraded"),
    Case("approval required", WORLDS["awaiting approval"], "Failed", "Degraded"),
    Case("paused", WORLDS["paused"], "Failed", "Degraded"),
    Case("volumes found", WORLDS["volumes found"], "Failed", "Degraded"),
    Case("service offered", WORLDS["awaiting members"], "InProgress", "Suspended"),
    Case("shares awaited", _shares_awaited, "InProgress", "Suspended"),
    Case("decrypting", _decrypting, "InProgress", "Progressing"),
    Case("standby", standby, "Current", "Healthy", ready=True),
    Case("standby without its archive", lambda: standby(outage=True), "Failed", "Degraded"),
    Case("deleting", _deleting, "Terminating", "Progressing", change=_is_deleted),
)


@functools.cache
def _build_object(case: Case) -> dict[str, Any]:
    world = case.make()
    made = {
        "apiVersion": "ccf.dev/v1alpha1",
        "kind": "CCFNetwork",
        "metadata": {"name": "bank", "namespace": "default", "generation": world.generation},
        "spec": world.spec.model_dump(mode="json", by_alias=True, exclude_none=True),
        "status": to_wire(world.status),
    }
    case.change(made)
    return made


def object_of(case: Case) -> dict[str, Any]:
    """Return the network as the API server returns it."""
    return copy.deepcopy(_build_object(case))
