"""Checks a part of an archive every hour. It uploads unusable files again, and leaves records to the shipper."""

import random
from collections.abc import Callable, Sequence
from contextlib import suppress
from math import ceil, inf
from pathlib import Path

from ccf_operator.backup.archive.file_damage import damaged_files
from ccf_operator.backup.archive.records import ArchiveDamaged
from ccf_operator.backup.archive.shipping import Shipper
from ccf_operator.backup.manifest import Manifest, StoredFile
from ccf_operator.backup.object_store import FILES, BackupStore, Corrupted
from ccf_operator.backup.repairs import Repairs
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_report import Failure
from ccf_operator.runtime.json_log import Say

AUDIT_INTERVAL = 3600.0
RETRY_INTERVAL = 300.0
MAX_PORTIONS = 24
"""The number of audits that together cover a large archive."""
MIN_PORTION_SIZE = 100


def portion_to_audit[Item](items: Sequence[Item], turn: int) -> Sequence[Item]:
    """Return the records or files that the audit with the number `turn` checks.

    A portion includes the first item of the next one, so that the link between those two records is checked too.
    """
    size = max(MIN_PORTION_SIZE, ceil(len(items) / MAX_PORTIONS))
    portions = max(1, ceil(len(items) / size))
    first = (turn % portions) * size
    return items[first : first + size + 1]


class Auditor:
    """`problem` is what the last audit could not check or repair."""

    def __init__(self, volume: Path, generation: int, say: Say, clock: Callable[[], float]) -> None:
        self._open_repairs: Callable[[BackupStore], Repairs] = lambda store: Repairs(volume, generation, store, say)
        self._clock = clock
        self._due_at = -inf
        self._turn = random.randrange(1000)  # Pods that live for less than a day must not all check the same part.
        self._damaged: set[StoredFile] = set()
        self.problem: Exception | None = None

    def audit(self, shipper: Shipper, store: BackupStore) -> None:
        """Run an audit if one is due. This can run in a second thread."""
        if (started := self._clock()) < self._due_at:
            return
        self._due_at = started + RETRY_INTERVAL
        try:
            shipper.check_records(portion_to_audit(shipper.needed_records, self._turn))
            self.problem = self._audit_files(shipper, store, shipper.index) if shipper.index is not None else None
        except StoreFailed as error:
            if error.failure not in (Failure.STORE_UNREACHABLE, Failure.STORE_FAILING):
                self.problem = error
        else:
            self._turn += 1
            self._due_at = started + AUDIT_INTERVAL

    def _audit_files(self, shipper: Shipper, store: BackupStore, index: Manifest) -> ArchiveDamaged | None:
        listed = store.files()
        needed = (*index.files, *shipper.indexer.chunks[len(index.chunks) :])
        suspects = [file for file in needed if file in self._damaged or not listed.has(file)]
        self._damaged = set(damaged_files(store, suspects, download_limit=inf))
        if self._repair(store, portion_to_audit(index.files, self._turn)):
            self._repair(store, index.files)  # A lifecycle rule affects many files.
        if self._damaged.intersection(shipper.indexer.snapshots):
            shipper.indexer.snapshots = ()  # The archiver then uploads another one.
        for file in self._damaged.intersection(index.chunks):
            where = f"File {file.name} ({FILES}/{file.digest})"
            return ArchiveDamaged(f"{where} is missing or unusable, and the node's volume has no identical copy.")
        return None

    def _repair(self, store: BackupStore, files: Sequence[StoredFile]) -> bool:
        """Check files, and replace the damaged ones that the volume has. Return whether there is new damage."""
        found = set(damaged_files(store, files)) - self._damaged
        self._damaged |= found
        if self._damaged:
            repairs = self._open_repairs(store)
            for file in tuple(self._damaged):
                with suppress(Corrupted, OSError):
                    repairs.upload(file, "The stored copy is missing, corrupted or archived.")
                    self._damaged.remove(file)
        return bool(found)
