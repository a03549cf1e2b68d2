"""Which backups of a schedule stay, and which files then serve nobody."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from datetime import datetime, timedelta

from ccf_operator.backup.manifest import Manifest
from ccf_operator.contract.backup_order import Retention

GRACE = timedelta(days=1)
"""For how long a file stays that no backup needs, or needed until lately: one that is being made may be about to."""


def expired(manifests: Iterable[Manifest], newest: Manifest, retention: Retention) -> list[Manifest]:
    """The backups that the retention ends of the schedule of the newest one, the oldest first.

    Those of other schedules are never among them, nor those that hold anything that the newest does not go on from:
    of a service before one that was started anew, with what was lost in a restore, or with more than a node had that
    lags.
    """
    of_ledger = [one for one in manifests if one.schedule == newest.schedule and _goes_on_from(newest, one)]
    kept = retention.kept({one.backup: one.created_at for one in of_ledger})
    return sorted((one for one in of_ledger if one.backup not in kept), key=lambda one: one.created_at)


def _goes_on_from(newer: Manifest, older: Manifest) -> bool:
    shared, later = newer.services[: len(older.services)], newer.services[len(older.services) :]
    in_common = later[0].since - 1 if later else newer.tx_id.seqno
    return shared == older.services and older.tx_id.seqno <= in_common


def unreferenced(written: Mapping[str, datetime], manifests: Collection[Manifest], now: datetime) -> list[str]:
    """Digests of stored files that none of the manifests needs, and that nobody is about to.

    `written` says when each file was; `manifests` must be all that there are.
    """
    needed = {file.digest for manifest in manifests for file in manifest.files}
    return sorted(digest for digest, at in written.items() if digest not in needed and now - at > GRACE)
