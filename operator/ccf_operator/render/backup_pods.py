"""The manifests of the helper pods that copy a ledger to backup storage, verify the copy, and restore it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from ccf_operator.api.backup import CCFBackupSpec, CCFBackupStatus, Verification
from ccf_operator.api.backup_location import BackupLocation, Bucket
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.contract import layout
from ccf_operator.contract.backup_order import (
    AUTHORITIES,
    CopyOrder,
    Location,
    RestoreOrder,
    Retention,
    VerifyOrder,
    dump_order,
)
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.claim import claim
from ccf_operator.render.helper_pod_builder import (
    Volume,
    helper_pod,
    ledger_volume,
    operator_container,
    read_only,
    read_only_ledger_volume,
)
from ccf_operator.render.volume_snapshot import data_source, volume_snapshot

STORE, SCRATCH = "/store", "/scratch"
"""The mount paths for the bucket credentials or the backup PVC, and for downloaded ledger chunks."""

_VOLUME, _STORE, _SCRATCH = ("--volume", layout.STAGE_VOLUME), ("--store", STORE), ("--scratch", SCRATCH)


@dataclass(frozen=True)
class BackupOrder:
    """The CCFBackup to render objects for. `base` has the same meaning as in `CopyOrder`."""

    name: str
    uid: str
    spec: CCFBackupSpec
    status: CCFBackupStatus
    base: str | None = None


def copier_pod(
    spec: CCFNetworkSpec,
    network: NetworkRef,
    image: str,
    node: NodeRecord,
    backup: BackupOrder,
    awaited_seqno: int | None = None,
    versions: LedgerVersions | None = None,
) -> dict[str, Any]:
    """Return the copier pod, which runs alongside `node` and mounts its volume read-only.

    `awaited_seqno` and `versions` have the same meaning as in `CopyOrder`.
    """
    wanted, uid = backup.spec, backup.uid
    order = CopyOrder(
        location=location(wanted.destination, network),
        backup=backup.name,
        backup_uid=uid,
        network=network.name,
        namespace=network.namespace,
        network_uid=network.uid,
        node=node.name,
        generation=node.generation,
        verify=wanted.verify is not Verification.NONE,
        base=backup.base,
        bytes_per_second=wanted.bytes_per_second,
        schedule=wanted.schedule.name if wanted.schedule is not None else None,
        retention=Retention(wanted.schedule.keep_last, wanted.schedule.keep_daily)
        if wanted.schedule is not None
        else None,
        progress_deadline=wanted.progress_deadline.total_seconds(),
        awaited_seqno=awaited_seqno,
        versions=versions.model_dump() if versions is not None else None,
    )
    awaited = {labels.AWAITED_SEQNO: str(awaited_seqno)} if awaited_seqno is not None else {}
    manifest = helper_pod(
        spec,
        network,
        name=names.copier(uid, backup.status.attempts),
        role=labels.Role.COPIER,
        container=_container(image, "copy", order, *_VOLUME, *_SCRATCH, *_STORE),
        volumes=[
            read_only_ledger_volume(node.volume),
            _scratch_volume(spec),
            _store_volume(wanted.destination, writable=True),
        ],
        alongside=node,
        service_account=_service_account(wanted.destination),
        extra_labels=awaited,
    )
    _add_backup_metadata(manifest, backup)
    return manifest


def backup_snapshot(network: NetworkRef, volume: str, backup: BackupOrder) -> dict[str, Any]:
    """Return the VolumeSnapshot for a backup."""
    wanted = backup.spec.destination.volume_snapshot
    assert wanted is not None, "the destination must be a VolumeSnapshot"
    manifest = volume_snapshot(network, backup.name, volume, wanted.class_name)
    _add_backup_metadata(manifest, backup)
    return manifest


def verifier_pod(
    spec: CCFNetworkSpec, network: NetworkRef, image: str, name: str, backup: BackupOrder, restore_size: str | None
) -> dict[str, Any]:
    """Return the pod that verifies a backup. It does not mount the volume of any node.

    If the backup is a VolumeSnapshot, the pod mounts a temporary volume that is created from it. `restore_size` is the
    size that this volume needs, if it is known.
    """
    destination, source = backup.spec.destination, backup.status.snapshot_source
    order = VerifyOrder(
        location=location(destination, network) if destination.volume_snapshot is None else None,
        backup=backup.name,
        generation=source.generation if source is not None else 0,
        progress_deadline=backup.spec.progress_deadline.total_seconds(),
    )
    if destination.volume_snapshot is None:
        arguments, volumes = [*_SCRATCH, *_STORE], [_scratch_volume(spec), _store_volume(destination)]
    else:
        size, storage_class = restore_size or spec.storage.size, destination.volume_snapshot.storage_class_name
        arguments, volumes = [*_VOLUME], [_snapshot_volume(backup.name, size, storage_class)]
    manifest = helper_pod(
        spec,
        network,
        name=name,
        role=labels.Role.VERIFIER,
        container=_container(image, "verify", order, *arguments),
        volumes=volumes,
        service_account=_service_account(destination),
    )
    _add_backup_metadata(manifest, backup)
    return manifest


def _add_backup_metadata(manifest: Mapping[str, Any], backup: BackupOrder) -> None:
    manifest["metadata"]["labels"][labels.BACKUP_UID] = backup.uid
    manifest["metadata"].setdefault("annotations", {})[labels.BACKUP] = backup.name


def _container(
    image: str, command: str, order: CopyOrder | VerifyOrder | RestoreOrder, *arguments: str
) -> dict[str, Any]:
    return operator_container(image, [command, "--order", dump_order(order), *arguments], module="backup")


def _scratch_volume(spec: CCFNetworkSpec) -> Volume:
    # The limit must fit any ledger file. Otherwise the kubelet evicts this pod and every pod that replaces it.
    return Volume("scratch", {"emptyDir": {"sizeLimit": spec.storage.size}}, [{"mountPath": SCRATCH}])


def _snapshot_volume(name: str, size: str, storage_class: str | None) -> Volume:
    """Return an ephemeral volume with a VolumeSnapshot's content.

    Kubernetes deletes an ephemeral volume's PVC with the pod. The operator has no permission to delete a PVC itself.
    """
    wanted = {
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": size}},
        "dataSource": data_source(name),
        **({"storageClassName": storage_class} if storage_class is not None else {}),
    }
    return Volume("ledger", {"ephemeral": {"volumeClaimTemplate": {"spec": wanted}}}, [read_only(layout.STAGE_VOLUME)])


def restored_claim(spec: CCFNetworkSpec, network: NetworkRef, volume: str) -> dict[str, Any]:
    """Return the PVC onto which a backup is restored.

    The PVC gets the network's label only after the restore is complete. Until then the operator does not treat it as
    one of the network's volumes, so it never recovers from partial data.
    """
    manifest = claim(spec, network, volume, "")
    manifest["metadata"] |= {"labels": {labels.NAME: "ccf", labels.MANAGED_BY: labels.FIELD_MANAGER}, "annotations": {}}
    if spec.restore is not None and spec.restore.source.volume_snapshot is not None:
        manifest["spec"]["dataSource"] = data_source(spec.restore.source.volume_snapshot.name)
    return manifest


def restorer_pod(spec: CCFNetworkSpec, network: NetworkRef, image: str, volume: str) -> dict[str, Any]:
    """Return the pod that restores `spec.restore` to a new volume.

    For a VolumeSnapshot, it only verifies the volume.
    """
    assert spec.restore is not None, "spec.restore must be set"
    order = RestoreOrder(
        location=location(spec.restore.source, network) if spec.restore.source.volume_snapshot is None else None,
        backup=spec.restore.backup,
        network=network.name,
        namespace=network.namespace,
        network_uid=network.uid,
        volume=volume,
        progress_deadline=spec.recovery.candidate_deadline.total_seconds(),
    )
    source, ledger = spec.restore.source, ledger_volume(volume)
    if source.volume_snapshot is not None:
        arguments, volumes = [*_VOLUME], [ledger]
    else:
        writable_ledger = replace(ledger, mounts=[{"mountPath": layout.STAGE_VOLUME}])
        arguments, volumes = [*_VOLUME, *_STORE], [writable_ledger, _store_volume(source)]
    return helper_pod(
        spec,
        network,
        name=names.restorer(network.name, network.uid),
        role=labels.Role.RESTORER,
        container=_container(image, "restore", order, *arguments) | {"resources": dict(spec.pods.resources)},
        volumes=volumes,
        service_account=_service_account(source),
    )


def location(of: BackupLocation, network: NetworkRef) -> Location:
    """Return the backup location for a helper pod. The default prefix is the network's namespace and name."""
    prefix = of.prefix or f"{network.namespace}/{network.name}"
    if of.s3 is None:
        return Location(prefix=prefix)
    lock = of.s3.object_lock_retention
    return Location(
        prefix=prefix,
        bucket=of.s3.bucket,
        endpoint=of.s3.endpoint,
        region=of.s3.region,
        server_side_encryption=of.s3.server_side_encryption,
        sse_kms_key_id=of.s3.sse_kms_key_id,
        object_lock_mode=lock.mode if lock is not None else None,
        object_lock_days=lock.days if lock is not None else 0,
    )


def _projected_sources(bucket: Bucket) -> list[dict[str, Any]]:
    """Return the projected volume sources for a bucket: its credentials and its CA bundle."""
    sources: list[dict[str, Any]] = []
    if bucket.credentials_secret_ref is not None:
        sources.append({"secret": {"name": bucket.credentials_secret_ref.name}})
    if (of := bucket.certificate_authority) is not None:
        for kind, reference in (("configMap", of.config_map_key_ref), ("secret", of.secret_key_ref)):
            if reference is not None:
                item = {"key": reference.key, "path": AUTHORITIES}
                sources.append({kind: {"name": reference.name, "items": [item]}})
    return sources


def _store_volume(of: BackupLocation, *, writable: bool = False) -> Volume:
    """Return the credentials of a bucket, or the PVC that holds the backups. Only the PVC can be `writable`."""
    if of.s3 is not None:
        return Volume(
            "store", {"projected": {"defaultMode": 0o440, "sources": _projected_sources(of.s3)}}, [read_only(STORE)]
        )
    assert of.persistent_volume_claim is not None, "the location must be a bucket or a PVC"
    source = {"persistentVolumeClaim": {"claimName": of.persistent_volume_claim.claim_name}}
    return Volume("store", source, [{"mountPath": STORE, "readOnly": not writable}])


def _service_account(of: BackupLocation) -> str | None:
    return of.s3.service_account_name if of.s3 is not None else None
