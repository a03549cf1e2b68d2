"""Lets a restore read the records that a deletion or a later upload hides in a versioned bucket."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator
from contextlib import suppress
from math import inf

from ccf_operator.backup.archive.log import RECORD_PATH, ArchiveLog, record_path
from ccf_operator.backup.archive.records import ArchiveDamaged, Head, Record
from ccf_operator.backup.earlier_versions import EarlierVersions
from ccf_operator.backup.object_store import ARCHIVE, BackupStore
from ccf_operator.backup.store_errors import Archived


class PreservedLog(ArchiveLog):
    """A log that includes earlier versions of its records. Never use it to write, or to decide who owns the archive."""

    def __init__(self, store: BackupStore, versions: EarlierVersions) -> None:
        super().__init__(store)
        self.versions = versions
        self.allows_gap = True
        self._deleted_end: Head | None = None

    def include_deleted_end(self) -> str | None:
        """Move `head` to the deleted record that reaches furthest, if any does. Return a warning."""
        if not (numbers := self._deleted_numbers()):
            return None
        # A location that was emptied and filled again has the end of the new log before the rest of the old one.
        ends = [last := self.readable(numbers[-1])]
        if (first := self.readable(numbers[0])) is not None:
            count = bisect_left(
                numbers, True, 1, key=lambda n: not (it := self.readable(n)) or _time(it.head) < _time(first.head)
            )
            ends.insert(0, self.readable(numbers[count - 1]))
        for record in filter(None, ends):
            if self.head is None or _reaches_further(record.head, self.head):
                self.newest = record
                self._deleted_end = record.head
        if last is None:
            return f"The deleted record {record_path(numbers[-1])} is unreadable, and may have later transactions."
        return (
            "The newest records were deleted. The restore uses their earlier versions." if self._deleted_end else None
        )

    def _deleted_numbers(self) -> list[int]:
        """List only the prefixes of numbers after `head`. Compaction has deleted very many lower ones."""
        path = record_path(self._number)
        numbers: set[int] = set()
        for at in range(len(ARCHIVE) + 1, len(path)):
            for digit in range(int(path[at]) + 1, 10):
                listed = () if self.versions.is_denied else self.versions.starting_with(f"{path[:at]}{digit}")
                numbers.update(int(found[1]) for version in listed if (found := RECORD_PATH.fullmatch(version.path)))
        return sorted(numbers)

    def _version_ids(self, number: int) -> Iterator[str | None]:
        yield None  # The current version needs no listing.
        path = record_path(number)
        yield from (version.id for version in self.versions.starting_with(path) if version.path == path)

    def _get(self, number: int, is_poll: bool = False, limit: float = inf, version: str | None = None) -> Record | None:
        """Return the newest intact version. Prefer one that is not from a later log than the deleted end."""
        newest = None
        for version_id in () if is_poll else self._version_ids(number):
            with suppress(ArchiveDamaged, Archived):
                record = super()._get(number, limit=limit, version=version_id)
                if record and (self._deleted_end is None or _time(record.head) <= _time(self._deleted_end)):
                    return record
                newest = newest or record
        return newest or super()._get(number, is_poll, limit, version)


def _time(head: Head) -> float:
    return head.archived_at.timestamp() if head.archived_at is not None else 0.0


def _reaches_further(head: Head, other: Head) -> bool:
    if head.service == other.service:
        return head.seqno > other.seqno
    if other.service in (None, *head.services):
        return True
    return head.service not in (None, *other.services) and _time(head) > _time(other)
