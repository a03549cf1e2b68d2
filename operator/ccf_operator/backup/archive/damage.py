"""Finds the records of an archive that readers need but cannot use, and checks that a repair is safe.

Each record names the digest of the record before it. A record is damaged if it is unreadable, if it breaks that chain,
or if a rival wrote it. A rival is another network that has claimed the archive under the number of a lost record.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import partial

from ccf_operator.backup.archive.log import LogReader
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.records import ArchiveDamaged, Head
from ccf_operator.backup.parallel import map_in_parallel


@dataclass(frozen=True)
class _Link:
    """A record's place in the chain. It omits the body, so that a check of many records needs little memory."""

    digest: str
    previous_digest: str


def needed_records(head: Head) -> range:
    """Return the numbers of the records that a new reader of this state needs.

    They include the record before `head.start`, because the reader checks its first record against that one.
    """
    return range(max(1, head.start - 1), head.number + 1)


def damaged_records(log: LogReader, head: Head, numbers: Iterable[int]) -> list[int]:
    """Return those of the records that are unreadable, or do not belong to the log that ends with `head`."""
    ordered = sorted(numbers)
    links = map_in_parallel(partial(_read_link, log, head), ordered)
    by_number = dict(zip(ordered, links, strict=True))
    return [number for number in ordered if _is_damaged(by_number[number], previous=by_number.get(number - 1))]


def _read_link(log: LogReader, head: Head, number: int) -> _Link | None:
    """Return None if the record is unreadable or a rival wrote it."""
    record = log.get_if_intact(number)
    if record is None or _is_rival(record.head, head):
        return None
    return _Link(digest=record.head.digest, previous_digest=record.previous)


def _is_damaged(link: _Link | None, previous: _Link | None) -> bool:
    if link is None:
        return True
    if previous is None:  # That record is unusable or outside this check, so there is no digest to compare.
        return False
    return link.previous_digest != previous.digest


def require_no_rival(log: LogReader, head: Head) -> None:
    """Raise ArchiveDamaged if a rival wrote one of the needed records. A repair would hide the rival's claim."""

    def check(number: int) -> None:
        record = log.get_if_intact(number)
        if record is not None and _is_rival(record.head, head):
            raise ArchiveDamaged(
                f"Site {record.head.ownership.active_site} wrote record {record_path(number)}, so the archive is not "
                "repaired. Check whether that site has taken over the service."
            )

    map_in_parallel(check, needed_records(head))


def _is_rival(other: Head, own: Head) -> bool:
    if other.ownership.epoch < own.ownership.epoch:  # The records of a former owner are part of the log.
        return False
    return other.ownership.owner.uid != own.ownership.owner.uid
