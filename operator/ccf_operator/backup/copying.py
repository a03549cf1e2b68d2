"""Copies the ledger of a running node to backup storage, and uploads only the files that are not stored yet.

CCF stores the ledger in files called chunks. It appends to the last, open chunk, so only closed chunks are copied.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.backup.incremental import NO_BASE, Base, find_base, with_checkpoint
from ccf_operator.backup.manifest import BadManifest, Manifest, StoredFile, digest_end, digest_manifest
from ccf_operator.backup.object_store import BackupStore, Corrupted, StoredObject, StoreFailed
from ccf_operator.backup.parallel import map_in_parallel
from ccf_operator.backup.retention import GRACE, expired, unreferenced
from ccf_operator.backup.verification import (
    BackupDamaged,
    Fetch,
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
from ccf_operator.contract.backup_order import CopyOrder
from ccf_operator.contract.backup_report import MAX_REMOVED, BackupReport
from ccf_operator.model.stored_formats import NewerFormat
from ccf_operator.stage.generations import recorded_lineage
from ccf_operator.stage.history import is_readable_and_proven, ledger_directories, snapshot_directories
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import Say, survey_on_volume, survey_whole, survey_with_progress
from ccf_operator.stage.volume_check import check_volume

CHUNK_CLOSE_TIMEOUT = 30.0
"""Seconds to wait for CCF to close the ledger chunk that it is writing, so that the backup can include that chunk.

The operator member proposes a snapshot to close the chunk, and other members may have to vote on that proposal first.
"""


class _NotCopied(Exception):
    """The ledger on the volume cannot be backed up, or the uploaded copy is damaged."""

    def __init__(self, why: str, damage: str | None = None) -> None:
        super().__init__(why)
        self.damage = damage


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
    manifests, unreadable = _manifests(store)
    manifest = next((one for one in manifests if one.backup == order.backup), None)
    if isinstance(newer := unreadable.get(order.backup), NewerFormat):
        return BackupReport(problem=f"Choose another name. A backup with this name exists in a newer format: {newer}")
    if order.backup in unreadable or (manifest is not None and manifest.backup_uid != order.backup_uid):
        return BackupReport(
            problem=(
                f"The destination already has a different backup named {order.backup}. Choose another name or another "
                "destination."
            )
        )
    sent, problem = 0, None
    if manifest is not None:
        problem = verify(fetch_from_store(store), manifest, scratch, say) if order.verify else None
    else:
        try:
            manifest, sent = _make_backup(volume, order, store, manifests, scratch, say, clock)
        except _NotCopied as error:
            return BackupReport(problem=str(error), damage=error.damage)
        store.add_manifest(manifest)
        manifests.append(manifest)
        say("copied", backup=manifest.backup, upTo=str(manifest.tx_id), sent=sent)
    verified = problem is None if order.verify else None
    report = replace(describe_backup(manifest), sent_bytes=sent, verified=verified, problem=problem)
    if problem is not None:
        return report  # Keep the older backups, because this one may be damaged.
    try:
        for name in _apply_retention(order, store, manifest, manifests, unreadable, clock(), say):
            report = replace(report, removed=(*report.removed, name))
    except (StoreFailed, BadManifest, NewerFormat) as error:  # The new backup is still complete.
        say("could not apply retention", why=str(error))
        return replace(report, problem=f"The retention policy could not delete old backups: {error}")
    return report


def _make_backup(
    volume: Path,
    order: CopyOrder,
    store: BackupStore,
    others: Sequence[Manifest],
    scratch: Path,
    say: Say,
    clock: Callable[[], datetime],
) -> tuple[Manifest, int]:
    """Upload and verify the files. Return the manifest and the number of bytes uploaded, or raise _NotCopied."""
    check_volume(volume)
    _await_closed_chunk(volume, order, say)
    lineage, stored, now = _committed_ledger(volume, order.generation), store.files(), clock()
    newest_first = sorted(others, key=lambda one: one.created_at, reverse=True)
    trusted = next((one for one in newest_first if order.base and digest_manifest(one) == order.base), None)
    base = find_base(trusted, chain(lineage.committed), stored, now)
    if base.chunks:
        survey = survey_with_progress(lineage, say, _ThrottledReading(store), base.verified)
    else:
        survey = survey_on_volume(volume, lineage, say, _ThrottledReading(store))
    if not survey.sound:  # Report damage only if a second, full read also finds it.
        base, survey = NO_BASE, _require_intact(lineage := _committed_ledger(volume, order.generation), store, say)
    if survey.last_signed is None or not survey.opened:
        raise _NotCopied("No committed ledger file shows that the service was opened.")
    lineage = replace(lineage, committed=tuple(chain(lineage.committed)))
    manifest, sent = _send(volume, order, store, lineage, survey, _KnownFiles.of(stored, others, base, now), clock, say)
    if not order.verify:
        return manifest, sent
    fetch = _repairing_fetch(volume, order.generation, store, say)
    # For files in both listings, use the entry from before the upload. If a file of the base backup was rewritten since
    # then, the next backup sees the difference and verifies it again.
    listed = store.files() | stored
    with suppress(BackupDamaged):
        return with_checkpoint(manifest, read_back(fetch, manifest, base, scratch, say), base, listed), sent
    # A chunk was corrupted before its upload: on this volume since its last verification, or on the volume that an
    # earlier backup copied it from.
    survey = _require_intact(lineage, store, say)
    by_digest_only = _KnownFiles({}, frozenset(file.digest for file in manifest.files), NO_BASE)
    manifest, resent = _send(volume, order, store, lineage, survey, by_digest_only, clock, say)
    listed = store.files()
    try:
        return with_checkpoint(
            manifest, read_back(fetch, manifest, NO_BASE, scratch, say), NO_BASE, listed
        ), sent + resent
    except BackupDamaged as damage:
        raise _NotCopied(f"The backup storage returned different data than was uploaded. {damage}") from damage


def _manifests(store: BackupStore) -> tuple[list[Manifest], dict[str, ValueError]]:
    """Return the manifests of all readable backups, and the error for each unreadable one by backup name."""
    return _read(store.manifest_names(), store.manifest)


def _read(names: Iterable[str], read: Callable[[str], Manifest]) -> tuple[list[Manifest], dict[str, ValueError]]:
    """Read each named manifest. Return those that are readable, and the error for each unreadable one by name.

    A manifest that no longer exists is skipped, because another backup pod may have just deleted it.
    """
    found, unreadable = [], dict[str, ValueError]()
    known: dict[StoredFile, StoredFile] = {}
    for name in names:
        try:
            one = read(name)
        except (BadManifest, NewerFormat) as error:
            unreadable[name] = error
        except FileNotFoundError:
            continue
        else:
            # Backups of one ledger list the same files. Share those objects, or the manifests of a long ledger would
            # not fit in memory.
            shared = {"chunks": tuple(known.setdefault(file, file) for file in one.chunks)}
            found.append(one.model_copy(update=shared))
    return found, unreadable


def _repairing_fetch(volume: Path, generation: int, store: BackupStore, say: Say) -> Fetch:
    """Return a function that downloads a file from backup storage and repairs the stored copy if necessary.

    If the stored copy is damaged or missing, the function uploads the file again from the volume. Backups share files,
    so without this repair every later backup would also be damaged.
    """
    lineage = recorded_lineage(volume, generation)
    ledger = read_lineage(ledger_directories(volume, lineage)).committed
    snapshots = complete_snapshots(snapshot_directories(volume, lineage))
    sources = {path.name: path for path in (*(one.path for one in ledger), *(one.path for one in snapshots))}

    def fetch(file: StoredFile, target: Path) -> None:
        try:
            store.read_file(file.digest, target)
        except (Corrupted, FileNotFoundError) as error:
            say("uploading file again", file=file.name, why=str(error))
            target.unlink(missing_ok=True)
            store.add_file(sources[file.name], file.digest, file.size)
            store.read_file(file.digest, target)

    return fetch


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
    survey = survey_whole(lineage, say, _ThrottledReading(store))
    if not survey.sound:
        raise _NotCopied("The ledger on the volume is damaged.", " ".join(survey.problems))
    return survey


@dataclass(frozen=True)
class _KnownFiles:
    """The files that do not need an upload.

    `files` maps the name, size and end digest of each file in other backups to its digest. `stored` has the digests
    that are in backup storage. `base` has the chunks of the base backup.
    """

    files: Mapping[tuple[str, int, str], str]
    stored: frozenset[str]
    base: Base

    @classmethod
    def of(
        cls, stored: Mapping[str, StoredObject], manifests: Iterable[Manifest], base: Base, now: datetime
    ) -> _KnownFiles:
        """Return the stored files that a new backup can reuse instead of uploading them.

        A file that a manifest lists is reusable if its stored size matches. A file that no manifest lists is reusable
        only if it was uploaded recently, because the retention policy could delete an older one during this backup.
        """
        oldest_first = sorted(manifests, key=lambda one: one.created_at)
        files = {(it.name, it.size, it.end): it for one in oldest_first for it in one.files}
        sizes = {it.digest: it.size for it in files.values()}
        reusable = {
            digest
            for digest, one in stored.items()
            if sizes.get(digest) == one.size or (digest not in sizes and now - one.written_at < GRACE / 2)
        }
        return cls({key: it.digest for key, it in files.items() if it.digest in reusable}, frozenset(reusable), base)


def _send(
    volume: Path,
    order: CopyOrder,
    store: BackupStore,
    lineage: Lineage,
    survey: Survey,
    known: _KnownFiles,
    clock: Callable[[], datetime],
    say: Say,
) -> tuple[Manifest, int]:
    """Upload the missing files. Return the manifest and the number of bytes uploaded."""
    snapshots = complete_snapshots(snapshot_directories(volume, recorded_lineage(volume, order.generation)))
    snapshot = next((one.path for one in snapshots if is_readable_and_proven(one, survey, say)), None)
    sent: list[int] = []

    def stored(path: Path) -> StoredFile:
        size, end = path.stat().st_size, digest_end(path)
        if (digest := known.files.get((path.name, size, end))) is None:
            digest = store.ensure_file(path, size, known.stored)
        if digest not in known.stored:
            say("sent", file=path.name, size=size)
            sent.append(size)
        return StoredFile(name=path.name, size=size, digest=digest, end=end)

    new = lineage.committed[len(known.base.chunks) :]
    chunks = [file.path for file in new]
    files = tuple(map_in_parallel(stored, [*chunks, *([snapshot] if snapshot is not None else [])]))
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
        services=(*known.base.services, *service_chain(new)),
        chunks=(*known.base.chunks, *files[: len(chunks)]),
        snapshots=files[len(chunks) :],
        versions=LedgerVersions.model_validate(order.versions) if order.versions else None,
    )
    return manifest, sum(sent)


def _apply_retention(
    order: CopyOrder,
    store: BackupStore,
    newest: Manifest,
    manifests: Sequence[Manifest],
    unreadable: Mapping[str, ValueError],
    now: datetime,
    say: Say,
) -> Iterator[str]:
    """Expire the backups that the retention policy no longer keeps, and yield their names. Then delete unneeded files.

    One call expires at most as many backups as the pod's report can list. The files of an expired backup are kept for
    the period `GRACE`, because a backup that is running concurrently may be reusing them.

    Raises StoreFailed if a storage request fails. Raises BadManifest or NewerFormat if a manifest is unreadable,
    because the files that its backup needs are then unknown.
    """
    if newest.schedule is None or order.retention is None:
        return
    _raise_if_unreadable(unreadable)
    for one in expired(manifests, newest, order.retention)[:MAX_REMOVED]:
        say("removing", backup=one.backup)
        store.expire_manifest(one)
        yield one.backup
    expired_times = store.expired_at()
    recent = {name for name, at in expired_times.items() if now - at <= GRACE}
    written = {digest: one.written_at for digest, one in store.files().items()}
    recently_expired, unreadable_expired = _read(recent, store.expired_manifest)
    remaining, unreadable = _manifests(store)
    _raise_if_unreadable(unreadable | unreadable_expired)
    for digest in unreferenced(written, [*remaining, *recently_expired], now):
        store.remove_file(digest)
    for name in expired_times.keys() - recent:
        store.forget_expired(name)


def _raise_if_unreadable(unreadable: Mapping[str, ValueError]) -> None:
    for error in unreadable.values():
        if isinstance(error, NewerFormat):
            raise error
    if unreadable:
        raise BadManifest(f"The manifests of these backups cannot be read: {', '.join(sorted(unreadable)[:5])}.")
