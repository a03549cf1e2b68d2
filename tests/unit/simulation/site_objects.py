"""Backs up the objects and the volumes of a site, and restores them into an empty cluster, as Velero does."""

from __future__ import annotations

from copy import deepcopy
from dataclasses import dataclass

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.observation import DecisionView
from unit.simulation.kubernetes_model import Claim
from unit.simulation.site_history import Site


@dataclass(frozen=True)
class ClusterBackup:
    spec: CCFNetworkSpec
    status: NetworkStatus
    volumes: dict[str, Claim]
    decisions: tuple[DecisionView, ...]


def back_up(site: Site) -> ClusterBackup:
    return ClusterBackup(site.spec, site.status, deepcopy(site.cluster.claims), tuple(site.decisions))


def restore(site: Site, backup: ClusterBackup, *, with_status: bool) -> None:
    """Lose the cluster, and restore the CCFNetwork and the PVCs with new UIDs."""
    cluster = site.cluster
    for process in site.ccf.processes.values():
        process.terminate()
    for objects in cluster.pods, cluster.scanners, site.deleted_pods, site.late, site.decisions, site.statuses:
        objects.clear()
    site.apply_with_new_uid()
    for name in list(cluster.claims):
        site.lose_claim(name)
    cluster.claims = deepcopy(backup.volumes)
    for volume in cluster.claims.values():
        volume.uid += f"-{cluster.network_uid[:8]}"
    site.spec = backup.spec
    if with_status:
        site.restore_status(backup.status)
