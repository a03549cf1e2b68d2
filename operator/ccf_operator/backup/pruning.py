"""Applies a schedule's retention policy to a location. `retention` makes the decisions."""

import time
from collections.abc import Iterable, Iterator, Set
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import datetime

from ccf_operator.backup.archive.log import MARKER, LogReader
from ccf_operator.backup.catalog import Catalog
from ccf_operator.backup.catalog_reading import Outages, read_catalog, read_expired
from ccf_operator.backup.manifest import Manifest
from ccf_operator.backup.object_store import EXPIRED, FILES, MANIFESTS, BackupStore
from ccf_operator.backup.retention import GRACE, RESERVATION_CHECK, expired, grace_reference, unreferenced
from ccf_operator.backup.store_errors import Locked, StoreFailed
from ccf_operator.backup.stored_files import FileListing
from ccf_operator.contract.backup_listing import Problem
from ccf_operator.contract.backup_order import CopyOrder
from ccf_operator.contract.backup_report import MAX_REMOVED
from ccf_operator.runtime.json_log import Say


@dataclass
class Pruned:
    """The names of the backups that expired, and the first problem that kept something from being deleted."""

    removed: list[str] = field(default_factory=list)
    problem: str | None = None
    _outages: Outages = field(default_factory=Outages)

    @contextmanager
    def attempt(self, optional: bool = False) -> Iterator[None]:
        """Record the failure of a deletion. Raises StoreFailed only if the storage as a whole has failed.

        A later backup deletes a locked object, so a lock is not a problem. Nor is any refusal if `optional` is true.
        """
        try:
            with suppress(Locked):
                yield
        except (StoreFailed, OSError) as error:
            self._outages.tolerate(error)
            if not (optional and isinstance(error, StoreFailed) and error.is_refusal):
                self.failed(error)

    def failed(self, error: Exception) -> None:
        """Record a failed request."""
        self.note(f"The retention policy could not delete old backups: {error}")

    def note(self, problem: str) -> None:
        """Record a problem, unless there is an earlier one."""
        self.problem = self.problem or problem


def apply_retention(order: CopyOrder, store: BackupStore, catalog: Catalog, newest: Manifest, say: Say) -> Pruned:
    """Expire the backups that the retention policy no longer keeps, and then delete the files that no backup needs.

    `catalog` includes `newest`, the backup that this pod made. One call expires at most as many backups as the pod's
    report can list. An object that cannot be deleted does not keep the others from being deleted.
    """
    pruned = Pruned()
    if newest.schedule is None or order.retention is None:
        return pruned  # Only a schedule with a retention policy deletes backups.
    if any(one.problem is Problem.NEWER_FORMAT for one in catalog.skipped):  # It could depend on any other object.
        return Pruned(problem="The retention policy deletes nothing while a manifest has a newer format.")
    try:
        stored = store.objects(MANIFESTS).get(f"{newest.backup}.json")
        if stored is None:  # Another pod has expired this backup, or the storage does not list it yet.
            return pruned
        outdated = expired(
            catalog.backups, newest, order.retention, stored.written_at, intact=order.intact, damaged=order.damaged
        )
        for backup in outdated:
            say("removing", backup=backup.backup)
            _expire(store, backup, pruned)
            if len(pruned.removed) == MAX_REMOVED:
                break  # The operator learns only from the report which backups have expired.
        _delete_unneeded(store, store.files(), grace_reference(newest, stored.written_at), pruned)
    except (StoreFailed, OSError) as error:  # The new backup is still complete.
        pruned.failed(error)
    return pruned


def _expire(store: BackupStore, backup: Manifest, pruned: Pruned) -> None:
    """Delete a backup's manifest, and give its files the whole grace period."""
    has_stale_grace = False
    with pruned.attempt():
        started_grace = store.expire_manifest(backup)
        has_stale_grace = not started_grace  # An earlier attempt started it, but could not delete the manifest.
        pruned.removed.append(backup.backup)
    # Restart it only after the manifest is gone. Otherwise, each failed attempt would add a locked object.
    if has_stale_grace:
        store.restart_grace(backup)


def delete_unneeded_files(store: BackupStore) -> str | None:
    """Delete old files that nothing needs, such as an archive's earlier snapshots. Return the first problem."""
    pruned = Pruned()
    try:
        # Only the storage's own clock is comparable with its times for other objects.
        if stored := store.files():
            _delete_unneeded(store, stored, max(file.written_at for file in stored.values()), pruned)
    except (StoreFailed, OSError) as error:
        pruned.failed(error)
    return pruned.problem


def _delete_unneeded(store: BackupStore, stored: FileListing, now: datetime, pruned: Pruned) -> None:
    """Delete the files that no backup has needed for the period `GRACE`, and the manifests that expired before it.

    The order of the reads matters. A concurrent pod uploads files before their manifest, and writes an expired manifest
    before it deletes the original. The files of an archive stay.
    """
    current = read_catalog(store)
    listed_at = time.monotonic()
    expired_objects = store.objects(EXPIRED)
    recent_keys = {key for key, one in expired_objects.items() if now - one.written_at <= GRACE}
    recent = read_expired(store, recent_keys)
    old_keys = expired_objects.keys() - recent_keys

    if unreadable := (*current.unreadable, *recent.unreadable):  # Such a backup may need any file.
        pruned.note(f"The retention policy deletes no ledger files until you repair or delete {unreadable[0].key}.")
    elif unused := unreferenced(stored, [*current.backups, *recent.backups], now):
        digests = _unused_by_archive(store, unused, now, pruned)
        for digest in _until_reserved(store, digests, expired_objects.keys(), listed_at):
            with pruned.attempt():
                store.remove_file(digest)

    # An object that cannot be read stays, because it may belong to another tool.
    for one in read_expired(store, old_keys).backups:
        with pruned.attempt(optional=True):  # This object is young, and some servers report a lock as AccessDenied.
            store.forget_expired(one.backup)


def _until_reserved(store: BackupStore, digests: Iterable[str], known: Set[str], listed_at: float) -> Iterator[str]:
    """Yield the digests until `expired/` has an object that is not `known`, which may reserve any of the files."""
    for digest in digests:
        if time.monotonic() - listed_at > RESERVATION_CHECK.total_seconds():
            listed_at = time.monotonic()
            if store.objects(EXPIRED).keys() - known:
                return
        yield digest


def _unused_by_archive(store: BackupStore, unused: FileListing, now: datetime, pruned: Pruned) -> Iterable[str]:
    """Return the digests in `unused` that the location's archive does not need. Return none if that is unknown."""
    try:
        return unreferenced(unused, LogReader(store).needed_indexes(), now)
    except (StoreFailed, ValueError) as error:
        is_denied = isinstance(error, StoreFailed) and error.is_refusal
        if is_denied and not _has_archive_marker(store):
            return unused  # The bucket's policy covers only the backups, and no archive uses these files.
        pruned.note(f"The retention policy deletes no ledger files while it cannot read the archive. {error}")
        return []


def _has_archive_marker(store: BackupStore) -> bool:
    return any(key == MARKER for key, _ in store.each_object(FILES))
