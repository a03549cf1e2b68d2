"""Reads the nodes' logs in the background while commits are stalled, to find out whether a rekey is the cause."""

import time
from collections.abc import Callable
from typing import NamedTuple, Protocol

from ccf_operator.ccf.rekey_log import has_refused_entry, new_secret_seqnos
from ccf_operator.contract.layout import CCF
from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.domain.observation import StallLog
from ccf_operator.domain.quorum.rekey_stall import WantedLogs
from ccf_operator.kube.errors import KubeError

RECENT_SECONDS = 5
"""How much of a backup's log is read, and how often. A backup repeats its refusal for each message of the primary."""
BACKUP_LINES = 10_000

PRIMARY_LINES = 100_000
"""How many lines to search for a rekey. A primary logs one for each request, and the kubelet keeps about half as many
by default."""
PRIMARY_SECONDS = 30.0
"""Seconds between two reads of the primary's log."""


class ReadLog(Protocol):
    """Returns the end of a container's log. Raises KubeError."""

    async def __call__(
        self, namespace: str, pod: str, container: str, last_lines: int, last_seconds: int | None = None
    ) -> str: ...


class _Log(NamedTuple):
    namespace: str
    node: str
    is_primary: bool


class StallLogReader:
    """Reads the logs for one network."""

    def __init__(
        self, read_log: ReadLog, notify: Callable[[], None] = lambda: None, clock: Callable[[], float] = time.monotonic
    ) -> None:
        """`notify` is called when a read finds something new."""
        self._read_log = read_log
        self._reader = BackgroundReader(self._read, notify, clock)

    def latest(self, namespace: str, wanted: WantedLogs) -> dict[str, StallLog]:
        """Return what the logs have shown so far, by node name. A log that is no longer wanted is forgotten."""
        logs = [_Log(namespace, node, is_primary=False) for node in wanted.backups]
        # The primary's log is large, and most stalls have another cause.
        if wanted.primary is not None and any(map(self._has_shown_refusal, logs)):
            logs.append(_Log(namespace, wanted.primary, is_primary=True))
        return {log.node: found for log, found in self._reader.latest(logs).items()}

    def _has_shown_refusal(self, log: _Log) -> bool:
        reading = self._reader.readings.get(log)
        return reading is not None and reading.value is not None and reading.value.has_refusal

    async def _read(self, log: _Log, reading: Reading[StallLog]) -> bool:
        before = reading.value or StallLog()
        try:
            found = await (self._read_primary(log, before) if log.is_primary else self._read_backup(log))
            reading.repeat_after(PRIMARY_SECONDS if log.is_primary else RECENT_SECONDS)
        except KubeError:
            found = StallLog(is_unreadable=True, new_secrets=before.new_secrets)
            reading.repeat_after(RECENT_SECONDS)
        reading.update(found)
        return found != before

    async def _read_backup(self, log: _Log) -> StallLog:
        text = await self._read_log(log.namespace, log.node, CCF, BACKUP_LINES, RECENT_SECONDS)
        return StallLog(has_refusal=has_refused_entry(text))

    async def _read_primary(self, log: _Log, before: StallLog) -> StallLog:
        """Keep the secrets of earlier reads, because the kubelet may have rotated the log since."""
        text = await self._read_log(log.namespace, log.node, CCF, PRIMARY_LINES)
        return StallLog(new_secrets=before.new_secrets | new_secret_seqnos(text))
