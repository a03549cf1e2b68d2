"""Orders a node's ledger writes and its messages to peers, as CCF does from 7.0.19.

A worker thread writes the ledger, and a message is sent only after all earlier writes. If the disk hangs, the node
therefore sends nothing to its peers, but still receives their messages and answers requests.

A request that reads the ledger waits for the disk, and blocks the whole node. In CCF, it blocks another worker. The
limit `ledger.max_pending_append_bytes` is not simulated.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor, wait
from functools import partial
from typing import Any

from simulator.ledger import LedgerDirectory

PATIENCE = 0.2
"""The seconds for which the event loop waits for a write. On a disk that works, nothing is ever queued."""


class QueuedLedger(LedgerDirectory):
    """A ledger directory whose changes run on a worker thread. `on_error` gets the errors of delayed changes."""

    def __init__(self, *args: Any, on_error: Callable[[BaseException], None], **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._on_error = on_error
        self._loop = asyncio.get_running_loop()
        self._worker = ThreadPoolExecutor(1, "ledger")
        self._delayed: deque[tuple[Future[None], list[Callable[[], None]]]] = deque()
        """The unfinished changes, each with the actions that wait for it."""
        self._is_abandoned = False

    @property
    def is_behind(self) -> bool:
        return bool(self._delayed)

    def after_writes(self, action: Callable[[], None]) -> None:
        if self._delayed:
            self._delayed[-1][1].append(action)
        else:
            action()

    def append(self, entry: bytes) -> None:
        self._submit(partial(super().append, entry))

    def append_signature(self, entry: bytes) -> None:
        self._submit(partial(super().append_signature, entry))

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
            wait([self._delayed[-1][0]])

    def _submit(self, change: Callable[[], None]) -> None:
        if self._is_abandoned:
            return
        write = self._worker.submit(change)
        if not self._delayed and wait([write], PATIENCE).done:
            write.result()
            return
        self._delayed.append((write, []))
        write.add_done_callback(self._wake)

    def _wake(self, _write: Future[None]) -> None:
        if not self._is_abandoned:
            self._loop.call_soon_threadsafe(self._release)

    def _release(self) -> None:
        while self._delayed and self._delayed[0][0].done():
            write, actions = self._delayed.popleft()
            if (error := write.exception()) is not None:
                self._on_error(error)
                return
            for action in actions:
                action()
