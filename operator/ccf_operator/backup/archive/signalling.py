"""Exchanges signals: the archiver writes heartbeats, and followers read them and write acknowledgements.

This runs in its own thread, so that neither a long transfer nor a failing signal delays the other.
"""

import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timedelta

from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.records import Head
from ccf_operator.backup.archive.signals import PERIOD, SignalStore
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport
from ccf_operator.contract.site_signals import SILENCE, Acknowledgement, Challenge, Heartbeat, Standbys, StandbyState
from ccf_operator.model.digests import digest
from ccf_operator.runtime.json_log import Say

PERIOD_WITHOUT_SITE = timedelta(minutes=10)
"""The time between the heartbeats of an archiver without a site, unless a failover challenges it."""
_MAX_LAG_SECONDS = 30
"""A follower that lags by more reports that it is behind."""
_RENEW_AFTER = 2 * PERIOD
"""The age at which an unchanged acknowledgement is written again. Until then, the site's followers save the write."""
_REPORT_BEHIND_AFTER = 4 * PERIOD
"""The age at which a lagging follower may replace its site's entry. One that has caught up renews the entry sooner."""
_MAX_HEARTBEAT_DELAY = 3 * PERIOD
"""A heartbeat that is this much older than the last archived transaction is no longer being renewed."""
_RETRY = timedelta(minutes=1)
"""The pause after a refused write, which is normal for a standby with read-only access."""


@dataclass
class ArchiverSignals:
    """The signals of an archiver. `read_quorum_age` returns how long ago the primary heard from a quorum."""

    order: ArchiveOrder
    read_quorum_age: Callable[[], timedelta | None]
    stepped_at: datetime | None = None
    _heartbeat: Heartbeat | None = None
    _standbys: Standbys | None = None

    def step(self, store: SignalStore, log: LogWriter, report: ArchiveReport) -> None:
        """Read the acknowledgements and write a heartbeat, if that is due. Raises StoreFailed."""
        now = store.now()
        head = log.head
        if head is None or head.ownership.owner != self.order.site:
            return
        if _is_within(PERIOD, self.stepped_at, now):
            return
        self.stepped_at = now
        if self._is_heartbeat_due(store, now):
            self._read_standbys(store, log, now)
            self._write_heartbeat(store, head, report, now)

    def _is_heartbeat_due(self, store: SignalStore, now: datetime) -> bool:
        if self.order.site.name is not None:
            return True
        last = self._heartbeat.written_at if self._heartbeat is not None else None
        if not _is_within(PERIOD_WITHOUT_SITE, last, now):
            return True
        # A failover watches for new heartbeats after its challenge, to find out whether this service still runs.
        challenge = store.read(Challenge)
        return challenge is not None and _is_within(SILENCE, challenge.written_at, now)

    def _read_standbys(self, store: SignalStore, log: LogWriter, now: datetime) -> None:
        stored = store.read(Standbys)
        is_new = self._is_archive_new(store, log, stored)
        self._standbys = stored or Standbys(written_at=now)
        if is_new:
            # A new archive is not expected to have a standby from a release that writes no acknowledgements.
            self._standbys.are_required = True
            store.write(self._standbys)

    def _is_archive_new(self, store: SignalStore, log: LogWriter, stored: Standbys | None) -> bool:
        """Return whether this archiver has just created the archive, or refills one that required acknowledgements."""
        previous = self._standbys
        if previous is None:  # This is the first read.
            return log.has_created_archive
        if stored is not None or not previous.are_required:
            return False
        # An administrator may delete only the acknowledgements, to lift the requirement. An emptied bucket also has
        # no heartbeat.
        return store.read(Heartbeat) is None

    def _write_heartbeat(self, store: SignalStore, head: Head, report: ArchiveReport, now: datetime) -> None:
        heartbeat = Heartbeat(
            written_at=now,
            owner=self.order.site.uid,
            epoch=head.ownership.epoch,
            tx_id=head.tx_id,
            location=_location_digest(self.order),
            endpoint=digest(self.order.location.endpoint),
            current_at=now,
        )
        previous = self._heartbeat or store.read(Heartbeat)
        if previous is not None and previous.owner == heartbeat.owner:
            _carry_over(previous, heartbeat, is_lagging=bool(report.lag_seconds))
        if (age := self.read_quorum_age()) is not None:
            heartbeat.served_at = now - age  # `now` is from before the query, so no delay makes the proof look newer.
        self._heartbeat = heartbeat
        store.write(heartbeat)

    def complete(self, report: ArchiveReport) -> ArchiveReport:
        """Add the acknowledgements to a report."""
        report.standbys = self._standbys
        return report


@dataclass
class FollowerSignals:
    """The signals of a follower. `test_claim` raises an error unless the pod may write as a claim does."""

    order: ArchiveOrder
    test_claim: Callable[[], None]
    stepped_at: datetime | None = None
    _heartbeat: Heartbeat | None = None
    _read_at: datetime | None = None
    _refused_at: datetime | None = None
    _state: StandbyState | None = None
    _is_tested: bool = False

    def step(self, store: SignalStore, report: ArchiveReport) -> None:
        """Read the heartbeat and acknowledge, if that is due. Raises StoreFailed or NoConditionalWrites."""
        now = store.now()
        state = self._state_of(report)
        if state is self._state and _is_within(PERIOD, self.stepped_at, now):
            return
        self.stepped_at = now
        self._state = state
        self._heartbeat = store.read(Heartbeat)
        self._read_at = now
        if state is None or is_copy(self._heartbeat, self.order):
            return
        if _is_within(_RETRY, self._refused_at, now):
            return
        try:
            self._acknowledge(store, Acknowledgement(at=now, state=state))
        except StoreFailed as error:
            self._refused_at = now if error.is_refusal else None
            raise

    def _state_of(self, report: ArchiveReport) -> StandbyState | None:
        """Return the state to acknowledge, or None if the pod does not follow another site."""
        if report.ownership is None or self.order.site.name in (None, report.ownership.active_site):
            return None
        if report.error or report.tx_id is None or (report.lag_seconds or 0) > _MAX_LAG_SECONDS:
            return StandbyState.BEHIND
        return StandbyState.UNUSABLE_IMAGE if self.order.has_unusable_image else StandbyState.READY

    def _acknowledge(self, store: SignalStore, own: Acknowledgement) -> None:
        """Update this site's entry. If a concurrent write loses it, the next step writes it again."""
        site = self.order.site.name or ""
        standbys = store.read(Standbys) or Standbys(written_at=own.at)
        stored = standbys.sites.get(site)
        if stored is not None and not _should_replace(stored, own):
            return
        # An acknowledgement shows that this site can claim the archive, so the first one waits for that test.
        if not self._is_tested:
            self.test_claim()
            self._is_tested = True
        standbys.sites[site] = own
        standbys.written_at = own.at
        store.write(standbys)

    def complete(self, report: ArchiveReport) -> ArchiveReport:
        """Add to a report what the heartbeat shows about the current owner."""
        read_at = self._read_at
        heartbeat = self._heartbeat
        if not (read_at and heartbeat and report.ownership):
            return report
        is_current = heartbeat.owner == report.ownership.owner.uid
        if not (is_current or report.ownership.is_recovering):
            return report
        archived_at = report.archived_at or heartbeat.current_at
        if archived_at - heartbeat.written_at > _MAX_HEARTBEAT_DELAY:
            return report  # The owner archives without heartbeats, as it does after a rollback to release 0.3.0.
        report.is_copy = is_copy(heartbeat, self.order)
        report.served_at = heartbeat.served_at
        heard_at = max(archived_at, heartbeat.current_at)
        if report.ownership.owner.name is not None and read_at - heard_at > SILENCE:
            report.silent_since = heard_at
        return report


def _carry_over(previous: Heartbeat, heartbeat: Heartbeat, is_lagging: bool) -> None:
    """Copy into a new heartbeat what still holds from the same owner's previous one."""
    heartbeat.served_at = previous.served_at
    if previous.epoch == heartbeat.epoch:  # A restore detects lost records by this TxID, so it must not decrease.
        heartbeat.tx_id = max(filter(None, (heartbeat.tx_id, previous.tx_id)), default=None)
    if is_lagging:
        heartbeat.current_at = previous.current_at


def _should_replace(stored: Acknowledgement, own: Acknowledgement) -> bool:
    """Return whether a follower replaces its site's entry, which the followers of all the site's volumes share."""
    if own.state is StandbyState.BEHIND and _is_within(_REPORT_BEHIND_AFTER, stored.at, own.at):
        return False  # One volume that has caught up is enough.
    return stored.state is not own.state or not _is_within(_RENEW_AFTER, stored.at, own.at)


def _is_within(period: timedelta, earlier: datetime | None, now: datetime) -> bool:
    return earlier is not None and abs(now - earlier) < period  # A clock can be set back.


def _location_digest(order: ArchiveOrder) -> str:
    """Identify a location without its endpoint, because two sites can reach one bucket at different addresses."""
    return digest([order.location.bucket, order.location.prefix.strip("/")])


def is_copy(heartbeat: Heartbeat | None, order: ArchiveOrder) -> bool:
    """Return whether the objects at the order's location were copied from another."""
    return heartbeat is not None and heartbeat.location != _location_digest(order)


def is_written_by_alias(store: SignalStore, order: ArchiveOrder) -> bool:
    """Return whether the site's archiver writes to this same location through another endpoint."""
    heartbeat = store.read(Heartbeat)
    if heartbeat is None or (heartbeat.owner, heartbeat.location) != (order.site.uid, _location_digest(order)):
        return False
    return heartbeat.endpoint not in (None, digest(order.location.endpoint))


def start_signalling(step: Callable[[SignalStore], None], open_store: Callable[[], SignalStore], say: Say) -> None:
    """Call `step` every second until the process exits. After an error, the storage gets its current settings."""

    def run() -> None:
        last_error = None
        while True:
            try:
                store = open_store()
                while True:
                    step(store)
                    time.sleep(1)
            except (StoreFailed, OSError, ValueError) as error:
                if str(error) != last_error:
                    say("cannot signal to other sites", why=str(error))
                last_error = str(error)
                time.sleep(1)

    threading.Thread(target=run, name="signals", daemon=True).start()
