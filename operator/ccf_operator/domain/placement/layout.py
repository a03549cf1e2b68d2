"""Compares placements of a network's nodes, and predicts which ones the scheduler accepts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence, Set

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.pod_settings import Spread
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.observation import HostView, Observation
from ccf_operator.domain.placement.spread import Crowding, best_spread, crowding
from ccf_operator.domain.placement.topology import room_per_domain, schedulable_hosts, spread_constraints, spread_keys
from ccf_operator.domain.volumes.attachment import other_hosts
from ccf_operator.model.labels import HOSTNAME, ZONE

Cost = tuple[Crowding, ...]
"""How crowded a placement is, by one measure after another. Smaller is better."""


class Layout:
    """The Kubernetes nodes that a network can use. A placement is a sequence of them, one for each CCF node."""

    def __init__(self, observation: Observation) -> None:
        pods = observation.spec.pods
        self._observation = observation
        self._is_exclusive = pods.host_spread is Spread.REQUIRED
        self._keys = [key for key in spread_keys(pods) if key != HOSTNAME or not self._is_exclusive]
        self._schedulable = {host.name: host for host in schedulable_hosts(observation)}
        self._room = room_per_domain(observation, ZONE)
        self._required = [one for one in spread_constraints(pods) if one.required]
        labelled = [it for it in observation.hosts or () if all(it.domain(one.key) for one in self._required)]
        self._domains = {one.key: {host.domain(one.key) for host in labelled} for one in self._required}

    @property
    def has_required_constraints(self) -> bool:
        """Whether a topology spread constraint can make a pod unschedulable."""
        return bool(self._required)

    def host(self, machine: str) -> HostView:
        """Return a Kubernetes node that a CCF node or a volume uses."""
        found = (self._observation.machines or {}).get(machine)
        labels = found.labels if found is not None else {}
        return HostView(machine, {key: labels[key] for key in self._keys if key in labels})

    def hosts_of(self, records: Iterable[NodeRecord]) -> dict[str, HostView]:
        """Return the Kubernetes node of each scheduled CCF node, by the name of the CCF node."""
        return {record.name: self.host(record.machine.name) for record in records if record.machine is not None}

    def free_hosts(self, occupied: Set[str], volume: VolumeRecord | None = None) -> list[HostView]:
        """Return the Kubernetes nodes on which a new CCF node can run, with only one of each interchangeable group.

        Kubernetes nodes without a zone are left out if others have one, because the scheduler ranks them last. With
        a `volume`, only those to which it can move are returned.
        """
        hosts = self._schedulable if volume is None else other_hosts(self._observation, volume)
        found = {
            (host.group, host.name if host.name in occupied else None): host
            for host in hosts.values()
            if host.schedulable
            if not (self._is_exclusive and host.name in occupied) and (host.domain(ZONE) or not self._room)
        }
        return list(found.values())

    def cost(self, placement: Sequence[HostView]) -> Cost:
        """Return how crowded the domains of each topology key are."""
        return tuple(crowding(_counts(placement, key)) for key in self._keys)

    def rollout_cost(self, kept: Sequence[HostView], old: Sequence[HostView], full: Set[str] = frozenset()) -> Cost:
        """Return the cost of a placement whose `old` nodes still have to be replaced, one at a time.

        The best spread that the rollout can still reach counts first, and the current spread second. They conflict if a
        zone cannot fit an extra node. Its old node must then leave before its new node can start. `full` holds the
        zones that are known to be full although they have a free Kubernetes node.
        """
        return self._outlook(kept, old, full), *self.cost([*kept, *old])

    def _outlook(self, kept: Sequence[HostView], old: Sequence[HostView], full: Set[str]) -> Crowding:
        counts, nodes = _counts(kept, ZONE), len(kept) + len(old)
        if not old:
            return crowding(counts)
        room = self._room - self._used_room(kept)
        next_zones = set(room - self._used_room(old)) - full
        ends = (best_spread(len(old) - 1, room - Counter([zone]), counts + Counter([zone])) for zone in next_zones)
        return min((crowding(end) for end in ends if end.total() == nodes), default=(nodes,))

    def _used_room(self, placement: Sequence[HostView]) -> Counter[str]:
        return _counts([host for host in placement if host.name in self._schedulable], ZONE)

    def admits(self, host: HostView, counted: Iterable[HostView]) -> bool:
        """Return whether the required constraints allow a pod on `host` if the scheduler counts the pods on `counted`.

        Like the scheduler, this ignores pods outside the node selector, and includes domains that are down or full.
        """
        eligible = [one for one in counted if self._matches_selector(one)] if self._required else []
        for constraint in self._required:
            counts, domain = _counts(eligible, constraint.key), host.domain(constraint.key)
            fewest = min((counts[one or ""] for one in self._domains[constraint.key]), default=0)
            if domain is None or counts[domain] + 1 - fewest > constraint.max_skew:
                return False
        return True

    def _matches_selector(self, host: HostView) -> bool:
        found = (self._observation.machines or {}).get(host.name)
        return found is None or self._observation.spec.pods.node_selector.items() <= found.labels.items()


def _counts(placement: Iterable[HostView], key: str) -> Counter[str]:
    """Count the nodes in each domain. All Kubernetes nodes without the label count as one domain."""
    return Counter(host.domain(key) or "" for host in placement)
