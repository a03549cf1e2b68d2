"""The pods that copy a ledger to where backups are kept, read it back, and put it on a new volume."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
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
from ccf_operator.contract.layout import SCANNER
from ccf_operator.model import labels, names
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.claim import claim
from ccf_operator.render.short_lived_pod import RESOURCES, schedule_like_nodes, short_lived_pod
from ccf_operator.render.volume_reader import pod_beside_node, reader_container, volume_reader_pod
from ccf_operator.render.volume_snapshot import data_source, volume_snapshot

STORE, SCRATCH = "/store", "/scratch"
"""Where the credentials of a bucket are mounted, or the volume that backups are kept on; and where chunks are read that
come back."""
_PROGRAM = ("python", "-m", "ccf_operator.backup")


@dataclass(frozen=True)
class BackupOrder:
    """A CCFBackup; `base` as in `CopyOrder`."""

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
    """A pod on the node's machine, which mounts its volume read-only; the last two as in `CopyOrder`."""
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
    manifest = pod_beside_node(
        spec,
        network,
        image,
        name=names.copier(uid, backup.status.attempts),
        role=labels.Role.COPIER,
        container=SCANNER,
        arguments=["copy", "--order", dump_order(order), "--volume", layout.STAGE_VOLUME],
        # Read-only as a whole: else a machine with SELinux would relabel the files under the node that writes them.
        claim={"claimName": node.volume, "readOnly": True},
        node=node,
    )
    _mark(manifest, backup)
    if awaited_seqno is not None:
        manifest["metadata"]["labels"][labels.AWAITED_SEQNO] = str(awaited_seqno)
    _mount_scratch(manifest, spec)
    _mount_store(manifest, wanted.destination)["readOnly"] = wanted.destination.s3 is not None
    return manifest


def backup_snapshot(network: NetworkRef, volume: str, backup: BackupOrder) -> dict[str, Any]:
    """The VolumeSnapshot that is the backup."""
    wanted = backup.spec.destination.volume_snapshot
    assert wanted is not None, "the backup is to be one"
    manifest = volume_snapshot(network, backup.name, volume, wanted.class_name)
    _mark(manifest, backup)
    return manifest


def verifier_pod(
    spec: CCFNetworkSpec, network: NetworkRef, image: str, name: str, backup: BackupOrder, restore_size: str | None
) -> dict[str, Any]:
    """The pod that reads a backup back, and mounts no node's volume. `restore_size` is of its VolumeSnapshot."""
    destination, source = backup.spec.destination, backup.status.snapshot_source
    order = VerifyOrder(
        location=location(destination, network) if destination.volume_snapshot is None else None,
        backup=backup.name,
        generation=source.generation if source is not None else 0,
        progress_deadline=backup.spec.progress_deadline.total_seconds(),
    )
    container = reader_container(SCANNER, image, ["verify", "--order", dump_order(order)])
    container |= {"command": list(_PROGRAM), "resources": RESOURCES, "volumeMounts": []}
    manifest = short_lived_pod(spec, network, name=name, role=labels.Role.VERIFIER, container=container)
    manifest["spec"]["volumes"] = []
    _mark(manifest, backup)
    schedule_like_nodes(manifest, spec)
    if destination.volume_snapshot is None:
        _mount_scratch(manifest, spec)
        _mount_store(manifest, destination)
    else:
        storage_class = destination.volume_snapshot.storage_class_name
        _mount_snapshot(manifest, backup.name, restore_size or spec.storage.size, storage_class)
    return manifest


def _mark(manifest: Mapping[str, Any], backup: BackupOrder) -> None:
    manifest["metadata"]["labels"][labels.BACKUP_UID] = backup.uid
    manifest["metadata"].setdefault("annotations", {})[labels.BACKUP] = backup.name


def _mount_scratch(manifest: Mapping[str, Any], spec: CCFNetworkSpec) -> None:
    [container] = manifest["spec"]["containers"]
    container["args"] += ["--scratch", SCRATCH]
    container["volumeMounts"].append({"name": "scratch", "mountPath": SCRATCH})
    # Large enough for any file that there is: a pod that needs more is evicted, and the next one as well.
    manifest["spec"]["volumes"].append({"name": "scratch", "emptyDir": {"sizeLimit": spec.storage.size}})


def _mount_snapshot(manifest: Mapping[str, Any], name: str, size: str, storage_class: str | None) -> None:
    """As an ephemeral volume, which goes with the pod: the operator has no right to delete a claim."""
    [container] = manifest["spec"]["containers"]
    container["args"] += ["--volume", layout.STAGE_VOLUME]
    container["volumeMounts"].append({"name": "ledger", "mountPath": layout.STAGE_VOLUME, "readOnly": True})
    wanted = {
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": size}},
        "dataSource": data_source(name),
        **({"storageClassName": storage_class} if storage_class is not None else {}),
    }
    manifest["spec"]["volumes"].append({"name": "ledger", "ephemeral": {"volumeClaimTemplate": {"spec": wanted}}})


def restored_claim(spec: CCFNetworkSpec, network: NetworkRef, volume: str) -> dict[str, Any]:
    """The claim that a backup is put on. It does not say whose it is before that is done: nobody is to look at half."""
    manifest = claim(spec, network, volume, "")
    manifest["metadata"] |= {"labels": {labels.NAME: "ccf", labels.MANAGED_BY: labels.FIELD_MANAGER}, "annotations": {}}
    if spec.restore is not None and spec.restore.source.volume_snapshot is not None:
        manifest["spec"]["dataSource"] = data_source(spec.restore.source.volume_snapshot.name)
    return manifest


def restorer_pod(spec: CCFNetworkSpec, network: NetworkRef, image: str, volume: str) -> dict[str, Any]:
    """The pod that puts the backup of `spec.restore` on a new volume; one that is made of a VolumeSnapshot it reads."""
    assert spec.restore is not None, "there is a backup to restore"
    order = RestoreOrder(
        location=location(spec.restore.source, network) if spec.restore.source.volume_snapshot is None else None,
        backup=spec.restore.backup,
        network=network.name,
        namespace=network.namespace,
        network_uid=network.uid,
        volume=volume,
        progress_deadline=spec.recovery.candidate_deadline.total_seconds(),
    )
    manifest = volume_reader_pod(
        spec,
        network,
        image,
        name=names.restorer(network.name, network.uid),
        role=labels.Role.RESTORER,
        container=SCANNER,
        arguments=["restore", "--order", dump_order(order), "--volume", layout.STAGE_VOLUME],
        claim={"claimName": volume},
    )
    [container] = manifest["spec"]["containers"]
    container["resources"] = dict(spec.pods.resources)
    schedule_like_nodes(manifest, spec)
    if spec.restore.source.volume_snapshot is not None:
        container["command"] = list(_PROGRAM)
    else:
        container["volumeMounts"] = [{"name": "ledger", "mountPath": layout.STAGE_VOLUME}]
        _mount_store(manifest, spec.restore.source)
    return manifest


def location(of: BackupLocation, network: NetworkRef) -> Location:
    """Where backups are, as a pod of ours is told; a network has a place of its own unless it names one."""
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


def _sources(bucket: Bucket) -> list[dict[str, Any]]:
    """What is mounted for a bucket: its credentials, and who may vouch for it."""
    sources: list[dict[str, Any]] = []
    if bucket.credentials_secret_ref is not None:
        sources.append({"secret": {"name": bucket.credentials_secret_ref.name}})
    if (of := bucket.certificate_authority) is not None:
        for kind, reference in (("configMap", of.config_map_key_ref), ("secret", of.secret_key_ref)):
            if reference is not None:
                item = {"key": reference.key, "path": AUTHORITIES}
                sources.append({kind: {"name": reference.name, "items": [item]}})
    return sources


def _mount_store(manifest: Mapping[str, Any], of: BackupLocation) -> dict[str, Any]:
    """Have a pod reach the place: with what is needed for a bucket as files, or with the volume. It runs `backup`.

    Returns the mount, which is read-only.
    """
    body = manifest["spec"]
    [container] = body["containers"]
    container["command"] = list(_PROGRAM)
    container["args"] += ["--store", STORE]
    mount = {"name": "store", "mountPath": STORE, "readOnly": True}
    container["volumeMounts"].append(mount)
    if of.s3 is not None:
        body["volumes"].append({"name": "store", "projected": {"defaultMode": 0o440, "sources": _sources(of.s3)}})
        if of.s3.service_account_name is not None:
            body["serviceAccountName"] = of.s3.service_account_name
    elif of.persistent_volume_claim is not None:
        claim = {"claimName": of.persistent_volume_claim.claim_name}
        body["volumes"].append({"name": "store", "persistentVolumeClaim": claim})
    return mount
