"""Finds the base of an incremental backup.

The base is an earlier, verified backup. Its chunks are not read again, either from the volume or from backup storage.
"""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from ccf_operator.backup.manifest import Manifest, ServiceIdentity, StoredFile, digest_end
from ccf_operator.backup.stored_files import FileListing
from ccf_operator.ccf.ledger import checkpoints
from ccf_operator.ccf.ledger.checkpoints import VerifiedLedger
from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.ccf.ledger.verified_files import VerifiedFile, VerifiedFiles

FULL_VERIFICATION_INTERVAL = timedelta(days=1)
"""How often a backup verifies the entire ledger again, because backup storage can also corrupt data."""


class _FileCount(VerifiedFiles):
    """Only counts the files of a survey, because a manifest already lists them."""

    def __getitem__(self, index: Any) -> Any:
        return _FileCount([], len(range(len(self))[index]))

    def plus(self, file: VerifiedFile) -> _FileCount:
        return _FileCount([], len(self) + 1)


UNVERIFIED = VerifiedLedger(_FileCount([], 0))


@dataclass(frozen=True)
class Base:
    """The verified files of a backup, and the state of the ledger verification after its last chunk."""

    chunks: Sequence[StoredFile] = ()
    snapshots: tuple[StoredFile, ...] = ()
    services: tuple[ServiceIdentity, ...] = ()
    verified: VerifiedLedger = UNVERIFIED


NO_BASE = Base()
"""The base of a full backup, which reads the ledger from its first entry."""


def find_base(trusted: Manifest | None, ledger: Sequence[LedgerFile], stored: FileListing, now: datetime) -> Base:
    """Return the base for an incremental backup, or NO_BASE if a full backup is needed.

    `trusted` is the manifest of the earlier backup that the operator chose. That backup is usable only if `ledger`
    starts with its chunks, it was fully verified within `FULL_VERIFICATION_INTERVAL`, and none of its files has been
    deleted or rewritten since its verification.

    `stored` lists the files in backup storage by digest. Raises OSError if a ledger file cannot be read.
    """
    if trusted is None:
        return NO_BASE
    verified = recorded_verification(trusted)
    is_recent = 0 <= now.timestamp() - verified.read_at < FULL_VERIFICATION_INTERVAL.total_seconds()
    is_stored = trusted.listing is not None and trusted.listing == _digest_listing(trusted, stored)
    if is_recent and is_stored and verified.skipped == len(trusted.chunks) and _begins_with(ledger, trusted.chunks):
        return Base(trusted.chunks, trusted.snapshots, trusted.services, verified)
    return NO_BASE


def with_checkpoint(manifest: Manifest, verified: VerifiedLedger, base: Base, stored: FileListing) -> Manifest:
    """Return the manifest of a verified backup with a checkpoint added, so that the next backup can use it as its base.

    The checkpoint is the state of the ledger verification after the last chunk. `stored` must be a listing of the
    backup storage from before the verification, so that a file that changes later does not count as verified.
    """
    read_at = base.verified.read_at if base.chunks else manifest.created_at.timestamp()
    last = replace(verified, files=(), checkpoints=verified.checkpoints[-1:], read_at=read_at)
    listing = _digest_listing(manifest, stored)
    return manifest.model_copy(update={"checkpoint": checkpoints.dump(last).decode(), "listing": listing})


def _digest_listing(manifest: Manifest, stored: FileListing) -> str | None:
    """Return a digest of the sizes and modification times of a backup's files, or None if a file is missing."""
    digest = hashlib.sha256(b"[")  # The digest is that of a JSON array.
    for number, file in enumerate(manifest.files):
        if (listed := stored.get(file.digest)) is None:
            return None
        digest.update(f'{", " if number else ""}[{listed.size}, "{listed.written_at.isoformat()}"]'.encode())
    digest.update(b"]")
    return digest.hexdigest()


def recorded_verification(manifest: Manifest) -> VerifiedLedger:
    """Return the checkpoints in a manifest. There are none if they cannot be read."""
    try:
        found = checkpoints.load((manifest.checkpoint or "").encode())
    except ValueError:
        return UNVERIFIED
    return replace(found, files=_FileCount([], len(manifest.chunks)))


def _begins_with(ledger: Sequence[LedgerFile], chunks: Sequence[StoredFile]) -> bool:
    """Return whether `ledger` starts with `chunks`.

    A fork can have the same file names. The last chunk ends with a signature over all earlier entries, so comparing its
    end detects a fork.
    """
    same_names = sum(file.name == chunk.name for file, chunk in zip(ledger, chunks, strict=False)) == len(chunks)
    return same_names and digest_end(ledger[len(chunks) - 1].path) == chunks[-1].end
