"""Restores a backup to a volume as generation 0, from which the operator then recovers the network."""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from ccf_operator.backup.manifest import Manifest
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.parallel import transfers
from ccf_operator.backup.verification import (
    broken_chain,
    chunk_files,
    contradiction,
    service_chain,
    unproven_snapshot,
    verify_volume,
)
from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.ccf.ledger.survey import Survey, survey_lineage
from ccf_operator.contract.backup_order import RestoreOrder
from ccf_operator.contract.layout import LEDGER, SNAPSHOTS, VERIFIED, generation
from ccf_operator.contract.scan_report import ScanReport
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.model.node_command import Command
from ccf_operator.model.stored_formats import VOLUME_LAYOUT
from ccf_operator.stage.checkpoint_file import write_verified
from ccf_operator.stage.durable_files import create_file, make_directory, sync_directory
from ccf_operator.stage.generations import MANIFEST, read_manifest
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.surveying import Say, survey_on_volume
from ccf_operator.stage.volume_check import check_layout

UNFINISHED = "restoring"
"""The directory on the volume that holds the files until the restore is complete."""


class NotRestored(Exception):
    """The backup cannot be restored, because of a problem with the backup or the volume.

    The scan report keeps only the first 120 characters of the message, so messages must be short.
    """


def restore(volume: Path, order: RestoreOrder, store: BackupStore, say: Say) -> ScanReport:
    """Restore a backup to an empty volume and verify it. Return a report with the annotation for the PVC.

    The generation's directory appears only after all files are downloaded and verified. A restore that an earlier pod
    completed is left unchanged. Raises NotRestored, BadManifest, NewerFormat, Corrupted, StoreFailed or OSError.
    """
    check_layout(volume)
    target, unfinished = volume / generation(0), volume / UNFINISHED
    done = read_manifest(volume, 0)
    if done.get("restoredFrom") and order.backup in (None, done.get("backup")):
        # Do not query the backup storage. It may have a newer backup by now, and this one may have expired.
        survey = survey_on_volume(volume, read_lineage([target / LEDGER]), say, Reading())
        return _report(done, survey)
    manifest = _find(store, order.backup)
    if target.exists():
        raise NotRestored(f"The volume already has a directory {target.name} that does not come from this backup.")
    if (wrong := broken_chain(manifest)) is not None:
        raise NotRestored(f"Backup {manifest.backup} is damaged. {wrong}")
    shutil.rmtree(unfinished, ignore_errors=True)
    for directory in (unfinished, unfinished / LEDGER, unfinished / SNAPSHOTS):
        make_directory(directory)
    survey = _fetch_and_verify(store, manifest, unfinished, say)
    create_file(
        unfinished / MANIFEST, json.dumps(_generation_manifest(order, manifest), indent=1, sort_keys=True).encode()
    )
    unfinished.rename(target)
    sync_directory(volume)
    (volume / VERIFIED).mkdir(mode=0o700, exist_ok=True)
    with suppress(OSError):  # Without this checkpoint, the recovery only takes longer.
        write_verified(volume / VERIFIED, survey.verified)
    return _report(read_manifest(volume, 0), survey)


def read_restored_snapshot(volume: Path, say: Say) -> ScanReport:
    """Verify a volume that was created from a VolumeSnapshot, and report on it. Raises NotRestored or OSError."""
    found = scan_volume(volume, say)
    if found.annotation is not None and (problem := verify_volume(volume, found.annotation.lineage[-1], say).problem):
        raise NotRestored(f"The VolumeSnapshot is damaged. {problem}")
    return found


def _find(store: BackupStore, name: str | None) -> Manifest:
    if name is not None:
        try:
            return store.manifest(name)
        except FileNotFoundError:
            available = _list_names(store.manifest_names())
            raise NotRestored(f"Backup {name} does not exist. Available backups: {available}.") from None
    newest: dict[str, Manifest] = {}
    for one in map(store.manifest, store.manifest_names()):
        ledger = one.services[0].certificate
        newest[ledger] = max(newest.get(ledger, one), one, key=lambda it: it.created_at)
    if not newest:
        raise NotRestored("The location in spec.restore.source has no backups.")
    # Do not pick the newest overall. A network that was recreated after a loss has the newest backups, but no data.
    if len(newest) > 1:
        each = _list_names(f"{one.backup} (up to {one.tx_id})" for one in newest.values())
        raise NotRestored(f"Several ledgers have backups here. Set spec.restore.backup. Newest of each: {each}.")
    return newest.popitem()[1]


def _list_names(names: Iterable[str]) -> str:
    return ", ".join(sorted(names)[-5:]) or "none"


def _fetch_and_verify(store: BackupStore, manifest: Manifest, into: Path, say: Say) -> Survey:
    """Download a backup's files to the directory `into`, verify them, and return the result of the verification.

    Each ledger chunk is verified while the next ones download. Raises NotRestored, Corrupted, StoreFailed or OSError.
    """
    chunks, began = chunk_files(manifest, into / LEDGER), time.time()
    snapshots = [into / SNAPSHOTS / one.name for one in manifest.snapshots]
    files = dict(zip((*(chunk.path for chunk in chunks), *snapshots), manifest.files, strict=True))

    def fetch(target: Path) -> None:
        say("fetching", file=target.name, size=files[target].size)
        store.read_file(files[target].digest, target)

    with transfers(fetch, files) as futures:
        fetched = dict(zip(files, futures, strict=True))

        def await_chunk(chunk: LedgerFile, offset: int) -> None:
            if offset == 0:
                fetched[chunk.path].result()
                say("surveying", file=chunk.path.name)

        survey = survey_lineage(Lineage(chunks, ()), await_chunk)
        for one in futures:  # Raise download errors first, or a full disk would be reported as ledger damage.
            one.result()
    problem = contradiction(manifest, survey, service_chain(chunks)) if survey.sound else " ".join(survey.problems)
    if problem := problem or unproven_snapshot(snapshots, survey):
        raise NotRestored(f"Backup {manifest.backup} is damaged. {problem}")
    sync_directory(into / LEDGER)
    sync_directory(into / SNAPSHOTS)
    return replace(survey, verified=replace(survey.verified, read_at=began))


def _generation_manifest(order: RestoreOrder, manifest: Manifest) -> dict[str, object]:
    """Return the content of the manifest file in the restored `gen-0` directory, which records where it came from.

    The format is the same as in the generations that a node's `stage` init container creates.
    """
    return {
        "version": VOLUME_LAYOUT.version,
        "network": {"name": manifest.network, "namespace": manifest.namespace, "uid": manifest.network_uid},
        "volume": order.volume,
        "node": manifest.node,
        "generation": 0,
        "command": Command.START,
        "lineage": [],
        "recoveryCount": manifest.recovery_count,
        "restoredFrom": manifest.backup_uid,
        "backup": manifest.backup,
        "ccfVersions": manifest.versions.model_dump(by_alias=True) if manifest.versions is not None else None,
    }


def _report(generation_manifest: Mapping[str, Any], survey: Survey) -> ScanReport:
    """Build the report from the verified ledger and the generation's manifest. Raises NotRestored."""
    if not survey.sound or survey.service_certificate is None or survey.last_signed is None:
        raise NotRestored(f"The ledger on the volume is damaged: {' '.join(survey.problems)}")
    return ScanReport(
        VolumeAnnotation(
            network_uid=generation_manifest["network"]["uid"],
            versions=generation_manifest.get("ccfVersions"),
            next_generation=1,
            service_certificate=survey.service_certificate,
            service_key=survey.service_key,
            first_service_key=survey.first_service_key,
            recovery_count=survey.recovery_count or 0,
            high_water_mark=survey.last_signed,
            final=True,
        )
    )
