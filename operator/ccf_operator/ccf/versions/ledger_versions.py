"""Tracks which CCF versions wrote a service's ledger. This determines which versions can continue it."""

from __future__ import annotations

from collections.abc import Set

from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.ccf.versions.version import CCFVersion, version_or_none
from ccf_operator.model.txid import TxID


def updated_versions(
    known: LedgerVersions | None, trusted: Set[CCFVersion], commit: TxID | None
) -> LedgerVersions | None:
    """Return the record `known`, updated with `trusted`, the CCF versions of the currently trusted nodes.

    The record holds the oldest and the newest version that ever wrote the ledger, and the oldest version that is
    running now. When the oldest running version changes, `running_since` becomes the seqno of `commit`, the last TxID
    that is known to be committed.
    """
    if not trusted:
        return known
    texts = (known.oldest, known.newest) if known is not None else ()
    before = [found for text in texts if (found := version_or_none(text)) is not None]
    running = str(min(trusted))
    since = known.running_since if known is not None else 0
    if known is not None and known.running != running:
        since = commit.seqno if commit is not None else since
    return LedgerVersions(
        oldest=str(min((*before, *trusted))),
        newest=str(max((*before, *trusted))),
        running=running,
        running_since=since,
    )
