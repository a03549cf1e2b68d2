"""Deletes the obsolete records of an archive's log. The module `log` explains why each deletion is delayed."""

from collections import deque
from collections.abc import Callable
from itertools import islice
from typing import NamedTuple

from ccf_operator.backup.archive import listing_hint, rules
from ccf_operator.backup.archive.log import DELETION_DELAY
from ccf_operator.backup.archive.record_listing import PAGE, list_numbers, record_path
from ccf_operator.backup.archive.records import Head
from ccf_operator.backup.store_client import StoreClient
from ccf_operator.backup.store_errors import StoreFailed

_DELETIONS = 8
"""The most deletions in one step. More would delay the next segment."""
_HINT_STEP = 100
"""The number of deleted records after which the hint for listings is written again."""


class _Pending(NamedTuple):
    """The records that are obsolete in `head` may be deleted from the time `due_at`."""

    due_at: float
    head: Head


class Compactor:
    """Deletes obsolete records in small steps. A step can raise StoreFailed, and the next one continues the work."""

    def __init__(self, client: StoreClient, clock: Callable[[], float]) -> None:
        self._client = client
        self._clock = clock
        self._pending: deque[_Pending] = deque()
        self._to_delete: list[int] = []
        self._compacted_to = 1
        self._hint: int | None = None

    def step(self, head: Head | None) -> None:
        """Delete a few records that have been obsolete for `DELETION_DELAY`. `head` is the current state of the log."""
        if head is not None:
            self._schedule(head)
        due = self._newest_due()
        if due is None:
            return
        if not self._to_delete:
            self._to_delete = self._list_obsolete(due)
        if not self._to_delete or not self._delete_some():
            # Nothing is left that the storage lets this writer delete.
            self._pending.popleft()
            self._compacted_to = due.start
            self._to_delete = []

    def _schedule(self, head: Head) -> None:
        """Start the delay if more records have become obsolete."""
        scheduled_to = self._pending[-1].head.start if self._pending else self._compacted_to
        if head.start > scheduled_to:
            self._pending.append(_Pending(self._clock() + DELETION_DELAY, head))

    def _newest_due(self) -> Head | None:
        """Return the newest state whose delay has passed. It replaces the earlier ones in the queue."""
        pending = self._pending
        while len(pending) > 1 and pending[1].due_at <= self._clock():
            pending.popleft()
        if not pending or pending[0].due_at > self._clock():
            return None
        return pending[0].head

    def _delete_some(self) -> bool:
        """Delete the next few listed records. Return whether the storage allowed that."""
        try:
            for number in self._to_delete[:_DELETIONS]:
                self._client.delete(record_path(number))
                self._to_delete.remove(number)
        except StoreFailed as error:
            if not error.is_refusal:
                raise
            return False  # A bucket may forbid deletion, or allow it only for older objects.
        return True

    def _list_obsolete(self, head: Head) -> list[int]:
        """Return some obsolete records, and move the hint to the first of them."""
        if not self._hint:
            self._hint = listing_hint.read(self._client)
        hint = self._hint
        # A correct hint has no obsolete record before it, so the listing starts one record early to check that.
        obsolete = self._obsolete_from(head, hint - 1)
        is_from_other_archive = hint > head.start or hint - 1 in obsolete
        if is_from_other_archive:
            obsolete = self._obsolete_from(head, 1)
        first = min(obsolete, default=head.start - 1)
        is_close_enough = hint <= first < hint + _HINT_STEP
        if not is_close_enough:
            listing_hint.write(self._client, first)
            self._hint = first
        return obsolete

    def _obsolete_from(self, head: Head, first: int) -> list[int]:
        obsolete = (number for number in list_numbers(self._client, first) if rules.is_obsolete(head, number))
        return list(islice(obsolete, PAGE))
