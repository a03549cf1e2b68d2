"""Finds the records and files of an archive that readers need but cannot use."""

from __future__ import annotations

import random
from collections.abc import Iterable, Sequence
from math import ceil
from typing import TypeVar

from ccf_operator.backup.archive.log import ArchiveLog, record_path
from ccf_operator.backup.archive.records import ArchiveDamaged, Head
from ccf_operator.backup.manifest import StoredFile
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.parallel import map_in_parallel
from ccf_operator.backup.store_errors import Archived

TURNS = 24
"""The number of audits that together cover a large archive."""
MIN_SHARE = 100
DOWNLOAD_LIMIT = 32 << 20
"""The bytes of files that one audit compares with their digests. Providers charge for downloads."""

_Item = TypeVar("_Item")


def share(items: Sequence[_Item], turn: int) -> Sequence[_Item]:
    """Return the items that an audit checks. Consecutive shares overlap, so that every link is checked."""
    size = max(MIN_SHARE, ceil(len(items) / TURNS))
    first = turn % max(1, ceil(len(items) / size)) * size
    return items[first : first + size + 1]


def needed_records(head: Head) -> range:
    """Return the numbers of the records that a new reader of this state needs."""
    return range(max(1, head.start - 1), head.number + 1)


def damaged_records(log: ArchiveLog, head: Head, numbers: Iterable[int]) -> list[int]:
    """Return those of the records that are unreadable, or do not belong to the log that ends with `head`."""
    digests: dict[int, str] = {}

    def read_link(number: int) -> str | None:
        if (record := log.readable(number)) is None or _is_rival(record.head, head):
            return None
        digests[number] = record.head.digest
        return record.previous

    ordered = sorted(numbers)
    links = zip(ordered, map_in_parallel(read_link, ordered), strict=True)
    return [number for number, link in links if link is None or link != digests.get(number - 1, link)]


def require_no_rival(log: ArchiveLog, head: Head) -> None:
    """Raise ArchiveDamaged if a repair would hide another site's claim, which has the number of a lost record."""

    def check(number: int) -> None:
        if (record := log.readable(number)) is not None and _is_rival(record.head, head):
            raise ArchiveDamaged(
                f"Site {record.head.ownership.active_site} wrote record {record_path(number)}, so the archive is not "
                "repaired. Check whether that site has taken over the service."
            )

    map_in_parallel(check, needed_records(head))


def _is_rival(other: Head, own: Head) -> bool:
    return other.ownership.epoch >= own.ownership.epoch and other.ownership.owner.uid != own.ownership.owner.uid


def damaged_files(
    store: BackupStore, files: Sequence[StoredFile], allowance: float = DOWNLOAD_LIMIT
) -> list[StoredFile]:
    """Return the files that are missing or archived, and those corrupted in a random sample of `allowance` bytes."""
    damaged = []
    for file in random.sample(files, len(files)):
        try:
            if file.size > allowance:
                store.probe_file(file.digest)
                continue
            allowance -= file.size
            if not store.is_intact(file.digest):
                damaged.append(file)
        except (FileNotFoundError, Archived):
            damaged.append(file)
    return damaged
