"""Finds the failure domains whose loss a service survives, and whether moving nodes could improve that."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from ccf_operator.api.confidential import FIXED_ZONE
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.placement_status import FailureDomain
from ccf_operator.api.pod_settings import Spread
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.records import trusted_node_ids
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.placement.best_zones import best_zones, has_narrowed
from ccf_operator.domain.placement.spread import best_spread, critical_domains, nodes_per_domain
from ccf_operator.domain.placement.topology import domain_of, schedulable_hosts
from ccf_operator.domain.quorum.node_verdict import adds_fault_tolerance
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.quorum.service import view_recorded_service
from ccf_operator.model.labels import HOSTNAME, ZONE

_KEYS = {FailureDomain.HOST: HOSTNAME, FailureDomain.ZONE: ZONE}

_FEWEST_USEFUL_ZONES = 3
"""No placement in fewer zones, or of fewer nodes, survives the loss of a zone."""


@dataclass(frozen=True)
class Exposure:
    """How the loss of one domain of a kind, such as one zone, would affect the service."""

    survives: bool | None
    """Whether a quorum remains whichever domain is lost. It is None if that depends on a node in an unknown domain."""
    critical: tuple[str, ...] = ()
    """The domains whose loss would cost the quorum."""
    movable: tuple[str, ...] = ()
    """The nodes in those domains, if the cluster has room for a placement that survives. Otherwise it is empty."""


@dataclass(frozen=True)
class Outlook:
    """The exposure of a running service. `unavailable` counts its trusted nodes that cannot vote."""

    exposures: Mapping[FailureDomain, Exposure]
    unavailable: int
    zones: Counter[str] | None
    """The number of voting nodes in each zone, or None if the zone of any is unknown."""

    @property
    def improvable(self) -> FailureDomain | None:
        """The kind of domain to rebalance for. Hosts come first, because the loss of a zone includes its hosts."""
        return next((domain for domain, exposure in self.exposures.items() if exposure.movable), None)


def placement_outlook(context: ReadOnlyContext) -> Outlook | None:
    """Return the outlook of the open service, or None while it is not known to have a quorum."""
    status, trusted = context.status, trusted_node_ids(context.status)
    is_running = status.service.opened_at is not None and status.attempt is None and status.outdated is None
    has_quorum = status.quorum.verdict in (Verdict.HEALTHY, Verdict.DEGRADED)
    if not (is_running and has_quorum and trusted) or context.observation.deleting:
        return None
    observed = view_recorded_service(context)
    members = (record for record in status.live_nodes() if record.node_id in trusted)
    voters = [record for record in members if adds_fault_tolerance(context, observed, record)]
    if not voters:
        return None
    exposures = {domain: _exposure(context.observation, voters, len(trusted), key) for domain, key in _KEYS.items()}
    zones = nodes_per_domain(_place(context.observation, record, ZONE) for record in voters)
    return Outlook(exposures, len(trusted) - len(voters), zones if zones.total() == len(voters) else None)


def updated_best_zones(context: ReadOnlyContext, outlook: Outlook | None) -> dict[str, int]:
    """Return the spread to remember. Only a complete network, without an extra node, can replace the record."""
    if outlook is None or outlook.zones is None or outlook.zones.total() != context.spec.nodes:
        return context.status.placement.best_zones
    best = best_zones(context)
    return dict(sorted((best if has_narrowed(context.spec, best, outlook.zones) else outlook.zones).items()))


def lost_zones(context: ReadOnlyContext, outlook: Outlook) -> list[str]:
    """Return the zones that a network at risk has lost nodes in, if it once ran in three or more."""
    best = best_zones(context)
    if outlook.zones is None or outlook.exposures[FailureDomain.ZONE].survives:
        return []
    if min(len(best), context.spec.nodes) < _FEWEST_USEFUL_ZONES:
        return []
    return sorted(best - outlook.zones) if has_narrowed(context.spec, best, outlook.zones) else []


def is_survival_expected(context: ReadOnlyContext, outlook: Outlook, domain: FailureDomain) -> bool:
    """Return whether the spec requires surviving the loss of one domain, or the cluster allows a placement that does.

    A zone that the network has lost still counts as part of the cluster, until the spec accepts fewer zones.
    """
    exposure = outlook.exposures[domain]
    if exposure.survives or exposure.movable or is_required(context.spec, domain):
        return True
    needed = domains_needed(context.spec.nodes)
    has_enough_zones = needed is not None and len(best_zones(context)) >= needed
    return domain is FailureDomain.ZONE and has_enough_zones and bool(lost_zones(context, outlook))


def _exposure(observation: Observation, voters: Sequence[NodeRecord], nodes: int, key: str) -> Exposure:
    places = {record.name: _place(observation, record, key) for record in voters}
    counts, unavailable = nodes_per_domain(places.values()), nodes - len(voters)
    critical = tuple(critical_domains({domain: count + unavailable for domain, count in counts.items()}, nodes))
    if None in places.values():
        return Exposure(False if critical else None, critical)
    if not critical:
        return Exposure(True)
    wanted = observation.spec.nodes
    best = best_spread(wanted, counts + _free_room(observation, voters, key))
    if best.total() < wanted or critical_domains(best, wanted):
        return Exposure(False, critical)
    return Exposure(False, critical, tuple(name for name, place in places.items() if place in critical))


def _place(observation: Observation, record: NodeRecord, key: str) -> str | None:
    if key == ZONE and FIXED_ZONE in observation.spec.pods.annotations:
        return None
    return domain_of(observation, record.machine.name if record.machine is not None else None, key)


def _free_room(observation: Observation, voters: Sequence[NodeRecord], key: str) -> Counter[str]:
    """Count in each domain how many more nodes it could take. Free CPU and memory are unknown and do not count."""
    is_apart = observation.spec.pods.host_spread is Spread.REQUIRED
    absent = [record for record in observation.status.live_nodes() if record.absence is not None]
    taken = {_place(observation, record, HOSTNAME) for record in (*voters, *absent)} if is_apart else set()
    hosts = nodes_per_domain(host.domain(key) for host in schedulable_hosts(observation) if host.name not in taken)
    return hosts if is_apart else Counter(dict.fromkeys(hosts, observation.spec.nodes))


def is_better_placed(
    observation: Observation, new: NodeRecord, staying: Sequence[NodeRecord], domain: FailureDomain
) -> bool:
    """Return whether the service of `new` and the `staying` nodes survives the loss of the domain that `new` is in."""
    places = [_place(observation, record, _KEYS[domain]) for record in (new, *staying)]
    return places[0] is not None and places[0] not in critical_domains(nodes_per_domain(places), len(places))


def domains_needed(nodes: int) -> int | None:
    """Return how many domains a service needs to survive the loss of one, or None if it has too few nodes for that."""
    spare = nodes - majority(nodes)
    return -(-nodes // spare) if spare else None


def is_required(spec: CCFNetworkSpec, domain: FailureDomain) -> bool:
    """Return whether the spec requires spreading over this kind of domain, and has enough nodes to survive a loss."""
    if domains_needed(spec.nodes) is None:
        return False
    own = next((one for one in spec.pods.topology_spread_constraints if one.topology_key == _KEYS[domain]), None)
    is_constrained = own is not None and own.when_unsatisfiable == "DoNotSchedule"
    if domain is FailureDomain.HOST:
        return is_constrained or spec.pods.host_spread is Spread.REQUIRED
    return is_constrained if own is not None else spec.pods.zone_spread is Spread.REQUIRED
