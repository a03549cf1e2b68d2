"""Maps the numbers of an archive's records to their paths, and finds out from listings which numbers are stored."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Iterator
from itertools import islice

from ccf_operator.backup.archive import listing_hint
from ccf_operator.backup.object_store import ARCHIVE
from ccf_operator.backup.store_client import StoreClient

RECORD_PATH = re.compile(rf"{ARCHIVE}/([0-9]{{12}})")
PAGE = 1000
"""The number of objects in one response to a listing."""
_MAX_PAGES = 10
"""The end of a longer log is found by bisection. A bucket that forbids deletion can hold millions of records."""
_NUMBER_LIMIT = 10**12
"""A path has twelve digits."""


def record_path(number: int) -> str:
    """Return the path of a record in its location."""
    return f"{ARCHIVE}/{number:012d}"


def list_numbers(client: StoreClient, first: int) -> Iterator[int]:
    """Yield the numbers of the stored records from `first`. Each page is requested only when it is needed."""
    for page in client.pages(ARCHIVE, after=record_path(max(first - 1, 0))):
        for listed in page:
            match = RECORD_PATH.fullmatch(listed["path"])
            if match and int(match[1]) >= first:
                yield int(match[1])


def highest_listed_number(client: StoreClient, known: int) -> int:
    """Return the highest number that listings show, or 0. The record `known` has existed, unless it is 0."""
    limit = _MAX_PAGES * PAGE
    start = known or listing_hint.read(client)
    numbers = list(islice(list_numbers(client, start), limit))
    # A listing that finds any record also finds the newest. One that finds none may have followed a wrong hint.
    if not numbers and not known and start > 1:
        numbers = list(islice(list_numbers(client, 1), limit))
    if len(numbers) == limit:
        numbers = _last_page(client, max(numbers))
    return max(numbers, default=0)


def _last_page(client: StoreClient, stored: int) -> list[int]:
    """Return the numbers at the end of a log that has the record `stored`."""

    def is_beyond_the_end(first: int) -> bool:
        return not any(list_numbers(client, first))

    starts = range(stored, _NUMBER_LIMIT, PAGE)
    beyond = bisect_left(starts, True, lo=1, key=is_beyond_the_end)
    return list(list_numbers(client, starts[beyond - 1]))
