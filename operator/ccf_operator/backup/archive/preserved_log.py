"""Lets a restore read the records that a deletion or a later upload hides in a versioned bucket."""

from collections.abc import Iterator
from math import inf

from ccf_operator.backup.archive.deleted_end import (
    deleted_numbers,
    end_of_newest_log,
    is_archived_later,
    reaches_further,
)
from ccf_operator.backup.archive.log import LogReader
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.records import ArchiveDamaged, Head, Record
from ccf_operator.backup.earlier_versions import EarlierVersions
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.store_errors import Archived


class PreservedLog(LogReader):
    """A log that includes earlier versions of its records. Never use it to write, or to decide who owns the archive."""

    def __init__(self, store: BackupStore, versions: EarlierVersions) -> None:
        super().__init__(store)
        self.versions = versions
        self.allows_gap = True
        self._deleted_end: Head | None = None
        """The deleted record that `head` was moved to, if any."""

    def include_deleted_end(self) -> str | None:
        """Move `head` to the deleted record that reaches furthest, if any reaches beyond it. Return a warning."""
        numbers = deleted_numbers(self.versions, after=self._number)
        if not numbers:
            return None
        highest = self.get_if_intact(numbers[-1])
        possible_ends = (end_of_newest_log(self, numbers), highest)
        for end in possible_ends:
            if end is not None:
                self._move_head_if_further(end)

        if highest is None:
            return f"The deleted record {record_path(numbers[-1])} is unreadable, and may have later transactions."
        if self._deleted_end is not None:
            return "The newest records were deleted. The restore uses their earlier versions."
        return None

    def _move_head_if_further(self, end: Record) -> None:
        if self.head is None or reaches_further(end.head, self.head):
            self.newest = end
            self._deleted_end = end.head

    def _get(self, number: int, is_poll: bool = False, limit: float = inf, version: str | None = None) -> Record | None:
        """Extend every read of `LogReader` to earlier versions, except a poll, which only looks for a new record."""
        if not is_poll:
            record = self._best_version(number, limit)
            if record is not None:
                return record
        # If no version is intact, the ordinary read reports whether the record is missing or damaged.
        return super()._get(number, is_poll, limit, version)

    def _best_version(self, number: int, limit: float) -> Record | None:
        """Return the newest intact version. One from a later log is used only if there is no other."""
        fallback = None
        for record in self._intact_versions(number, limit):
            if not self._is_from_later_log(record):
                return record
            if fallback is None:
                fallback = record
        return fallback

    def _is_from_later_log(self, record: Record) -> bool:
        """Return whether the record was written after the end of the deleted log that is being restored."""
        return self._deleted_end is not None and is_archived_later(record.head, self._deleted_end)

    def _intact_versions(self, number: int, limit: float) -> Iterator[Record]:
        """Yield the versions of a record that can be read, newest first."""
        for version_id in self._version_ids(number):
            try:
                record = super()._get(number, limit=limit, version=version_id)
            except ArchiveDamaged, Archived:
                continue
            if record is not None:
                yield record

    def _version_ids(self, number: int) -> Iterator[str | None]:
        yield None  # The current version needs no listing.
        path = record_path(number)
        yield from (version.id for version in self.versions.starting_with(path) if version.path == path)
