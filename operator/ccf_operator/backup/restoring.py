"""Restores a backup to a volume as generation 0, from which the operator then recovers the network.

In this module, a `Manifest` describes a backup in the storage. The `origin` is the content of the manifest file in
generation 0, which records where the generation came from.
"""

import json
import shutil
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from ccf_operator.api.restore_status import RestoredBackup
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.backup.archive.log import LogReader
from ccf_operator.backup.catalog import Position
from ccf_operator.backup.catalog_messages import choice_required, default_warning, deleted_backups, foreign_warning
from ccf_operator.backup.catalog_reading import read_catalog
from ccf_operator.backup.earlier_versions import EarlierVersions
from ccf_operator.backup.manifest import Manifest, StoredFile
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.backup.verification import (
    broken_chain,
    chunk_files,
    contradiction,
    service_chain,
    survey_while_fetching,
    unproven_snapshot,
    verify_volume,
)
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.contract.backup_order import RestoreOrder
from ccf_operator.contract.layout import LEDGER, SNAPSHOTS, VERIFIED, generation
from ccf_operator.contract.scan_report import ScanReport
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.model.node_command import Command
from ccf_operator.model.stored_formats import VOLUME_LAYOUT
from ccf_operator.runtime.disk_sync import sync_directory
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.checkpoint_file import write_verified
from ccf_operator.stage.durable_files import create_file, make_directory
from ccf_operator.stage.generations import MANIFEST, generation_numbers, read_manifest
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.surveying import survey_on_volume
from ccf_operator.stage.volume_check import check_layout

UNFINISHED = "restoring"
"""The directory on the volume that holds the files until the restore is complete."""


class NotRestored(Exception):
    """The backup cannot be restored, because of a problem with the backup or the volume."""


def restore(volume: Path, order: RestoreOrder, store: BackupStore, say: Say) -> ScanReport:
    """Restore a backup to an empty volume and verify it. Return a report with the annotation for the PVC.

    The generation's directory appears only after all files are downloaded and verified. A restore that an earlier pod
    completed is left unchanged, unless the order now selects another backup. Raises NotRestored, BadManifest,
    NewerFormat, Corrupted, StoreFailed or OSError.
    """
    check_layout(volume)
    existing_origin = read_manifest(volume, 0)
    if _was_restored_for(order, existing_origin):
        # Do not query the backup storage. It may have a newer backup by now, and this one may have expired.
        return report_restored(volume, existing_origin, say)

    backup, choice_warning = _find(store, EarlierVersions(store, say), order.backup, say)
    warning = _join_warnings(choice_warning, _archive_warning(store, backup, say))
    origin = _origin(order, backup, warning)
    if _is_copy_of(backup, existing_origin):
        # The order has changed, but it selects the backup that the volume already holds.
        return report_restored(volume, origin, say)
    if (problem := broken_chain(backup)) is not None:
        # Check this first, so that an unusable backup does not cost the volume its earlier restore.
        raise NotRestored(f"Backup {backup.backup} is damaged. {problem}")

    discard_restored(volume, say)
    unfinished = volume / UNFINISHED
    shutil.rmtree(unfinished, ignore_errors=True)  # An interrupted pod may have left incomplete files.
    for directory in (unfinished, unfinished / LEDGER, unfinished / SNAPSHOTS):
        make_directory(directory)
    survey = _fetch_and_verify(store, backup, unfinished, say)
    publish_generation(volume, origin)
    with suppress(OSError):  # Without this checkpoint, the recovery only takes longer.
        write_verified(volume / VERIFIED, survey.verified)
    return _report(read_manifest(volume, 0), survey)


def _is_restored(origin: Mapping[str, Any]) -> bool:
    """Return whether a restore wrote the generation. A node or a follower may have written the only copy instead."""
    return bool(origin.get("restoredFrom"))


def _was_restored_for(order: RestoreOrder, origin: Mapping[str, Any]) -> bool:
    """Return whether an earlier pod has completed this order."""
    has_same_spec = origin.get("restoreDigest") == order.digest
    has_wanted_backup = order.backup is None or order.backup == origin.get("backup")
    return _is_restored(origin) and has_same_spec and has_wanted_backup


def _is_copy_of(backup: Manifest, origin: Mapping[str, Any]) -> bool:
    """Return whether the generation holds this backup. Another location can have another backup with the same name."""
    return origin.get("restoredFrom") == backup.backup_uid and origin.get("backup") == backup.backup


def _join_warnings(*warnings: str | None) -> str | None:
    return " ".join(warning for warning in warnings if warning) or None


def publish_generation(volume: Path, origin: Mapping[str, object]) -> None:
    """Turn the unfinished directory into generation 0. `origin` has the fields that show where its ledger is from."""
    fields = {"version": VOLUME_LAYOUT.version, "generation": 0, "command": Command.START, "lineage": [], **origin}
    (volume / UNFINISHED / MANIFEST).unlink(missing_ok=True)
    create_file(volume / UNFINISHED / MANIFEST, json.dumps(fields, indent=1, sort_keys=True).encode())
    (volume / UNFINISHED).rename(volume / generation(0))
    sync_directory(volume)
    (volume / VERIFIED).mkdir(mode=0o700, exist_ok=True)


def report_restored(volume: Path, origin: Mapping[str, Any], say: Say) -> ScanReport:
    """Verify generation 0, whose manifest has the fields `origin`, and report on it. Raises NotRestored or OSError."""
    sync_directory(volume)  # The earlier pod may have stopped between the rename and this sync.
    return _report(origin, survey_on_volume(volume, read_lineage([volume / generation(0) / LEDGER]), say, Reading()))


def discard_restored(volume: Path, say: Say) -> None:
    """Delete any copy of another backup, which no node has used. The volume may be too small for both.

    The directory is renamed first, so that an interruption leaves no incomplete generation. Raises NotRestored.
    """
    if not (volume / generation(0)).exists():
        return
    origin = read_manifest(volume, 0)
    is_unused = generation_numbers(volume) == [0]  # A node that starts from generation 0 adds a later generation.
    if not (_is_restored(origin) and is_unused):
        raise NotRestored(f"The volume already has a directory {generation(0)} that does not come from this backup.")
    shutil.rmtree(volume / UNFINISHED, ignore_errors=True)  # The rename needs this name.
    say("discarding", backup=origin.get("backup"))
    shutil.rmtree(volume / VERIFIED, ignore_errors=True)  # The checkpoint describes the discarded ledger.
    (volume / generation(0)).rename(volume / UNFINISHED)
    sync_directory(volume)
    shutil.rmtree(volume / UNFINISHED)


def read_restored_snapshot(volume: Path, say: Say) -> ScanReport:
    """Verify a volume that was created from a VolumeSnapshot, and report on it. Raises NotRestored or OSError."""
    found = scan_volume(volume, say)
    if found.annotation is None:
        return replace(found, unrestorable=True)
    verified = verify_volume(volume, found.annotation.lineage[-1], say)
    if verified.problem:
        raise NotRestored(f"The VolumeSnapshot is damaged. {verified.problem}")
    found.annotation.backup, found.annotation.final = RestoredBackup(tx_id=verified.tx_id), True
    return found


def _find(store: BackupStore, versions: EarlierVersions, name: str | None, say: Say) -> tuple[Manifest, str | None]:
    """Return the backup to restore, and what an administrator must know if the pod chose it. Raises NotRestored."""
    if name is not None:
        try:
            return versions.manifest(name), None
        except FileNotFoundError:
            missing = f"Backup {name} does not exist. Available backups: {_list_names(store.manifest_names())}."
            raise NotRestored(versions.with_advice(missing)) from None
    catalog = read_catalog(store)
    for one in catalog.skipped:
        say("skipped", key=one.key, problem=one.problem, why=one.message)
    if deleted := deleted_backups(versions.beyond(catalog), catalog):
        raise NotRestored(deleted)
    if catalog.default is not None:
        return catalog.default, _join_warnings(default_warning(catalog), foreign_warning(catalog))
    if not catalog.backups and not catalog.unreadable:
        empty, archive = "The location in spec.restore.source has no backups.", _archive_warning(store, None, say)
        raise NotRestored(f"{empty} {archive}" if archive else versions.with_advice(empty))
    raise NotRestored(choice_required(catalog))


def _archive_warning(store: BackupStore, backup: Manifest | None, say: Say) -> str | None:
    """Return a warning if the location's archive continues the backup. No problem of an archive stops a restore."""
    try:
        head = LogReader(store).refresh_head()
    except (StoreFailed, OSError, ValueError) as error:
        say("cannot read the archive", why=str(error))
        is_denied = isinstance(error, StoreFailed) and error.is_refusal  # A policy may cover only the backups.
        return None if is_denied else "The location may have an archive with later transactions, but it is unreadable."
    if head is None or head.tx_id is None:
        return None
    if backup is not None:
        service = Position.of(backup).service.key
        if service not in head.services or (service == head.service and head.seqno <= backup.tx_id.seqno):
            return None
    return f"The location's archive reaches TxID {head.tx_id}. To restore it instead, set spec.restore.archive."


def _list_names(names: Iterable[str]) -> str:
    return ", ".join(sorted(names)[-5:]) or "none"


def _fetch_and_verify(store: BackupStore, manifest: Manifest, into: Path, say: Say) -> Survey:
    """Download a backup's files to the directory `into`, verify them, and return the result of the verification.

    Each ledger chunk is verified while the next ones download. Raises NotRestored, Corrupted, StoreFailed or OSError.
    """
    began = time.time()
    chunks = tuple(chunk_files(manifest.chunks, into / LEDGER))
    snapshots = {file: into / SNAPSHOTS / file.name for file in manifest.snapshots}

    def fetch(file: StoredFile) -> None:
        say("fetching", file=file.name, size=file.size)
        EarlierVersions(store, say).read_file(file.digest, snapshots.get(file, into / LEDGER / file.name))

    survey = survey_while_fetching(chunks, manifest.files, fetch, say)
    services = service_chain(chunks if survey.sound else (), store.advance)
    problem = contradiction(manifest, survey, services) if survey.sound else " ".join(survey.problems)
    if problem := problem or unproven_snapshot(snapshots.values(), survey):
        raise NotRestored(f"Backup {manifest.backup} is damaged. {problem}")
    sync_directory(into / LEDGER)
    sync_directory(into / SNAPSHOTS)
    return replace(survey, verified=replace(survey.verified, read_at=began))


def _origin(order: RestoreOrder, manifest: Manifest, warning: str | None) -> dict[str, object]:
    """Return the content of the manifest file in the restored `gen-0` directory, which records where it came from.

    The format is the same as in the generations that a node's `stage` init container creates.
    """
    return {
        "network": {"name": manifest.network, "namespace": manifest.namespace, "uid": manifest.network_uid},
        "volume": order.volume,
        "node": manifest.node,
        "recoveryCount": manifest.recovery_count,
        "restoredFrom": manifest.backup_uid,
        "backup": manifest.backup,
        "backupCreatedAt": manifest.created_at.isoformat(),
        "backupWarning": warning,
        "restoreDigest": order.digest,
        "ccfVersions": manifest.versions.model_dump(by_alias=True) if manifest.versions is not None else None,
    }


def _report(origin: Mapping[str, Any], survey: Survey) -> ScanReport:
    """Build the report from the verified ledger and its origin. Raises NotRestored."""
    annotation = annotate(survey, origin["network"]["uid"], origin.get("ccfVersions"))
    annotation.backup = RestoredBackup(
        name=origin.get("backup"),
        created_at=origin.get("backupCreatedAt"),
        tx_id=survey.last_signed,
        warning=origin.get("backupWarning"),
    )
    return ScanReport(annotation)


def annotate(survey: Survey, network_uid: str, versions: LedgerVersions | None) -> VolumeAnnotation:
    """Return the annotation for a PVC that has the surveyed ledger in generation 0. Raises NotRestored."""
    if not survey.sound or survey.service_certificate is None or survey.last_signed is None:
        raise NotRestored(f"The ledger on the volume is damaged: {' '.join(survey.problems)}")
    return VolumeAnnotation(
        network_uid=network_uid,
        versions=versions,
        next_generation=1,
        service_certificate=survey.service_certificate,
        service_key=survey.service_key,
        first_service_key=survey.first_service_key,
        recovery_count=survey.recovery_count or 0,
        high_water_mark=survey.last_signed,
        final=True,
    )
