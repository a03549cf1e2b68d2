"""Decides which backups of a schedule expire, and which stored files can then be deleted."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from datetime import datetime, timedelta

from ccf_operator.backup.manifest import Manifest
from ccf_operator.contract.backup_order import Retention

GRACE = timedelta(days=1)
"""How long an unreferenced file is kept, because a backup in progress may be about to reference it."""


def expired(manifests: Iterable[Manifest], newest: Manifest, retention: Retention) -> list[Manifest]:
    """Return the backups that expire under `retention`, oldest first.

    Only backups from the same schedule as `newest` can expire, and only if `newest` contains all of their transactions.
    An older backup can have transactions that `newest` lacks: if the network was recreated with a new ledger, if a
    restore lost transactions, or if `newest` was copied from a node that lags behind.
    """
    of_ledger = [one for one in manifests if one.schedule == newest.schedule and _continues(newest, one)]
    kept = retention.kept({one.backup: one.created_at for one in of_ledger})
    return sorted((one for one in of_ledger if one.backup not in kept), key=lambda one: one.created_at)


def _continues(newer: Manifest, older: Manifest) -> bool:
    shared, later = newer.services[: len(older.services)], newer.services[len(older.services) :]
    in_common = later[0].since - 1 if later else newer.tx_id.seqno
    return shared == older.services and older.tx_id.seqno <= in_common


def unreferenced(written: Mapping[str, datetime], manifests: Collection[Manifest], now: datetime) -> list[str]:
    """Return the digests of the stored files that no manifest references and that are older than the grace period.

    `written` has the modification time of each file. `manifests` must include every manifest at the location.
    """
    needed = {file.digest for manifest in manifests for file in manifest.files}
    return sorted(digest for digest, at in written.items() if digest not in needed and now - at > GRACE)
