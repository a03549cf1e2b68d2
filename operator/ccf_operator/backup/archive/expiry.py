"""Checks whether a Failover decision still holds when its claim is about to be written.

The decision states that the archive's owner is fenced. The owner's heartbeat shows when its service last had a quorum,
which this module calls a confirmation. A confirmation after the decision proves that the owner is not fenced.

The owner's clock can differ by `CLOCK_SKEW`, so the time in a confirmation often cannot show whether it came after the
decision. One that appears during the watch may be a late upload. A second one needs no clock to prove that the owner
still serves.
"""

from contextlib import suppress
from datetime import datetime, timedelta

from ccf_operator.backup.archive import rules
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.records import Head
from ccf_operator.backup.archive.signalling import PERIOD_WITHOUT_SITE
from ccf_operator.backup.archive.signals import PERIOD, Watch
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Result
from ccf_operator.contract.site_signals import CLOCK_SKEW, Challenge, Heartbeat

LIFETIME = timedelta(hours=1)
"""How long a decision holds. The fenced site may have been started again since an older one."""
WATCH = 2 * PERIOD
"""How long the owner must go without a confirmation. A site that still serves writes one in every period."""


def hold_claim(order: ArchiveOrder, log: LogWriter) -> ArchiveReport | None:
    """Return an Expired report, a Working one while the fenced site is watched, or None if the claim can proceed."""
    if order.fenced_at is None:
        return None  # There is no decision that could expire.
    head = log.refresh_head()
    if head is None:
        return None  # An empty archive has no owner to watch.
    if rules.is_owner(head, order):
        return None  # The claim may already be written, and a written claim does not expire.
    if problem := _age_problem(order.fenced_at, log.signals.now()):
        return rules.describe(head, Result.EXPIRED, problem)
    if head.ownership.epoch != order.fenced_epoch:
        return None  # The decision is about another epoch. The rules of the log decide whether the claim is valid.
    served_at = _last_confirmation(log)
    if served_at is None:
        return None  # A heartbeat can only stop a takeover, and some archivers write none.
    return _watch_owner(log, head, order.fenced_at, served_at)


def _age_problem(fenced_at: datetime, now: datetime) -> str | None:
    """Return why the time of the decision makes it unusable, or None if it is recent."""
    if now - fenced_at > LIFETIME:
        return "The Failover decision is more than an hour old."
    if fenced_at - now > CLOCK_SKEW:  # The real age of this decision is unknown.
        return "The Failover decision has a creation time in the future. Check the clocks of this cluster."
    return None


def _watch_owner(log: LogWriter, head: Head, fenced_at: datetime, served_at: datetime) -> ArchiveReport | None:
    """Wait for another confirmation while the last one, at `served_at`, is recent."""
    now = log.signals.now()
    needs_challenge = _needs_challenge(head, served_at, now)
    watch = log.watch
    if watch is None or watch.began_at > now:  # A clock that moved back would otherwise prolong the watch.
        watch = Watch(began_at=now, first_seen=served_at)
        log.watch = watch
        if needs_challenge:
            with suppress(StoreFailed):  # Storage that rejects the challenge must not prevent the failover.
                log.signals.write(Challenge(written_at=now))

    is_new = served_at > watch.first_seen
    if _served_after_decision(served_at, fenced_at, now) or (is_new and watch.is_second):
        problem = (
            f"Site {head.ownership.active_site} is not fenced. Its service had a quorum at "
            f"{served_at:%Y-%m-%dT%H:%M:%SZ}, after the Failover decision."
        )
        return rules.describe(head, Result.EXPIRED, problem)

    if is_new:
        watch = Watch(began_at=now, first_seen=served_at, is_second=True)
        log.watch = watch

    # An owner that was challenged, or has just shown a sign of life, gets a whole watch. For any other, the silence
    # before the watch also counts, as far as a slow clock cannot explain it.
    needs_whole_watch = needs_challenge or watch.is_second
    quiet_since = watch.began_at if needs_whole_watch else min(served_at + CLOCK_SKEW, watch.began_at)
    if now - quiet_since < WATCH:
        return rules.describe(head, Result.WORKING)
    return None


def _needs_challenge(head: Head, served_at: datetime, now: datetime) -> bool:
    """Return whether the owner may still serve, but writes heartbeats too rarely to show that unless it is asked."""
    has_site = head.ownership.owner.name is not None
    has_missed_heartbeats = now - served_at >= 2 * PERIOD_WITHOUT_SITE
    return not has_site and not has_missed_heartbeats


def _served_after_decision(served_at: datetime, fenced_at: datetime, now: datetime) -> bool:
    """Return whether the confirmation is later than the decision, by more than the clocks of two sites may differ."""
    if served_at > now:
        return False  # A time in the future shows only a wrong clock.
    return served_at > fenced_at + CLOCK_SKEW


def _last_confirmation(log: LogWriter) -> datetime | None:
    """Return the time of the owner's last confirmation, if any. Raises StoreFailed only before a watch has begun."""
    try:
        heartbeat = log.signals.read(Heartbeat)
    except StoreFailed:
        if log.watch is None:
            raise  # It is unknown whether the owner serves.
        heartbeat = None
    # The heartbeat of an earlier owner shows nothing about this one.
    if heartbeat is not None and log.head is not None and heartbeat.owner == log.head.ownership.owner.uid:
        return heartbeat.served_at
    if log.watch is not None:
        return log.watch.first_seen  # One failed read does not end a watch.
    return None
