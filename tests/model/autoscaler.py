"""An autoscaler that adds a host for a pending pod, and removes empty hosts."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta

from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import measure
from model.kubernetes_model import Violation

BOOT_TIME = timedelta(seconds=20)
IDLE_TIME = timedelta(seconds=60)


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
    _ordered: tuple[str, datetime] | None = None
    _empty_since: dict[str, datetime] = field(default_factory=dict)

    def tick(self, cluster, now):
        if self._ordered is None:
            pending = (pod for pod in cluster.pods.values() if pod.machine is None and not pod.deleting)
            zone = next((zone for pod in pending for zone in self._zones_for(cluster, pod)), None)
            self._ordered = (zone, now + BOOT_TIME) if zone else None
        elif now >= self._ordered[1]:
            cluster.add_host(self._ordered[0])
            self._ordered = None
        empty = (host for host in cluster.hosts() if cluster.machines[host].works and cluster.is_empty(host))
        self._empty_since = {host: self._empty_since.get(host, now) for host in empty}
        for host, since in self._empty_since.items():
            if now - since >= IDLE_TIME:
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
