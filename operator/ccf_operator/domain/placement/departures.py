"""Chooses which of several removable nodes leaves, so that the remaining nodes are spread."""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import HostView
from ccf_operator.domain.placement.layout import Cost, Layout
from ccf_operator.model.labels import ZONE


@dataclass(frozen=True)
class Outgoing:
    """The names of the nodes that a rollout still has to replace. Any one of `candidates` may leave next."""

    old: frozenset[str] = frozenset()
    candidates: tuple[str, ...] = ()


def cost_after(
    layout: Layout, hosts: Mapping[str, HostView], leaving: str | None, old: Set[str], full: Set[str] = frozenset()
) -> Cost:
    """Return the cost of the placement that remains when a node has left. `hosts` is keyed by CCF node name."""
    kept = [host for name, host in hosts.items() if name != leaving and name not in old]
    remaining = [host for name, host in hosts.items() if name != leaving and name in old]
    freed = {host.domain(ZONE) for name, host in hosts.items() if name == leaving}
    return layout.rollout_cost(kept, remaining, {zone for zone in full if zone not in freed})


def best_to_replace(context: ReadOnlyContext, trusted: Set[str], outgoing: Outgoing) -> tuple[str, ...]:
    """Return the candidates whose removal leaves the best spread, given where the rollout's extra node is scheduled.

    All candidates are returned while there is no such node.
    """
    members = [
        record
        for record in context.status.live_nodes()
        if record.stop is None and (record.node_id in trusted or record.joined_at is None)
    ]
    if context.observation.hosts is None or len(members) != context.spec.nodes + 1:
        return outgoing.candidates
    layout = Layout(context.observation)
    hosts = layout.hosts_of(members)
    if len(hosts) < len(members):
        return outgoing.candidates
    full = _zones_without_room(max(members, key=lambda record: record.planned_at))
    costs = {name: cost_after(layout, hosts, name, outgoing.old, full) for name in outgoing.candidates}
    return tuple(name for name, cost in costs.items() if cost == min(costs.values()))


def _zones_without_room(joiner: NodeRecord) -> frozenset[str]:
    """Return the zones in which a joiner should have been scheduled, but was not."""
    if joiner.placement is None or joiner.machine is None:
        return frozenset()
    placement, zone = joiner.placement, joiner.machine.zone
    missed = [] if zone in placement.zones else placement.zones
    return frozenset(one for one in (*placement.full_zones, *missed) if one != zone)


def removal_order(context: ReadOnlyContext, trusted: Set[str], groups: Sequence[Sequence[str]]) -> list[str]:
    """Return the CCF node IDs in `groups` in the order in which a network that scales down removes them.

    The groups keep their order. Within a group, the node whose removal leaves the best spread is next, or the earlier
    node if there is a tie. The nodes are therefore spread after any number of removals.
    """
    if context.observation.hosts is None or len(trusted) <= context.spec.nodes:
        return [node for group in groups for node in group]
    layout = Layout(context.observation)
    hosts = {
        record.node_id: layout.host(record.machine.name)
        for record in context.status.live_nodes()
        if record.node_id in trusted and record.machine is not None
    }
    order: list[str] = []
    for group in map(list, groups):
        while group:
            node = min(group, key=lambda one: layout.cost([host for other, host in hosts.items() if other != one]))
            order.append(node)
            group.remove(node)
            hosts.pop(node, None)
    return order
