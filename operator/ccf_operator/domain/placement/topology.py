"""Reads from the observation where the CCF nodes and their volumes are, and where new nodes can run."""

from __future__ import annotations

from collections import Counter
from typing import NamedTuple

from ccf_operator.api.pod_settings import Pods, Spread
from ccf_operator.domain.observation import HostView, Observation
from ccf_operator.model.labels import HOSTNAME, ZONE


class SpreadConstraint(NamedTuple):
    """A topology spread constraint of the node pods. If it is `required`, it can keep a pod from being scheduled."""

    key: str
    max_skew: int
    required: bool


def spread_constraints(pods: Pods) -> list[SpreadConstraint]:
    """Return the spec's topology spread constraints, plus one for zones unless the spec has its own."""
    own = [
        SpreadConstraint(one.topology_key, one.max_skew, one.when_unsatisfiable == "DoNotSchedule")
        for one in pods.topology_spread_constraints
    ]
    if any(one.key == ZONE for one in own):
        return own
    return [SpreadConstraint(ZONE, 1, pods.zone_spread is Spread.REQUIRED), *own]


def spread_keys(pods: Pods) -> tuple[str, ...]:
    """Return the topology keys to spread over, most important first: zones, the spec's own keys, and hosts."""
    own = (one.topology_key for one in pods.topology_spread_constraints)
    return (ZONE, *(key for key in own if key not in (ZONE, HOSTNAME)), HOSTNAME)


def domain_of(observation: Observation, machine: str | None, key: str) -> str | None:
    """Return the domain of a Kubernetes node, or None if it is unknown.

    For a CCF node, pass `record.machine.name`. For a volume, pass `volume.machine`, where it was last used.
    """
    if machine is None or key == HOSTNAME:
        return machine
    found = (observation.machines or {}).get(machine)
    return found.labels.get(key) if found is not None else None


def schedulable_hosts(observation: Observation) -> list[HostView]:
    """Return the Kubernetes nodes that accept new pods of the network, whether or not they already run one."""
    return [host for host in observation.hosts or () if host.schedulable]


def room_per_domain(observation: Observation, key: str) -> Counter[str]:
    """Return how many of the network's nodes each domain could hold, including those that it holds now.

    The operator does not know how much CPU and memory is free, so this is an upper limit.
    """
    each = 1 if observation.spec.pods.host_spread is Spread.REQUIRED else observation.spec.nodes
    room = Counter[str]()
    for host in schedulable_hosts(observation):
        if (domain := host.domain(key)) is not None:
            room[domain] += each
    return room
