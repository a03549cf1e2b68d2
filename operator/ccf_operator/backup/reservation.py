"""Keeps the retention policy from deleting a file of a backup that is about to be completed.

Any pod may delete a file that no manifest lists once the file is older than `GRACE`. The uploads of a long or an
interrupted backup get that old. Such a backup reserves its files with a copy of its manifest in `expired/`, which
protects them for another grace period.
"""

import time
from collections.abc import Iterable
from datetime import datetime, timedelta

from ccf_operator.backup.manifest import Manifest, StoredFile, digest_manifest
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.retention import GRACE, RESERVATION_WAIT, unreferenced
from ccf_operator.backup.stored_files import FileListing
from ccf_operator.runtime.json_log import Say

_TIME_ERROR = timedelta(minutes=15)
"""How far the storage's times for two objects may disagree."""


def secure_files(
    store: BackupStore, manifest: Manifest, others: Iterable[Manifest], now: datetime, say: Say
) -> StoredFile | None:
    """Make sure that no pod deletes a file of `manifest` in the next hours. Return a file that is gone already, if any.

    `others` are the backups that the location had when this one began. Raises StoreFailed.
    """
    listed = store.files()
    if (oldest := _oldest_file_at_risk(store, manifest, others, listed, now)) is not None:
        store.restart_grace(manifest)
        reserved_at = store.expired_at().get(digest_manifest(manifest))
        if reserved_at is None or reserved_at - oldest > GRACE - _TIME_ERROR:
            say("waiting for deletions by other pods")  # They may have chosen the file before the reservation.
            for _ in range(int(RESERVATION_WAIT.total_seconds())):
                store.advance()
                time.sleep(1)
        del listed  # The next listing needs the memory.
        listed = store.files()
    return next((file for file in manifest.files if file.digest not in listed and not _exists(store, file)), None)


def _oldest_file_at_risk(
    store: BackupStore, manifest: Manifest, others: Iterable[Manifest], listed: FileListing, now: datetime
) -> datetime | None:
    """Return the upload time of the oldest file of `manifest` that may be deleted within half of the grace period."""
    now = max(now, max((file.written_at for file in listed.values()), default=now))  # The pod's clock may be behind.
    remaining = set(store.manifest_names())  # If one of these expires now, its files get the whole grace period.
    at_risk = unreferenced(listed, (one for one in others if one.backup in remaining), now + GRACE / 2)
    return min((at_risk[file.digest].written_at for file in manifest.files if file.digest in at_risk), default=None)


def _exists(store: BackupStore, file: StoredFile) -> bool:
    """Ask for a file that a listing lacks, because a listing can lag behind an upload."""
    try:
        store.probe_file(file.digest)
    except FileNotFoundError:
        return False
    return True
