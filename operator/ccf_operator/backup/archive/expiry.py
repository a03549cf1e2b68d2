"""Checks whether a Failover decision still holds when its claim is about to be written."""

from __future__ import annotations

from contextlib import nullcontext, suppress
from datetime import datetime, timedelta

from ccf_operator.backup.archive import rules
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.records import Head
from ccf_operator.backup.archive.signalling import PERIOD_WITHOUT_SITE
from ccf_operator.backup.archive.signals import PERIOD
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Result
from ccf_operator.contract.site_signals import CLOCK_SKEW, Challenge, Heartbeat

LIFETIME = timedelta(hours=1)
WATCH = 2 * PERIOD


def hold_claim(order: ArchiveOrder, log: LogWriter) -> ArchiveReport | None:
    """Return an Expired report, a Working one while the fenced site is watched, or None if the claim can proceed."""
    if order.fenced_at is None or (head := log.refresh_head()) is None or rules.is_owner(head, order):
        return None
    now = log.signals.now()
    if now - order.fenced_at > LIFETIME:
        return rules.describe(head, Result.EXPIRED, "The Failover decision is more than an hour old.")
    if order.fenced_at - now > CLOCK_SKEW:
        problem = "The Failover decision has a creation time in the future. Check the clocks of this cluster."
        return rules.describe(head, Result.EXPIRED, problem)
    if head.ownership.epoch != order.fenced_epoch or (served_at := _served_at(log)) is None:
        return None
    return _watch_owner(log, head, order.fenced_at, served_at)


def _watch_owner(log: LogWriter, head: Head, fenced_at: datetime, served_at: datetime) -> ArchiveReport | None:
    """Wait for another confirmation while the last one is recent. An owner without a site must be asked for it."""
    now = log.signals.now()
    is_challenged = head.ownership.owner.name is None and now - served_at < 2 * PERIOD_WITHOUT_SITE
    if log.watched is None or log.watched[0] > now:
        log.watched = now, served_at
        if is_challenged:
            with suppress(StoreFailed):
                log.signals.write(Challenge(written_at=now))
    began_at, first_seen = log.watched
    # A time in the future shows only a wrong clock. A late upload is new here, but has a time from before the watch.
    if fenced_at + CLOCK_SKEW < served_at <= now or served_at > max(began_at, first_seen):
        problem = (
            f"Site {head.ownership.active_site} is not fenced. Its service had a quorum at "
            f"{served_at:%Y-%m-%dT%H:%M:%SZ}, after the Failover decision."
        )
        return rules.describe(head, Result.EXPIRED, problem)
    quiet_since = began_at if is_challenged else min(served_at, began_at)
    return rules.describe(head) if now - quiet_since < WATCH else None


def _served_at(log: LogWriter) -> datetime | None:
    """Return the owner's last confirmation. One failed read does not end a watch."""
    with suppress(StoreFailed) if log.watched else nullcontext():
        heartbeat = log.signals.read(Heartbeat)
        if heartbeat and log.head and heartbeat.owner == log.head.ownership.owner.uid:
            return heartbeat.served_at
    return log.watched[1] if log.watched else None
