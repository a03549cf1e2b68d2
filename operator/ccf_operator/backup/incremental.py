"""The base of an incremental backup: an earlier one whose chunks are not read again, here or in the store."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.backup.manifest import Manifest, ServiceIdentity, StoredFile, digest_end
from ccf_operator.backup.object_store import StoredObject
from ccf_operator.ccf.ledger import checkpoints
from ccf_operator.ccf.ledger.checkpoints import NOTHING, VerifiedFile, VerifiedLedger
from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.model.digests import digest

GOOD_FOR = timedelta(days=1)
"""After how long all of a ledger is read back again: stores lose bits, too."""


@dataclass(frozen=True)
class Base:
    """What a backup has that was read back, and the state of the survey at its end."""

    chunks: tuple[StoredFile, ...] = ()
    snapshots: tuple[StoredFile, ...] = ()
    services: tuple[ServiceIdentity, ...] = ()
    verified: VerifiedLedger = NOTHING


NO_BASE = Base()
"""Of a backup that is read from its first entry on."""


def find_base(
    trusted: Manifest | None, ledger: Sequence[LedgerFile], stored: Mapping[str, StoredObject], now: datetime
) -> Base:
    """A backup that the operator vouches for, if these chunks of a volume go on from it, none of its files was removed
    or written again in the store (`stored`, by digest), and all were read back lately. Raises OSError."""
    if trusted is None:
        return NO_BASE
    verified = _verified(trusted)
    is_recent = 0 <= now.timestamp() - verified.read_at < GOOD_FOR.total_seconds()
    is_stored = trusted.listing is not None and trusted.listing == _digest_listing(trusted, stored)
    if is_recent and is_stored and verified.skipped == len(trusted.chunks) and _begins_with(ledger, trusted.chunks):
        return Base(trusted.chunks, trusted.snapshots, trusted.services, verified)
    return NO_BASE


def with_checkpoint(
    manifest: Manifest, verified: VerifiedLedger, base: Base, stored: Mapping[str, StoredObject]
) -> Manifest:
    """The manifest of a backup that was read back from its base on, so that it can be the base of the next.

    `stored` is what the store has listed before that.
    """
    read_at = base.verified.read_at if base.chunks else manifest.created_at.timestamp()
    last = replace(verified, files=(), checkpoints=verified.checkpoints[-1:], read_at=read_at)
    listing = _digest_listing(manifest, stored)
    return manifest.model_copy(update={"checkpoint": checkpoints.dump(last).decode(), "listing": listing})


def _digest_listing(manifest: Manifest, stored: Mapping[str, StoredObject]) -> str | None:
    """Of the sizes of a backup's files, and the times at which the store says they were written; None: one is gone."""
    if any(file.digest not in stored for file in manifest.files):
        return None
    listed = [(stored[file.digest].size, stored[file.digest].written_at.isoformat()) for file in manifest.files]
    return digest(listed, length=64)


def _verified(manifest: Manifest) -> VerifiedLedger:
    try:
        found = checkpoints.load((manifest.checkpoint or "").encode())
    except ValueError:
        return NOTHING
    return replace(found, files=tuple(VerifiedFile(one.name, one.size, 0, one.end) for one in manifest.chunks))


def _begins_with(ledger: Sequence[LedgerFile], chunks: Sequence[StoredFile]) -> bool:
    """The last of the chunks ends with a signature over them all, which tells another branch with the same names."""
    same_names = [file.path.name for file in ledger[: len(chunks)]] == [chunk.name for chunk in chunks]
    return same_names and digest_end(ledger[len(chunks) - 1].path) == chunks[-1].end
