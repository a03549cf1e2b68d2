"""Finds where the log of an archive ended before its newest records were deleted from a versioned bucket.

The highest deleted number is not always that end. If a location was emptied and filled again, the new log reused the
numbers of the old one from 1. If both logs are deleted, the newest versions of the records look like this:

    number       1      2      3      4      5
    log          new    new    new    old    old
    archived at  10:00  10:01  10:02  08:03  08:04

Records 3 and 5 each end a log. A restore needs the one whose ledger reaches further.
"""

from bisect import bisect_left
from collections.abc import Iterator, Sequence

from ccf_operator.backup.archive.log import LogReader
from ccf_operator.backup.archive.record_listing import RECORD_PATH, record_path
from ccf_operator.backup.archive.records import Head, Record
from ccf_operator.backup.earlier_versions import EarlierVersions


def deleted_numbers(versions: EarlierVersions, after: int) -> list[int]:
    """Return the numbers above `after` that have a hidden version, in ascending order."""
    numbers: set[int] = set()
    for prefix in _prefixes_above(after):
        if versions.is_denied:
            break
        for version in versions.starting_with(prefix):
            if match := RECORD_PATH.fullmatch(version.path):
                numbers.add(int(match[1]))
    return sorted(numbers)


def _prefixes_above(number: int) -> Iterator[str]:
    """Yield path prefixes that match exactly the higher numbers. With three digits, 787 gives 8, 9, 79, 788 and 789.

    A listing of the whole directory would also return every record that compaction has ever deleted.
    """
    directory, _, digits = record_path(number).rpartition("/")
    for position, digit in enumerate(digits):
        for higher_digit in range(int(digit) + 1, 10):
            yield f"{directory}/{digits[:position]}{higher_digit}"


def end_of_newest_log(log: LogReader, numbers: Sequence[int]) -> Record | None:
    """Return the last record of the log that wrote the lowest of `numbers`, or None if either record is unreadable."""
    first = log.get_if_intact(numbers[0])
    if first is None:
        return None

    def is_past_the_end(number: int) -> bool:
        record = log.get_if_intact(number)
        return record is None or is_archived_later(first.head, record.head)

    first_past_the_end = bisect_left(numbers, True, lo=1, key=is_past_the_end)
    return log.get_if_intact(numbers[first_past_the_end - 1])


def reaches_further(head: Head, other: Head) -> bool:
    """Return whether a restore should prefer the ledger of `head` to that of `other`."""
    if head.service == other.service:
        return head.seqno > other.seqno
    if _descends_from(head, other):
        return True
    if _descends_from(other, head):
        return False
    return is_archived_later(head, other)  # The seqnos of unrelated or forked services are not comparable.


def _descends_from(head: Head, ancestor: Head) -> bool:
    """Return whether `ancestor` has no ledger yet, or its service wrote a part of the ledger of `head`."""
    return ancestor.service is None or ancestor.service in head.services


def is_archived_later(head: Head, other: Head) -> bool:
    """Return whether `head` was archived after `other`. A state without a time counts as the oldest."""
    return _timestamp(head) > _timestamp(other)


def _timestamp(head: Head) -> float:
    return head.archived_at.timestamp() if head.archived_at is not None else 0.0
