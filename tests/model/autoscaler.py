"""An autoscaler that adds a host for each pending pod, and removes empty hosts."""

from dataclasses import dataclass, field
from datetime import datetime, timedelta

from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import measure
from model.kubernetes_model import Violation

SCAN_DELAY = timedelta(seconds=10)
"""How long a pod is pending before the autoscaler orders a host for it."""
IDLE_TIME = timedelta(seconds=60)


@dataclass(frozen=True)
class _Order:
    zone: str
    ready_at: datetime


@dataclass
class Autoscaler:
    """If several zones suit a pod, it chooses the one with the most CCF nodes."""

    follows_preferences: bool
    """Whether it treats the most preferred zones of a pod as required. Otherwise it reads only the required terms."""
    ignores_named_hosts: bool = False
    """Whether it adds no host for a pod that prefers one by name, like Karpenter before 1.5."""
    zones: str = "abc"
    sold_out: set[str] = field(default_factory=set)
    """The zones in which the cloud has no VMs left."""
    boot_seconds: int = 20
    """How long a new host takes to accept pods. In a real cloud, that is up to five minutes."""
    fills_empty_hosts: bool = False
    """Whether other workloads take all the room on a host that the network has left, so that the host stays."""
    _orders: list[_Order] = field(default_factory=list)
    _empty_since: dict[str, datetime] = field(default_factory=dict)

    def tick(self, cluster, now):
        self._order_hosts(cluster, now)
        for order in [order for order in self._orders if now >= order.ready_at]:
            cluster.add_host(order.zone)
            self._orders.remove(order)
        self._remove_idle_hosts(cluster, now)

    def _order_hosts(self, cluster, now):
        """Order a host for each pending pod that no booting host suits. An order stays even if its pod is deleted."""
        unclaimed = list(self._orders)
        for pod in cluster.pods.values():
            if pod.machine is not None or pod.deleting or now - pod.created_at < SCAN_DELAY:
                continue
            zones = self._zones_for(cluster, pod)
            if (booting := next((order for order in unclaimed if order.zone in zones), None)) is not None:
                unclaimed.remove(booting)
            elif zones:
                self._orders.append(_Order(zones[0], now + timedelta(seconds=self.boot_seconds)))

    def _remove_idle_hosts(self, cluster, now):
        """Other workloads keep a full host, although it has no pod of the network."""
        working = (host for host in cluster.hosts() if cluster.machines[host].works)
        empty = (host for host in working if cluster.is_empty(host) and host not in cluster.full)
        self._empty_since = {host: self._empty_since.get(host, now) for host in empty}
        for host, since in self._empty_since.items():
            if self.fills_empty_hosts and any(claim.machine == host for claim in cluster.claims.values()):
                cluster.full.add(host)
            elif now - since >= IDLE_TIME:
                cluster.remove_host(host)

    def _zones_for(self, cluster, pod):
        if self.ignores_named_hosts and pod.record.preferred_host is not None:
            return []
        zones = [zone for zone in self.zones if zone not in self.sold_out and cluster.fits_new_host(pod, zone)]
        if self.follows_preferences and (preferred := cluster.preferred_zones(pod)):
            is_bound = pod.volume in cluster.claims and cluster.claims[pod.volume].machine is not None
            zones = [zone for zone in zones if is_bound or zone in preferred]
        used = [cluster.zone(other.machine) for other in cluster.pods.values() if other.machine]
        return sorted(zones, key=used.count, reverse=True)


def is_placement_alert_due(history):
    """Return whether the metrics meet the expression of CCFPlacementAtRisk for zones."""
    samples = measure(ReadOnlyContext(history.observe(), history.status))
    zone = {sample.metric: sample.value for sample in samples if sample.labels.get("domain") == "zone"}
    return zone.get("ccf_network_survives_loss") == 0 and zone["ccf_network_survival_expected"] == 1


def check_spread_or_alert(history):
    """Check a settled network of three nodes that began in three zones."""
    if history.spread() == [1, 1, 1]:
        return
    autoscaler = history.cluster.autoscaler
    if autoscaler.follows_preferences and not autoscaler.sold_out:
        raise Violation(f"the nodes are spread as {history.spread()}, although every zone could get a host")
    if not is_placement_alert_due(history):
        raise Violation(f"the nodes are spread as {history.spread()}, and no alert fires")
