"""Stores how far a log is compacted, so that listings can skip the delete markers of a versioned bucket.

The number is only a hint. It can be missing, outdated, or left over from an earlier archive at the location.
"""

from __future__ import annotations

import re
from contextlib import suppress

from ccf_operator.backup.archive.signals import read_optional
from ccf_operator.backup.object_store import ARCHIVE
from ccf_operator.backup.store_client import StoreClient
from ccf_operator.backup.store_errors import StoreFailed

_NAME = "-compacted"
PATH = f"{ARCHIVE}/{_NAME}"
"""It sorts before the records, so their listings do not pass over its earlier versions."""
_CONTENT = re.compile(rb'\{"version":1,"before":([1-9][0-9]{0,11})\}')


def read(client: StoreClient) -> int:
    """Return the number before which the obsolete records are deleted, or 1 if there is no usable hint."""
    found = _CONTENT.fullmatch(read_optional(client, _NAME))
    return int(found[1]) if found else 1


def write(client: StoreClient, number: int) -> None:
    """Replace the hint if the storage allows it."""
    content = b'{"version":1,"before":%d}' % number
    try:
        client.put(PATH, content)
    except StoreFailed as error:
        if not error.is_refusal:
            raise
        with suppress(StoreFailed):  # A bucket that replaces no object may still allow its deletion.
            client.delete(PATH)
            client.put(PATH, content)
