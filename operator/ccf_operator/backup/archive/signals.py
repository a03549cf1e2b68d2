"""Stores the small objects through which sites show each other their state. Unlike records, they are replaced.

Their paths sort before the records, so a listing of new records does not step over their old versions. Release 0.3.0
ignores them. They can stop a takeover, but never permit one, so an object that is not valid counts as absent.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TypeVar

from ccf_operator.backup.object_store import ARCHIVE
from ccf_operator.backup.store_client import StoreClient
from ccf_operator.backup.store_errors import Archived, StoreFailed, translate_errors
from ccf_operator.contract.site_signals import Signal
from ccf_operator.inputs.limits import MIB

PERIOD = timedelta(seconds=10)
utc_now = partial(datetime.now, UTC)
_Signal = TypeVar("_Signal", bound=Signal)


@dataclass
class SignalStore:
    """The signals at one location. Both methods can raise StoreFailed."""

    client: StoreClient
    now: Callable[[], datetime] = utc_now

    def read(self, kind: type[_Signal]) -> _Signal | None:
        """Return a signal, unless it is absent, not valid, or old only because the storage forbids replacing it."""
        try:
            signal = kind.model_validate_json(read_optional(self.client, kind.name))
        except ValueError:
            return None
        is_old = self.now() - signal.written_at > 3 * PERIOD
        return None if is_old and read_optional(self.client, _frozen_name(signal)) else signal

    def write(self, signal: Signal) -> None:
        """Replace a signal. Immutable storage accepts only new objects, so one of those marks the old one as frozen."""
        try:
            self.client.put(f"{ARCHIVE}/{signal.name}", signal.model_dump_json(by_alias=True).encode())
        except StoreFailed as error:
            if error.is_refusal and (stored := self.read(type(signal))) is not None:
                with suppress(FileExistsError):
                    self.client.create(f"{ARCHIVE}/{_frozen_name(stored)}", b"The object cannot be replaced.\n")
            raise


def read_optional(client: StoreClient, name: str) -> bytes:
    """Return a small object in the directory of the log, or nothing if it is absent or unusable."""
    path = f"{ARCHIVE}/{name}"
    try:
        stored = client.get(path, path)
    except (FileNotFoundError, Archived):
        return b""
    except StoreFailed as error:
        if error.is_refusal:  # S3 denies the read of a missing object to a client that may list only a prefix.
            return b""
        raise
    with translate_errors(path):
        return bytes(stored.bytes()) if stored.meta["size"] <= MIB else b""


def _frozen_name(signal: Signal) -> str:
    return f"{signal.name}-frozen-{signal.written_at:%Y%m%dT%H%M%S}"
