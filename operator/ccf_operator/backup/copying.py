"""Copies the ledger of a running node to backup storage, and uploads only the files that are not stored yet.

CCF stores the ledger in files called chunks. It appends to the last, open chunk, so only closed chunks are copied.
"""

import time
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.backup.catalog import Catalog, Position, furthest_first
from ccf_operator.backup.catalog_messages import copy_warnings, other_branch_refusal
from ccf_operator.backup.catalog_reading import read_catalog
from ccf_operator.backup.finding import describe_existing
from ccf_operator.backup.incremental import NO_BASE, UNVERIFIED, Base, find_base, with_checkpoint
from ccf_operator.backup.manifest import (
    Manifest,
    StoredFile,
    digest_end,
    digest_manifest,
    distinct_services,
    files_of,
)
from ccf_operator.backup.object_store import MANIFESTS, BackupStore, Corrupted
from ccf_operator.backup.parallel import map_in_parallel
from ccf_operator.backup.pruning import apply_retention
from ccf_operator.backup.repairs import Repairs
from ccf_operator.backup.reservation import secure_files
from ccf_operator.backup.stored_files import FileListing, StoredObject
from ccf_operator.backup.verification import (
    BackupDamaged,
    describe_backup,
    fetch_from_store,
    read_back,
    service_chain,
    verify,
)
from ccf_operator.ccf.ledger.files import chain
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.ccf.ledger.snapshots import complete_snapshots
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.contract.backup_listing import Problem
from ccf_operator.contract.backup_order import CopyOrder
from ccf_operator.contract.backup_report import BackupReport, Failure
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.generations import recorded_lineage
from ccf_operator.stage.history import is_readable_and_proven, ledger_directories, snapshot_directories
from ccf_operator.stage.kept_snapshot import CATCH_UP_READS, is_outdated
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import survey_on_volume, survey_with_progress
from ccf_operator.stage.volume_check import check_volume

CHUNK_CLOSE_TIMEOUT = 30.0
"""Seconds to wait for CCF to close the ledger chunk that it is writing, so that the backup can include that chunk.

A snapshot closes the chunk. If the operator member has to propose it, other members may have to vote first.
"""


class _NotCopied(Exception):
    """The ledger on the volume cannot be backed up to this destination, or the uploaded copy is damaged."""

    def __init__(self, why: str, damage: str | None = None, failure: Failure | None = None) -> None:
        super().__init__(why)
        self.damage, self.failure = damage, failure


def copy_ledger(
    volume: Path,
    order: CopyOrder,
    store: BackupStore,
    scratch: Path,
    say: Say,
    clock: Callable[[], datetime] = lambda: datetime.now(UTC),
) -> BackupReport:
    """Back up the committed ledger on a volume, verify the backup, and apply the schedule's retention policy.

    `scratch` is an empty directory with space for a few chunks. If an earlier pod already completed this backup, it is
    not created again. Raises StoreFailed or OSError, and raises Corrupted if a file changes while it is read.
    """
    catalog = read_catalog(store)
    for one in catalog.skipped:
        say("skipped", key=one.key, problem=one.problem, why=one.message)
    manifest = catalog.find(order.backup)
    if (refusal := _refusal_of_name(order, catalog, manifest)) is not None:
        return refusal
    sent, problem = 0, None
    if manifest is not None:
        problem = verify(fetch_from_store(store), manifest, scratch, say) if order.verify else None
    else:
        try:
            manifest, sent = _make_backup(volume, order, store, catalog, scratch, say, clock)
        except _NotCopied as error:
            return BackupReport(problem=str(error), damage=error.damage, failure=error.failure)
        if (gone := secure_files(store, manifest, catalog.backups, clock(), say)) is not None:
            return BackupReport(problem=f"File {gone.name} was deleted from the backup storage during the backup.")
        store.add_manifest(manifest)
        catalog = replace(catalog, backups=(*catalog.backups, manifest))
        say("copied", backup=manifest.backup, upTo=str(manifest.tx_id), sent=sent)
    # Nothing records what an earlier pod awaited, so its manifest must also reach this pod's transaction.
    missed = order.awaited_seqno if manifest.tx_id.seqno < (order.awaited_seqno or 0) else None
    verified = problem is None if order.verify else None
    report = replace(
        describe_backup(manifest), sent_bytes=sent, verified=verified, problem=problem, missed_seqno=missed
    )
    if problem is not None:
        return report  # Keep the older backups, because this one may be damaged.
    pruned = apply_retention(order, store, catalog, manifest, say)
    if pruned.problem is not None:
        say("could not apply retention", why=pruned.problem)
    warnings = " ".join(filter(None, (pruned.problem, *copy_warnings(catalog, manifest))))
    return replace(
        report, removed=tuple(pruned.removed), problem=warnings or None, retention_failed=pruned.problem is not None
    )


def _refusal_of_name(order: CopyOrder, catalog: Catalog, manifest: Manifest | None) -> BackupReport | None:
    """Return the report if the destination has, or may have, another backup with the ordered name."""
    unreadable = next((one for one in catalog.skipped if one.key == f"{MANIFESTS}/{order.backup}.json"), None)
    if unreadable is not None and unreadable.problem is Problem.READ_FAILED:
        return BackupReport(
            problem=unreadable.message, failure=Failure(unreadable.failure) if unreadable.failure else None
        )
    if unreadable is not None and unreadable.problem is Problem.NEWER_FORMAT:
        why = f"Choose another name. A backup with this name exists in a newer format: {unreadable.message}"
        return BackupReport(problem=why)
    if unreadable is not None or (manifest is not None and manifest.backup_uid != order.backup_uid):
        return BackupReport(
            problem=(
                f"The destination already has a different backup named {order.backup}. Choose another name or another "
                "destination."
            ),
            existing=describe_existing(manifest) if manifest is not None else None,
        )
    return None


def _make_backup(
    volume: Path,
    order: CopyOrder,
    store: BackupStore,
    catalog: Catalog,
    scratch: Path,
    say: Say,
    clock: Callable[[], datetime],
) -> tuple[Manifest, int]:
    """Upload and verify the files. Return the manifest and the number of bytes uploaded, or raise _NotCopied."""
    check_volume(volume)
    _await_closed_chunk(volume, order, say)
    lineage, stored, now = _committed_ledger(volume, order.generation), store.files(), clock()
    others = furthest_first(catalog.backups)
    trusted = next((one for one in others if order.base and digest_manifest(one) == order.base), None)
    base = find_base(trusted, chain(lineage.committed), stored, now)
    if base.chunks:
        survey = survey_with_progress(lineage, say, _ThrottledReading(store), base.verified)
    else:
        survey = survey_on_volume(volume, lineage, say, _ThrottledReading(store))
    for _ in range(CATCH_UP_READS):
        if not survey.sound or not is_outdated(survey, snapshot_directories(volume, [order.generation])):
            break
        del lineage
        lineage = _committed_ledger(volume, order.generation)
        survey = survey_with_progress(lineage, say, _ThrottledReading(store), survey.verified)
    survey = replace(survey, verified=UNVERIFIED)  # This frees the list of files.
    if not survey.sound:  # Report damage only if a second, full read also finds it.
        del lineage
        base = NO_BASE
        survey = _require_intact(lineage := _committed_ledger(volume, order.generation), store, say)
    if survey.last_signed is None or not survey.opened:
        raise _NotCopied("No committed ledger file shows that the service was opened.")
    lineage = replace(lineage, committed=tuple(chain(lineage.committed)))
    services = distinct_services((*base.services, *service_chain(lineage.committed[len(base.chunks) :], store.advance)))
    _require_same_branch(catalog, Position.at(services, survey.last_signed.seqno), order)
    manifest, sent = _send(volume, order, store, lineage, survey, KnownFiles.of(stored, others, base), clock, say)
    repairs = Repairs(volume, order.generation, store, say)
    with suppress(BackupDamaged, Corrupted):
        if not order.verify:
            repairs.replace_archived(manifest.files, stored)
            return manifest, sent + repairs.sent_bytes
        repairs.replace_archived([*base.chunks, *(one for one in manifest.snapshots if one in base.snapshots)], stored)
        # For files in both listings, use the entry from before the upload. If a file of the base backup was rewritten
        # since then, the next backup sees the difference and verifies it again.
        listed = store.files()
        listed.update(stored)
        verified = read_back(repairs.fetch, manifest, base, scratch, say)
        return with_checkpoint(manifest, verified, base, listed), sent + repairs.sent_bytes
    # A chunk was corrupted before its upload: on this volume since its last verification, or on the volume that an
    # earlier backup copied it from.
    survey = _require_intact(lineage, store, say)
    by_digest_only = KnownFiles(
        {}, FileListing((it.digest, StoredObject(it.size, now)) for it in manifest.files), NO_BASE
    )
    del manifest
    manifest, resent = _send(volume, order, store, lineage, survey, by_digest_only, clock, say)
    listed = store.files()
    try:
        verified = read_back(repairs.fetch, manifest, NO_BASE, scratch, say)
    except BackupDamaged as damage:
        raise _NotCopied(f"The backup storage returned different data than was uploaded. {damage}") from damage
    return with_checkpoint(manifest, verified, NO_BASE, listed), sent + resent + repairs.sent_bytes


def _require_same_branch(catalog: Catalog, ledger: Position, order: CopyOrder) -> None:
    # Without services, the ledger is damaged. Its verification reports that.
    if ledger.services and (blocking := catalog.blocking(ledger, order.network_uid)):
        raise _NotCopied(other_branch_refusal(blocking), failure=Failure.OTHER_BRANCH)


def _committed_ledger(volume: Path, generation: int) -> Lineage:
    found = read_lineage(ledger_directories(volume, recorded_lineage(volume, generation)))
    return replace(found, tail=(), set_aside=())


def _await_closed_chunk(volume: Path, order: CopyOrder, say: Say) -> None:
    if order.awaited_seqno is None:
        return
    deadline = time.monotonic() + min(CHUNK_CLOSE_TIMEOUT, order.progress_deadline / 2)
    while (
        _committed_ledger(volume, order.generation).committed_end < order.awaited_seqno and time.monotonic() < deadline
    ):
        say("waiting for the chunk to be closed", seqno=order.awaited_seqno)
        time.sleep(0.5)


class _ThrottledReading(Reading):
    """Applies the upload rate limit to disk reads, because a running node uses the same disk."""

    def __init__(self, store: BackupStore) -> None:
        super().__init__()
        self._store = store

    def reach(self, offset: int) -> None:
        before = self.done
        super().reach(offset)
        self._store.throttle(self.done - before)


def _require_intact(lineage: Lineage, store: BackupStore, say: Say) -> Survey:
    survey = survey_with_progress(lineage, say, _ThrottledReading(store), UNVERIFIED)
    if not survey.sound:
        raise _NotCopied("The ledger on the volume is damaged.", " ".join(survey.problems))
    return survey


@dataclass(frozen=True)
class KnownFiles:
    """The files that do not need an upload.

    `files` has the files of other backups, by the `hash` of their name, size and end digest. `stored` has the digests
    that are in backup storage. `base` has the chunks of the base backup.
    """

    files: Mapping[int, StoredFile]
    stored: Container[str]
    base: Base

    @classmethod
    def of(
        cls, stored: FileListing, manifests: Iterable[Manifest], base: Base, since: datetime | None = None
    ) -> KnownFiles:
        """Return the stored files that a new backup can reuse instead of uploading them.

        A file that a manifest lists is reusable if its stored size matches. A file that no manifest lists is reusable
        unless it was uploaded before `since`. The retention policy can delete it, so see `backup.reservation`.
        """
        # If a corrupted copy of a file was uploaded, the manifests disagree. The furthest verified one is right.
        best_first = sorted(furthest_first(manifests), key=lambda backup: not backup.was_verified)
        files: dict[int, StoredFile] = {}
        reusable = FileListing(
            (digest, file) for digest, file in stored.items() if not since or file.written_at > since
        )
        for file in files_of(best_first):
            if files.setdefault(hash((file.name, file.size, file.end)), file) is not file:
                continue
            if stored.has(file):
                reusable[file.digest] = stored[file.digest]
            else:
                reusable.pop(file.digest, None)
        return cls(files, reusable, base)


def _send(
    volume: Path,
    order: CopyOrder,
    store: BackupStore,
    lineage: Lineage,
    survey: Survey,
    known: KnownFiles,
    clock: Callable[[], datetime],
    say: Say,
) -> tuple[Manifest, int]:
    """Upload the missing files. Return the manifest and the number of bytes uploaded."""
    sent: list[int] = []

    def stored(path: Path) -> StoredFile:
        store.advance()
        size, end = path.stat().st_size, digest_end(path)
        file = known.files.get(hash(identity := (path.name, size, end)))
        if file is not None and (file.name, file.size, file.end) == identity and file.digest in known.stored:
            return file
        digest = store.ensure_file(path, size, known.stored)
        if digest not in known.stored:
            say("sent", file=path.name, size=size)
            sent.append(size)
        return StoredFile(name=path.name, size=size, digest=digest, end=end)

    new = lineage.committed[len(known.base.chunks) :]
    # The snapshot goes first, because the node can delete it long before the ledger is uploaded.
    directories = snapshot_directories(volume, recorded_lineage(volume, order.generation))
    snapshots = _send_snapshot(directories, survey, stored, say)
    files = tuple(map_in_parallel(stored, (file.path for file in new)))
    manifest = Manifest(
        backup=order.backup,
        backup_uid=order.backup_uid,
        schedule=order.schedule,
        network=order.network,
        namespace=order.namespace,
        network_uid=order.network_uid,
        node=order.node,
        created_at=clock(),
        tx_id=str(survey.last_signed),
        recovery_count=survey.recovery_count or 0,
        services=(*known.base.services, *service_chain(new, store.advance)),
        chunks=(*known.base.chunks, *files),
        snapshots=snapshots,
        versions=LedgerVersions.model_validate(order.versions) if order.versions else None,
    )
    return manifest, sum(sent)


def _send_snapshot(
    directories: Sequence[Path], survey: Survey, store: Callable[[Path], StoredFile], say: Say
) -> tuple[StoredFile, ...]:
    """Store and return the newest snapshot that the ledger verifies and that is not deleted meanwhile, if any."""
    for snapshot in complete_snapshots(directories):
        if not is_readable_and_proven(snapshot, survey, say):
            continue
        try:
            return (store(snapshot.path),)
        except FileNotFoundError:
            if snapshot.path.exists():
                raise
            say("snapshot deleted", file=snapshot.path.name)
    return ()
