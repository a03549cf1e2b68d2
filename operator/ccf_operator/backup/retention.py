"""Decides which backups of a schedule expire, and which stored files can then be deleted.

The position in the ledger decides which backups are the newest. Times only group backups into days and measure the
grace period, and each time is checked against a second source.
"""

from collections.abc import Collection, Iterable, Sequence
from datetime import UTC, datetime, timedelta
from itertools import groupby

from ccf_operator.backup.catalog import Position, furthest_first
from ccf_operator.backup.manifest import Manifest, files_of
from ccf_operator.backup.stored_files import FileListing
from ccf_operator.contract.backup_order import Retention
from ccf_operator.model.backup_names import scheduled_time

GRACE = timedelta(days=1)
"""How long an unreferenced file is kept, because a backup in progress may be about to reference it."""

RESERVATION_CHECK = timedelta(seconds=10)
"""How often a pod that deletes files looks for a new reservation. It stops if it finds one."""

RESERVATION_WAIT = timedelta(minutes=2)
"""How long a reservation takes to stop such a pod, including its last request."""


def expired(
    manifests: Iterable[Manifest],
    newest: Manifest,
    retention: Retention,
    stored_at: datetime | None = None,
    *,
    intact: Collection[str] = (),
    damaged: Collection[str] = (),
) -> list[Manifest]:
    """Return the backups that expire under `retention`, starting with the one that ends first.

    `newest` is the backup that was just made, and `stored_at` is the time that the storage recorded for it. `intact`
    and `damaged` name the backups that later verifications found to be so.

    A backup can expire only if `newest` contains all of its transactions, so the furthest backup of a branch never
    does. It must also come from the same schedule and the same network, so that a drill cannot expire the backups of
    production. Damaged backups do not take the place of others, and the furthest verified backup always stays.
    """
    position = Position.of(newest)
    siblings = (one for one in manifests if _is_sibling(one, newest))
    older = furthest_first(one for one in siblings if position.contains(Position.of(one)))
    undamaged = [newest, *(one for one in older if one.backup not in damaged)]
    verified = [one for one in undamaged if one.was_verified or one.backup in intact]
    kept = [
        *verified[:1],
        *_selected_by(retention, [newest, *older], stored_at),  # Damage does not make a backup expire earlier.
        *_selected_by(retention, undamaged, stored_at),
    ]
    kept_names = {one.backup for one in kept}
    return [one for one in reversed(older) if one.backup not in kept_names]


def _is_sibling(other: Manifest, newest: Manifest) -> bool:
    """Return whether `other` is another backup of the same schedule and the same network."""
    has_same_source = other.schedule == newest.schedule and other.network_uid == newest.network_uid
    return has_same_source and other.backup != newest.backup


def _selected_by(retention: Retention, backups: Sequence[Manifest], stored_at: datetime | None) -> list[Manifest]:
    """Return the backups that `keepLast` or `keepDaily` keeps. `backups` is sorted, furthest first."""
    return [*backups[: retention.keep_last], *_daily(backups, retention.keep_daily, stored_at)]


def _daily(backups: Sequence[Manifest], count: int, stored_at: datetime | None) -> list[Manifest]:
    """Return the furthest backup of each of the last `count` days (UTC). `backups` is sorted, furthest first.

    A day is doubtful if it lies in the future or contradicts the order of the ledger. Doubtful days are counted
    separately, so a wrong clock keeps more backups, up to twice as many, and never displaces a correct day.
    """
    runs = [(day, next(run)) for day, run in groupby(backups, lambda one: _time_of(one).astimezone(UTC).date())]
    trusted: list[Manifest] = []
    doubtful: list[Manifest] = []
    for index, (day, furthest) in enumerate(runs):
        if len(trusted) == count:
            break
        neighbours = [one for one, _ in runs[max(0, index - 1) : index + 2]]
        in_future = stored_at is not None and day > (stored_at + GRACE).astimezone(UTC).date()
        in_order = neighbours[0] >= day >= neighbours[-1]
        if in_order and not in_future:
            trusted.append(furthest)
        else:
            doubtful.append(furthest)
    return [*trusted, *doubtful[:count]]


def _time_of(backup: Manifest) -> datetime:
    return scheduled_time(backup.schedule or "", backup.backup) or backup.created_at


def grace_reference(newest: Manifest, stored_at: datetime) -> datetime:
    """Return the time against which the grace period is measured. It errs on the early side, which deletes less.

    The storage's own time for the new manifest is comparable with its times for other objects. On a volume, that time
    can come from the pod's clock, so the scheduled time limits it.
    """
    return min(stored_at, scheduled_time(newest.schedule or "", newest.backup) or stored_at)


def unreferenced(stored: FileListing, manifests: Iterable[Manifest], now: datetime) -> FileListing:
    """Return the stored files that none of the manifests references and that are older than the grace period."""
    unused = FileListing((digest, file) for digest, file in stored.items() if now - file.written_at > GRACE)
    if not unused:
        return unused  # This avoids reading the file lists, which can be long.
    for file in files_of(manifests):
        unused.pop(file.digest, None)
    return unused
