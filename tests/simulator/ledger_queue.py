"""Orders a node's ledger writes and its messages to peers, as CCF does from 7.0.19.

A worker thread writes the ledger, and a message is sent only after all earlier writes. If the disk hangs, the node
therefore sends nothing to its peers, but still receives their messages and answers requests.

A request that reads the ledger waits for the disk, and blocks the whole node. In CCF, it blocks another worker.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from simulator.ledger import LedgerDirectory

PATIENCE = 0.2
"""The seconds for which the event loop waits for a write. On a disk that works, nothing is ever queued."""


@dataclass
class _Delayed:
    """An unfinished change, the bytes that it appends, and the actions that wait for it."""

    write: Future[None]
    size: int
    actions: list[Callable[[], None]] = field(default_factory=list)


class QueuedLedger(LedgerDirectory):
    """A ledger directory whose changes run on a worker thread. `on_error` gets the errors of delayed changes."""

    def __init__(
        self, *args: Any, on_error: Callable[[BaseException], None], max_pending_bytes: int, **kwargs: Any
    ) -> None:
        super().__init__(*args, **kwargs)
        self._on_error = on_error
        self._max_pending_bytes = max_pending_bytes
        self._loop = asyncio.get_running_loop()
        self._worker = ThreadPoolExecutor(1, "ledger")
        self._delayed: deque[_Delayed] = deque()
        self._is_abandoned = False

    @property
    def is_behind(self) -> bool:
        return bool(self._delayed)

    @property
    def is_backlogged(self) -> bool:
        return 0 < self._max_pending_bytes <= sum(one.size for one in self._delayed)

    def after_writes(self, action: Callable[[], None]) -> None:
        if self._delayed:
            self._delayed[-1].actions.append(action)
        else:
            action()

    def append(self, entry: bytes) -> None:
        self._submit(partial(super().append, entry), len(entry))

    def append_signature(self, entry: bytes) -> None:
        self._submit(partial(super().append_signature, entry), len(entry))

    def commit(self, seqno: int) -> None:
        self._submit(partial(super().commit, seqno))

    def truncate(self, seqno: int) -> None:
        self._submit(partial(super().truncate, seqno))

    def complete_recovery(self) -> None:
        self._submit(super().complete_recovery)

    def read_range(self, first: int, last: int) -> bytes:
        self._wait_for_disk()
        return super().read_range(first, last)

    def close(self) -> None:
        self._wait_for_disk()
        super().close()

    def abandon(self) -> None:
        self._is_abandoned = True
        self._delayed.clear()
        self._worker.shutdown(wait=False, cancel_futures=True)

    def _wait_for_disk(self) -> None:
        if self._delayed:
            wait([self._delayed[-1].write])

    def _submit(self, change: Callable[[], None], size: int = 0) -> None:
        if self._is_abandoned:
            return
        write = self._worker.submit(change)
        if not self._delayed and wait([write], PATIENCE).done:
            write.result()
            return
        self._delayed.append(_Delayed(write, size))
        write.add_done_callback(self._wake)

    def _wake(self, _write: Future[None]) -> None:
        if not self._is_abandoned:
            self._loop.call_soon_threadsafe(self._release)

    def _release(self) -> None:
        while self._delayed and self._delayed[0].write.done():
            delayed = self._delayed.popleft()
            if (error := delayed.write.exception()) is not None:
                self._on_error(error)
                return
            for action in delayed.actions:
                action()
