"""Putting a backup on a volume, as the first generation of a network that is to be recovered from it."""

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
"""Directory of a volume whose files do not count yet."""


class NotRestored(Exception):
    """The backup, or the volume, is not what it must be."""


def restore(volume: Path, order: RestoreOrder, store: BackupStore, say: Say) -> ScanReport:
    """Put a backup on an empty volume, and read it there; what the claim of the volume may then say.

    The generation appears once all of it is there and whole. One that an earlier run has finished stays as it is.
    Raises NotRestored, BadManifest, NewerFormat, Corrupted, StoreFailed, OSError.
    """
    check_layout(volume)
    target, unfinished = volume / generation(0), volume / UNFINISHED
    done = read_manifest(volume, 0)
    if done.get("restoredFrom") and order.backup in (None, done.get("backup")):
        # The store is not asked: there may be a newer backup by now, and this one none any more.
        survey = survey_on_volume(volume, read_lineage([target / LEDGER]), say, Reading())
        return _report(done, survey)
    manifest = _find(store, order.backup)
    if target.exists():
        raise NotRestored(f"the volume has a {target.name} that is not of this backup")
    if (wrong := broken_chain(manifest)) is not None:
        raise NotRestored(f"backup {manifest.backup}: {wrong}")
    shutil.rmtree(unfinished, ignore_errors=True)
    for directory in (unfinished, unfinished / LEDGER, unfinished / SNAPSHOTS):
        make_directory(directory)
    survey = _fetch_and_verify(store, manifest, unfinished, say)
    create_file(unfinished / MANIFEST, json.dumps(_claim(order, manifest), indent=1, sort_keys=True).encode())
    unfinished.rename(target)
    sync_directory(volume)
    (volume / VERIFIED).mkdir(mode=0o700, exist_ok=True)
    with suppress(OSError):  # the recovery takes longer, no more
        write_verified(volume / VERIFIED, survey.verified)
    return _report(read_manifest(volume, 0), survey)


def read_restored_snapshot(volume: Path, say: Say) -> ScanReport:
    """What the claim may say of a volume that was made of a VolumeSnapshot. Raises NotRestored, OSError."""
    found = scan_volume(volume, say)
    if found.annotation is not None and (problem := verify_volume(volume, found.annotation.lineage[-1], say).problem):
        raise NotRestored(f"the snapshot is damaged: {problem}")
    return found


def _find(store: BackupStore, name: str | None) -> Manifest:
    if name is not None:
        try:
            return store.manifest(name)
        except FileNotFoundError:
            raise NotRestored(f"there is no backup {name}: there are {_named(store.manifest_names())}") from None
    newest: dict[str, Manifest] = {}
    for one in map(store.manifest, store.manifest_names()):
        ledger = one.services[0].certificate
        newest[ledger] = max(newest.get(ledger, one), one, key=lambda it: it.created_at)
    if not newest:
        raise NotRestored("there is no backup at this place")
    if len(newest) > 1:  # a network that was created anew after a loss has the newest backups, and nothing in them
        each = _named(f"{one.backup} (up to {one.tx_id})" for one in newest.values())
        raise NotRestored(f"here are backups of several ledgers: name one in spec.restore.backup; the newest: {each}")
    return newest.popitem()[1]


def _named(names: Iterable[str]) -> str:
    return ", ".join(sorted(names)[-5:]) or "none"


def _fetch_and_verify(store: BackupStore, manifest: Manifest, into: Path, say: Say) -> Survey:
    """Each chunk is read while the next ones are fetched. Raises NotRestored, Corrupted, StoreFailed, OSError."""
    chunks, began = chunk_files(manifest, into / LEDGER), time.time()
    snapshots = [into / SNAPSHOTS / one.name for one in manifest.snapshots]
    files = dict(zip((*(chunk.path for chunk in chunks), *snapshots), manifest.files, strict=True))

    def fetch(target: Path) -> None:
        say("fetching", file=target.name, size=files[target].size)
        store.read_file(files[target].digest, target)

    with transfers(fetch, files) as under_way:
        fetched = dict(zip(files, under_way, strict=True))

        def await_chunk(chunk: LedgerFile, offset: int) -> None:
            if offset == 0:
                fetched[chunk.path].result()
                say("surveying", file=chunk.path.name)

        survey = survey_lineage(Lineage(chunks, ()), await_chunk)
        for one in under_way:  # to a survey, a full disk is damage
            one.result()
    problem = contradiction(manifest, survey, service_chain(chunks)) if survey.sound else "; ".join(survey.problems)
    if problem := problem or unproven_snapshot(snapshots, survey):
        raise NotRestored(f"backup {manifest.backup} is damaged: {problem}")
    sync_directory(into / LEDGER)
    sync_directory(into / SNAPSHOTS)
    return replace(survey, verified=replace(survey.verified, read_at=began))


def _claim(order: RestoreOrder, manifest: Manifest) -> dict[str, object]:
    """The manifest of the generation, as that of a node that wrote it."""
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


def _report(claimed: Mapping[str, Any], survey: Survey) -> ScanReport:
    """What the ledger on the volume says, and its generation's manifest of who wrote it. Raises NotRestored."""
    if not survey.sound or survey.service_certificate is None or survey.last_signed is None:
        raise NotRestored(f"the volume is damaged: {'; '.join(survey.problems)}")
    return ScanReport(
        VolumeAnnotation(
            network_uid=claimed["network"]["uid"],
            versions=claimed.get("ccfVersions"),
            next_generation=1,
            service_certificate=survey.service_certificate,
            service_key=survey.service_key,
            first_service_key=survey.first_service_key,
            recovery_count=survey.recovery_count or 0,
            high_water_mark=survey.last_signed,
            final=True,
        )
    )
