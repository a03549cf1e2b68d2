"""Builds the stages of an outage in which two of three hosts go off after they alone have committed transactions."""

from copy import deepcopy
from datetime import timedelta
from functools import cache

from ccf_operator.api.decision import Action
from ccf_operator.ccf.versions.releases import NEWEST
from model.world import World

RETURNING_HOST, DESTROYED_HOST = "m0", "m1"
SHARED_WRITES, UNSHARED_WRITES = 72, 52
"""With these numbers, the ledgers end at the same TxIDs as those in tests/fixtures/ccf/ledgers/lagging."""

UNATTENDED = {
    "storage": {"durability": "Synchronous"},
    "recovery": {"fenceStuckQuorumAfter": "2m", "standingApproval": {"allVolumesVerified": True}},
}
"""The recovery settings of `kubectl ccf init --unattended`."""


def _wait(world: World, minutes: int) -> None:
    world.settle()
    world.now += timedelta(minutes=minutes)
    world.settle()


@cache
def _hosts_off() -> World:
    world = World(ccfVersion=str(NEWEST), **UNATTENDED).running()
    world.write(SHARED_WRITES)
    world.settle()
    hosts = (RETURNING_HOST, DESTROYED_HOST)
    for _ in range(UNSHARED_WRITES):
        world.history.write(to=[name for name, pod in world.pods.items() if pod.machine in hosts])
    for host in hosts:
        world.history.cluster.power_off(host)
    _wait(world, minutes=1)
    return world


def hosts_off() -> World:
    return deepcopy(_hosts_off())


def recovered_after_one_host_returned() -> World:
    """Return the world after one host has booted and the other was tainted. It waits for the members."""
    world = hosts_off()
    world.history.cluster.power_on(RETURNING_HOST)
    world.settle()
    world.history.cluster.declare_host_lost(DESTROYED_HOST, deleted=False, lingers=False)
    _wait(world, minutes=11)
    return world


def both_hosts_tainted() -> World:
    """Return the world after both hosts were tainted and the wait for their volumes is over."""
    world = hosts_off()
    for host in (RETURNING_HOST, DESTROYED_HOST):
        world.history.cluster.declare_host_lost(host, deleted=False, lingers=False)
    _wait(world, minutes=11)
    return world


def reopened_with_approved_loss() -> World:
    world = both_hosts_tainted()
    world.decide(Action.APPROVE, world.attempt.token, reason="Two disks are destroyed")
    world.settle()
    world.accept()
    world.settle()
    return world
