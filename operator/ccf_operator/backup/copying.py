"""Copying the ledger on a volume to a store, beside the node that writes it: only what is not there yet is sent."""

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
    fetched_from,
    read_back,
    service_chain,
    verify,
)
from ccf_operator.ccf.ledger.files import chain
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.ccf.ledger.snapshots import complete_snapshots
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.contract.backup_order import CopyOrder
from ccf_operator.contract.backup_report import MOST_REMOVED, BackupReport
from ccf_operator.model.stored_formats import NewerFormat
from ccf_operator.stage.generations import recorded_lineage
from ccf_operator.stage.history import is_readable_and_proven, ledger_directories, snapshot_directories
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import Say, survey_on_volume, survey_whole, survey_with_progress
from ccf_operator.stage.volume_check import check_volume

CLOSED_WITHIN = 30.0
"""Seconds for which a chunk is waited for that the operator's member wants closed: members may have to vote on it."""


class _NotCopied(Exception):
    """The ledger on the volume is not fit to be copied, or its copy is not whole."""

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
    """Make a backup of the committed ledger on a volume, verify it, and end those that their schedule does not keep.

    `scratch` is an empty directory with room for some chunks. A backup that was made already, before the pod was
    restarted, is not made again. Raises StoreFailed, OSError, and Corrupted if a file changes while it is read.
    """
    manifests, unreadable = _manifests(store)
    made = next((one for one in manifests if one.backup == order.backup), None)
    if isinstance(newer := unreadable.get(order.backup), NewerFormat):
        return BackupReport(problem=f"a backup with this name exists: {newer}, or choose another name")
    if order.backup in unreadable or (made is not None and made.backup_uid != order.backup_uid):
        return BackupReport(problem=f"the store has another backup {order.backup}: choose another name, or place")
    sent, problem = 0, None
    if made is not None:
        problem = verify(fetched_from(store), made, scratch, say) if order.verify else None
    else:
        try:
            made, sent = _make_backup(volume, order, store, manifests, scratch, say, clock)
        except _NotCopied as error:
            return BackupReport(problem=str(error), damage=error.damage)
        store.add_manifest(made)
        manifests.append(made)
        say("copied", backup=made.backup, upTo=str(made.tx_id), sent=sent)
    verified = problem is None if order.verify else None
    report = replace(describe_backup(made), sent_bytes=sent, verified=verified, problem=problem)
    if problem is not None:
        return report  # nothing is removed while a backup is in doubt
    try:
        for name in _apply_retention(order, store, made, manifests, unreadable, clock(), say):
            report = replace(report, removed=(*report.removed, name))
    except (StoreFailed, BadManifest, NewerFormat) as error:  # the backup is there all the same
        say("old backups stay", why=str(error))
        return replace(report, problem=f"old backups stay: {error}")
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
    """Send the files and read them back: the manifest, and how many bytes were sent. Raises _NotCopied."""
    check_volume(volume)
    _await_closed_chunk(volume, order, say)
    lineage, stored, now = _committed(volume, order.generation), store.files(), clock()
    newest_first = sorted(others, key=lambda one: one.created_at, reverse=True)
    trusted = next((one for one in newest_first if order.base and digest_manifest(one) == order.base), None)
    base = find_base(trusted, chain(lineage.committed), stored, now)
    if base.chunks:
        survey = survey_with_progress(lineage, say, _PacedReading(store), base.verified)
    else:
        survey = survey_on_volume(volume, lineage, say, _PacedReading(store))
    if not survey.sound:  # damage is what is found twice
        base, survey = NO_BASE, _require_whole(lineage := _committed(volume, order.generation), store, say)
    if survey.last_signed is None or not survey.opened:
        raise _NotCopied("no committed file shows that the service was opened")
    lineage = replace(lineage, committed=tuple(chain(lineage.committed)))
    made, sent = _send(volume, order, store, lineage, survey, _Known.of(stored, others, base, now), clock, say)
    if not order.verify:
        return made, sent
    fetch = _mended_from(volume, order.generation, store, say)
    listed = store.files() | stored  # a file of the base that was changed meanwhile must not pass for read
    with suppress(BackupDamaged):
        return with_checkpoint(made, read_back(fetch, made, base, scratch, say), base, listed), sent
    # A chunk had rotted before it was sent: here, since it was last verified, or where an earlier backup took it from.
    survey = _require_whole(lineage, store, say)
    by_digest_alone = _Known({}, frozenset(file.digest for file in made.files), NO_BASE)
    made, again = _send(volume, order, store, lineage, survey, by_digest_alone, clock, say)
    listed = store.files()
    try:
        return with_checkpoint(made, read_back(fetch, made, NO_BASE, scratch, say), NO_BASE, listed), sent + again
    except BackupDamaged as damage:
        raise _NotCopied(f"the store does not give back what it was sent: {damage}") from damage


def _manifests(store: BackupStore) -> tuple[list[Manifest], dict[str, ValueError]]:
    """Return all readable manifests, and the errors of the others by name."""
    return _read(store.manifest_names(), store.manifest)


def _read(names: Iterable[str], read: Callable[[str], Manifest]) -> tuple[list[Manifest], dict[str, ValueError]]:
    """The manifests of these names, and which do not read. One that another copy removes meanwhile is none."""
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
            # Backups of one ledger name the same files: once each, or a long ledger's would not fit into memory.
            shared = {"chunks": tuple(known.setdefault(file, file) for file in one.chunks)}
            found.append(one.model_copy(update=shared))
    return found, unreadable


def _mended_from(volume: Path, generation: int, store: BackupStore, say: Say) -> Fetch:
    """From the store; what is damaged or gone there is sent again, or every later backup would lack it, too."""
    lineage = recorded_lineage(volume, generation)
    ledger = read_lineage(ledger_directories(volume, lineage)).committed
    snapshots = complete_snapshots(snapshot_directories(volume, lineage))
    sources = {path.name: path for path in (*(one.path for one in ledger), *(one.path for one in snapshots))}

    def fetch(file: StoredFile, target: Path) -> None:
        try:
            store.read_file(file.digest, target)
        except (Corrupted, FileNotFoundError) as error:
            say("sending again", file=file.name, why=str(error))
            target.unlink(missing_ok=True)
            store.add_file(sources[file.name], file.digest, file.size)
            store.read_file(file.digest, target)

    return fetch


def _committed(volume: Path, generation: int) -> Lineage:
    found = read_lineage(ledger_directories(volume, recorded_lineage(volume, generation)))
    return replace(found, tail=(), set_aside=())


def _await_closed_chunk(volume: Path, order: CopyOrder, say: Say) -> None:
    if order.awaited_seqno is None:
        return
    deadline = time.monotonic() + min(CLOSED_WITHIN, order.progress_deadline / 2)
    while _committed(volume, order.generation).committed_end < order.awaited_seqno and time.monotonic() < deadline:
        say("waiting for the chunk to be closed", seqno=order.awaited_seqno)
        time.sleep(0.5)


class _PacedReading(Reading):
    """The disk is a node's: it is read no faster than the store is written to."""

    def __init__(self, store: BackupStore) -> None:
        super().__init__()
        self._store = store

    def reach(self, offset: int) -> None:
        before = self.done
        super().reach(offset)
        self._store.throttle(self.done - before)


def _require_whole(lineage: Lineage, store: BackupStore, say: Say) -> Survey:
    survey = survey_whole(lineage, say, _PacedReading(store))
    if not survey.sound:
        raise _NotCopied("the ledger on the volume is damaged", "; ".join(survey.problems))
    return survey


@dataclass(frozen=True)
class _Known:
    """What need not be sent: files of other backups by name, size and end, digests that are in the store, and the
    chunks of the base."""

    files: Mapping[tuple[str, int, str], str]
    stored: frozenset[str]
    base: Base

    @classmethod
    def of(cls, stored: Mapping[str, StoredObject], manifests: Iterable[Manifest], base: Base, now: datetime) -> _Known:
        """Files that no backup needs count only if they are young: others may just be about to be removed."""
        oldest_first = sorted(manifests, key=lambda one: one.created_at)
        files = {(it.name, it.size, it.end): it for one in oldest_first for it in one.files}
        sizes = {it.digest: it.size for it in files.values()}
        there = {
            digest
            for digest, one in stored.items()
            if sizes.get(digest) == one.size or (digest not in sizes and now - one.written_at < GRACE / 2)
        }
        return cls({key: it.digest for key, it in files.items() if it.digest in there}, frozenset(there), base)


def _send(
    volume: Path,
    order: CopyOrder,
    store: BackupStore,
    lineage: Lineage,
    survey: Survey,
    known: _Known,
    clock: Callable[[], datetime],
    say: Say,
) -> tuple[Manifest, int]:
    """Send what is missing; the manifest, and how many bytes were sent."""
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
    made: Manifest,
    manifests: Sequence[Manifest],
    unreadable: Mapping[str, ValueError],
    now: datetime,
    say: Say,
) -> Iterator[str]:
    """End backups, no more than a report can name, and yield their names; then remove files that none needs.

    Another copy that runs may count on files of a backup that is ended now: they stay for as long as new ones.
    Raises StoreFailed, and BadManifest where one does not read: which files it needs is not known then.
    """
    if made.schedule is None or order.retention is None:
        return
    _refuse(unreadable)
    for one in expired(manifests, made, order.retention)[:MOST_REMOVED]:
        say("removing", backup=one.backup)
        store.expire_manifest(one)
        yield one.backup
    ended_at = store.expired_at()
    lately = {name for name, at in ended_at.items() if now - at <= GRACE}
    written = {digest: one.written_at for digest, one in store.files().items()}
    ended, unreadable_ended = _read(lately, store.expired_manifest)
    left, unreadable = _manifests(store)
    _refuse(unreadable | unreadable_ended)
    for digest in unreferenced(written, [*left, *ended], now):
        store.remove_file(digest)
    for name in ended_at.keys() - lately:
        store.forget_expired(name)


def _refuse(unreadable: Mapping[str, ValueError]) -> None:
    for error in unreadable.values():
        if isinstance(error, NewerFormat):
            raise error
    if unreadable:
        raise BadManifest(f"the manifests of {', '.join(sorted(unreadable)[:5])} do not read")
