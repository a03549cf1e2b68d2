"""Finds the chunks and snapshots of an archive that readers cannot use."""

import random
from collections.abc import Sequence

from ccf_operator.backup.manifest import StoredFile
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.store_errors import Archived

DOWNLOAD_LIMIT = 32 << 20
"""The bytes of files that one audit compares with their digests. Providers charge for downloads."""


def damaged_files(
    store: BackupStore, files: Sequence[StoredFile], download_limit: float = DOWNLOAD_LIMIT
) -> list[StoredFile]:
    """Return the files that are missing, corrupted, or in a storage class that cannot be read.

    Only a download reveals corruption, so it is found only in a random sample of up to `download_limit` bytes.
    """
    damaged = []
    bytes_left = download_limit
    shuffled = random.sample(files, len(files))
    for file in shuffled:
        is_usable = True
        try:
            if file.size <= bytes_left:
                bytes_left -= file.size
                is_usable = store.is_intact(file.digest)
            else:
                store.probe_file(file.digest)
        except FileNotFoundError, Archived:
            is_usable = False
        if not is_usable:
            damaged.append(file)
    return damaged
