"""Follows an archive onto generation 0 of a volume, until the volume's network claims the archive for a recovery."""

import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from math import inf
from pathlib import Path

from ccf_operator.backup.archive import rules
from ccf_operator.backup.archive.claiming import describe_error
from ccf_operator.backup.archive.log import LogReader, Moved
from ccf_operator.backup.archive.records import ArchiveDamaged, Head
from ccf_operator.backup.archive.replica import Replica, end_of_service
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.restoring import UNFINISHED, NotRestored, annotate, publish_generation
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Result
from ccf_operator.contract.layout import generation
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.durable_files import make_directory
from ccf_operator.stage.generations import FOLLOWS_ARCHIVE, generation_numbers, read_manifest
from ccf_operator.stage.room import has_free_inodes
from ccf_operator.stage.volume_check import check_layout

_POLL_SECONDS = 1.0
"""A promotion waits up to this long, so it does not depend on the archive's interval."""
_DAMAGE_RETRY_SECONDS = 15.0
_HEAD_CHECK_SECONDS = 60.0
"""How often the newest record is read again, because a new log can end with the same number."""
RECHECK_SECONDS = 86400.0
"""How often all files are read again. This repairs corruption, and keeps the checkpoint from expiring."""


class Follower:
    """Raises NotRestored if the volume has other data, NewerFormat or OSError. It never writes to the storage."""

    def __init__(
        self,
        volume: Path,
        order: ArchiveOrder,
        log: LogReader,
        store: BackupStore,
        say: Say,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._compared_at = -inf if (volume / generation(0)).exists() else clock()
        self._comparison: Iterator[str] | None = None
        _prepare(volume, order)
        self._volume = volume
        self._order, self._log, self._say, self._clock = order, log, say, clock
        log.allows_gap = True
        self._replica = Replica(volume, volume / generation(0), log, store, say)
        self._reached = self._replica.survey
        self._head_checked_at = self._current_at = clock()
        self._error: Exception | None = None

    def run(self) -> ArchiveReport:
        """Follow the archive, and return the final report. Errors are served in the report, and retried."""
        while (report := self.step()).result is not Result.DONE:
            time.sleep(_DAMAGE_RETRY_SECONDS if report.result is Result.DAMAGED else _POLL_SECONDS)
        return report

    def step(self) -> ArchiveReport:
        """Copy what is new, and report the result. Raises OSError if the finished volume cannot be flushed."""
        try:
            head = self._catch_up()
            if not (head is not None and _is_final(head, self._order)) and self._compare():
                head = self._catch_up()
        except (StoreFailed, OSError, ValueError) as error:
            if str(error) != str(self._error):
                self._say("cannot follow", error=str(error))
            self._error = error
            self._note_progress()
            return self.report()
        self._error = None
        report, manifest = self.report(), self._replica.manifest
        if head is not None and head.tx_id is not None and _is_final(head, self._order):
            self._replica.finish()
            report.result = Result.DONE
            report.annotation = annotate(self._reached, self._order.site.uid, manifest.versions if manifest else None)
        return report

    def report(self) -> ArchiveReport:
        """Return the current state. Any thread can call this."""
        head, error, reached = self._log.head, self._error, self._reached
        report = describe_error(error, head) if error else rules.describe(head, problem=self._replica.warning)
        report.service, report.tx_id = reached.service_key, reached.last_signed
        report.recovery_count = reached.recovery_count
        report.versions = manifest.versions if (manifest := self._replica.manifest) is not None else None
        with suppress(OSError):
            usage = shutil.disk_usage(self._volume)
            report.free_bytes = usage.free if has_free_inodes(self._volume) else 0
            report.size_bytes = usage.total
        report.lag_seconds = round(max(0.0, self._clock() - self._current_at - _POLL_SECONDS), 1)
        return report

    def _note_progress(self) -> None:
        self._reached = max(self._reached, self._replica.survey, key=lambda it: it.last_signed or (0, 0))

    def _compare(self) -> bool:
        """Continue the daily comparison until the next poll is due. Return whether that completed it."""
        began = self._clock()
        if self._comparison is None:
            if began - self._compared_at < RECHECK_SECONDS:
                return False
            self._comparison = self._replica.compare()
            self._compared_at = began
        for name in self._comparison:
            self._say("compared", file=name)
            if self._clock() - began >= _POLL_SECONDS:
                return False
        self._comparison = None
        return True

    def _refresh(self) -> Head | None:
        """Read the archive's state, even if its log has started again."""
        if self._clock() - self._head_checked_at < _HEAD_CHECK_SECONDS:
            with suppress(ArchiveDamaged):
                return self._log.refresh_head()
        self._log.forget_lost_head()
        self._head_checked_at = self._clock()
        return self._log.refresh_head()

    def _catch_up(self) -> Head | None:
        self._replica.resume()
        self._note_progress()
        while True:
            began = self._clock()
            head = self._refresh()
            try:
                self._check_nothing_is_lost(head)
                rules.check_known(head, self._order)
                if head is not None:
                    self._replica.catch_up(head)
            except Moved:
                continue
            self._reached, self._current_at = self._replica.survey, began
            if head == self._log.head:
                return head
            self._error = None

    def _check_nothing_is_lost(self, head: Head | None) -> None:
        """Raise ArchiveDamaged if the archive lacks transactions of the volume, even in its abandoned branches."""
        own = self._reached
        if own.last_signed is None:
            return  # The volume has nothing to lose.
        if not any(end_of_service(self._log, end, own.service_key) >= own.signed_seqno for end in self._branches(head)):
            raise ArchiveDamaged(
                f"The archive does not contain TxID {own.last_signed} of this volume. The location is still being "
                "filled, has lost records, or has another archive. Wait for the active site, or correct the location. "
                f"PVC {self._order.volume} may have the only copy. Delete it only to discard its data."
            )

    def _branches(self, head: Head | None) -> Iterator[Head]:
        if head is not None:
            yield head
            yield from (self._log.read_linked(last).head for _, last in reversed(head.abandoned))


def _is_final(head: Head, order: ArchiveOrder) -> bool:
    """Return whether the archive has reached the ordered TxID, or ends with the claim that the follower waits for."""
    if order.tx_id is not None and head.service == order.service and head.seqno >= order.tx_id.seqno:
        return True  # The service must match, because another branch can have the same seqno.
    ends_with_claim = head.ownership.is_recovering
    is_own_claim = head.ownership.owner.uid == order.site.uid
    is_current_attempt = head.attempt >= order.attempt
    return ends_with_claim and is_own_claim and is_current_attempt


def _prepare(volume: Path, order: ArchiveOrder) -> None:
    """Create generation 0 on an empty volume. Raises NotRestored if the volume has anything but a follower's copy."""
    check_layout(volume)
    numbers = generation_numbers(volume)
    if not numbers:
        shutil.rmtree(volume / UNFINISHED, ignore_errors=True)  # An interrupted pod may have left this directory.
        make_directory(volume / UNFINISHED)
        network = {"name": order.network, "namespace": order.namespace, "uid": order.site.uid}
        publish_generation(volume, {"network": network, "volume": order.volume, FOLLOWS_ARCHIVE: True})
        return
    # A follower replaces and deletes files in generation 0. A node's later generation depends on those files.
    is_followers_copy = numbers == [0] and read_manifest(volume, 0).get(FOLLOWS_ARCHIVE)
    if not is_followers_copy:
        raise NotRestored(f"Volume {order.volume} has a ledger that a node or a restore wrote. It is left unchanged.")
