"""Backs up the objects and the volumes of a site, and restores them into an empty cluster, as Velero does."""

from copy import deepcopy
from dataclasses import dataclass, replace

from ccf_operator.api.restore_status import ARCHIVE_NAME, RestoredBackup
from ccf_operator.api.spec import CCFNetworkSpec, Restore
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.volume_annotation import VolumeAnnotation, write_annotation
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.spec_digests import restore_digest
from ccf_operator.model import names
from ccf_operator.model.labels import VOLUME_ANNOTATION
from model.ccf_model import Generation, Log, last_tx_id, recoveries_in, service_of
from model.checks.invariants import Invariants
from model.kubernetes_model import Claim
from model.site_history import Site


@dataclass(frozen=True)
class ClusterBackup:
    uid: str
    spec: CCFNetworkSpec
    status: NetworkStatus
    volumes: dict[str, Claim]
    decisions: tuple[DecisionView, ...]


def back_up(site: Site) -> ClusterBackup:
    volumes = deepcopy(site.cluster.claims)
    return ClusterBackup(site.cluster.network_uid, manifests_of(site).spec, site.status, volumes, tuple(site.decisions))


def without_files(backup: ClusterBackup, *volumes: str) -> ClusterBackup:
    """Return what a file backup restores without pods: these PVCs, or all, keep only their metadata."""
    claims = deepcopy(backup.volumes)
    for name in volumes or claims:
        claims[name].generations, claims[name].claimed, claims[name].staged = {}, {}, {}
    return replace(backup, volumes=claims)


def with_disks_of(backup: ClusterBackup, older: ClusterBackup, *volumes: str) -> ClusterBackup:
    """Return the PVCs of a backup over the disks of an older one: these, or all that both have."""
    claims = deepcopy(backup.volumes)
    for name in volumes or claims.keys() & older.volumes.keys():
        claims[name] = replace(deepcopy(older.volumes[name]), annotations=claims[name].annotations)
    return replace(backup, volumes=claims)


def manifests_of(site: Site) -> ClusterBackup:
    """Return what Git has of a site. `spec.restore` was only applied by hand."""
    spec = site.spec.model_copy(update={"restore": None})
    return ClusterBackup(site.cluster.network_uid, spec, NetworkStatus(), {}, ())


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
    site.copied_from = backup.uid
    site.restores += 1
    if with_status:
        site.restore_status(backup.status)


def prepare_cluster(site: Site, original: Site) -> None:
    """Let the checks of an empty cluster know the services and the nodes of the one that it copies."""
    site.invariants = Invariants()
    site.invariants.record_services_of(original.invariants)
    site.committed.clear()
    for name, process in deepcopy(original.ccf.processes).items():
        process.terminate()
        site.ccf.processes[name] = process


def restore_ledger(site: Site, ledger: Log, *, is_archive: bool = False, backup: str | None = None) -> None:
    """Add the PVC that `spec.restore` leaves when it has restored a backup or an archive."""
    source = site.archive.spec.destination.model_dump(by_alias=True, exclude_none=True)
    wanted = Restore.model_validate({"source": source, "archive": {} if is_archive else None, "backup": backup})
    site.spec = site.spec.model_copy(update={"restore": wanted})
    name = names.restored_volume("bank", site.cluster.network_uid)
    site.cluster.create_claim(name)
    volume = site.cluster.claims[name]
    volume.machine = "m0"
    volume.generations[0] = Generation(0, list(ledger), synced=len(ledger))
    annotation = VolumeAnnotation(
        network_uid=site.copied_from,
        next_generation=1,
        service_certificate=f"PEM {service_of(ledger)}",
        service_key=service_of(ledger),
        first_service_key=ledger[0].service,
        recovery_count=recoveries_in(ledger),
        high_water_mark=last_tx_id(ledger),
        final=True,
        restore_digest=restore_digest(site.spec),
        backup=RestoredBackup(name=ARCHIVE_NAME if is_archive else backup or "latest", tx_id=last_tx_id(ledger)),
    )
    volume.annotations[VOLUME_ANNOTATION] = write_annotation(annotation)
    site.invariants.record_archived(service_of(ledger), last_tx_id(ledger))
