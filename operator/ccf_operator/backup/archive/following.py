"""Follows an archive onto generation 0 of a volume, until the volume's network claims the archive for a recovery."""

from __future__ import annotations

import shutil
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from ccf_operator.backup.archive import rules
from ccf_operator.backup.archive.claiming import describe_error
from ccf_operator.backup.archive.log import ArchiveLog, Moved
from ccf_operator.backup.archive.records import ArchiveDamaged, Head
from ccf_operator.backup.archive.replica import Replica
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.restoring import UNFINISHED, NotRestored, annotate, publish_generation
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Result
from ccf_operator.contract.layout import generation
from ccf_operator.stage.durable_files import make_directory
from ccf_operator.stage.generations import FOLLOWS_ARCHIVE, generation_numbers, read_manifest
from ccf_operator.stage.room import has_free_inodes
from ccf_operator.stage.surveying import Say
from ccf_operator.stage.volume_check import check_layout

_POLL_SECONDS = 1.0
"""A promotion waits up to this long, so it does not depend on the archive's interval."""
_DAMAGE_RETRY_SECONDS = 15.0
RECHECK_SECONDS = 86400.0
"""How often all files are compared with the index. This repairs corruption, and keeps the checkpoint from expiring."""


class Follower:
    """Raises NotRestored if the volume has other data, NewerFormat or OSError. It never writes to the storage."""

    def __init__(
        self,
        volume: Path,
        order: ArchiveOrder,
        log: ArchiveLog,
        store: BackupStore,
        say: Say,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        _prepare(volume, order)
        self._volume = volume
        self._order, self._log, self._say, self._clock = order, log, say, clock
        self._open: Callable[[], Replica] = lambda: Replica(volume, volume / generation(0), log, store, say)
        self._replica = self._open()
        self._reached = self._replica.survey
        self._opened_at = self._current_at = clock()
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
        except (StoreFailed, OSError, ValueError) as error:
            if str(error) != str(self._error):
                self._say("cannot follow", error=str(error))
            self._error = error
            self._reached = max(self._reached, self._replica.survey, key=lambda it: it.last_signed or (0, 0))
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

    def _catch_up(self) -> Head | None:
        if self._clock() - self._opened_at >= RECHECK_SECONDS:
            self._replica, self._opened_at = self._open(), self._clock()
        while True:
            began, head = self._clock(), self._log.refresh()
            self._check_nothing_is_lost(head)
            try:
                if head is not None:
                    self._replica.catch_up(head)
            except Moved:
                continue
            self._reached, self._current_at = self._replica.survey, began
            if head == self._log.head:
                return head
            self._error = None

    def _check_nothing_is_lost(self, head: Head | None) -> None:
        """Raise ArchiveDamaged if the archive lacks transactions of the volume, and no recovery has abandoned them."""
        own = self._reached
        if own.last_signed is None:
            return
        if head is not None and own.service_key in head.services:
            is_continued = own.service_key != head.service or own.last_signed.seqno <= head.seqno
        else:
            is_continued = head is not None and bool(head.abandoned) and own.first_service_key in head.services
        if not is_continued:
            raise ArchiveDamaged(
                f"The archive does not contain TxID {own.last_signed} of this volume. Records were deleted, or the "
                f"location has another archive. Correct that, or delete PVC {self._order.volume} to discard its data."
            )


def _is_final(head: Head, order: ArchiveOrder) -> bool:
    """Return whether the archive has reached the ordered TxID, or ends with the claim that the follower waits for."""
    if order.tx_id is not None and head.service == order.service and head.seqno >= order.tx_id.seqno:
        return True
    return head.ownership.is_recovering and head.ownership.owner.uid == order.site.uid and head.attempt >= order.attempt


def _prepare(volume: Path, order: ArchiveOrder) -> None:
    check_layout(volume)
    if not (numbers := generation_numbers(volume)):
        shutil.rmtree(volume / UNFINISHED, ignore_errors=True)
        make_directory(volume / UNFINISHED)
        network = {"name": order.network, "namespace": order.namespace, "uid": order.site.uid}
        publish_generation(volume, {"network": network, "volume": order.volume, FOLLOWS_ARCHIVE: True})
    elif numbers != [0] or not read_manifest(volume, 0).get(FOLLOWS_ARCHIVE):
        raise NotRestored(f"Volume {order.volume} has a ledger that a node or a restore wrote. It is left unchanged.")
