"""A client that writes continuously, even during failures, and records the entries that it saw committed."""

import asyncio
import itertools
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from types import TracebackType

from ccf_operator.ccf.states import TransactionStatus
from e2e.harness.client import Journal, Written, connect
from e2e.harness.consortium import CLIENT_PORT, NodeInterface
from e2e.harness.waiting import eventually

PAUSE = 0.2
"""Seconds between two entries, and before another node is tried."""
DISCOVER_NODES_EVERY = 2.0
"""The minimum number of seconds before a failure makes the client refresh its list of nodes."""
POLL_BATCH_SIZE = 8
TIMEOUT = 3.0


@dataclass
class Writer:
    """Writes in a background thread. `interfaces` returns the current nodes with their service certificate."""

    interfaces: Callable[[], Sequence[NodeInterface]]
    prefix: str = "steady"
    committed: list[Written] = field(default_factory=list)
    """The entries that a node reported as `Committed`. The list is append-only."""
    last_error: str = ""
    """The most recent error."""
    _committed_at: list[float] = field(default_factory=list)
    _pending: list[Written] = field(default_factory=list)
    _service: str = ""
    _stopped: threading.Event = field(default_factory=threading.Event)
    _thread: threading.Thread | None = None

    def start(self) -> Writer:
        """Start writing, and wait for a few commits, so that a later check for lost entries has something to check."""
        self._thread = threading.Thread(target=lambda: asyncio.run(self._run()), name=self.prefix, daemon=True)
        self._thread.start()
        return self.wait_for_more(5)

    def stop(self) -> None:
        """Stop writing. Entries that are still pending are ignored."""
        self._stopped.set()
        if self._thread is not None:
            self._thread.join()

    def wait_for_more(self, number: int = 2, within: float = 60) -> Writer:
        """Wait until `number` more entries are committed."""
        before = len(self.committed)
        eventually(
            f"{number} more entries are committed (last error: {self.last_error})",
            lambda: len(self.committed) >= before + number,
            within=within,
        )
        return self

    def longest_pause(self) -> float:
        """Return the longest gap between observed commits, in seconds. It includes the time to find another node."""
        return max(later - earlier for earlier, later in itertools.pairwise(self._committed_at))

    def resumed_at(self) -> float:
        """Return the `time.monotonic()` of the commit that ended the longest pause."""
        _, later = max(itertools.pairwise(self._committed_at), key=lambda pair: pair[1] - pair[0])
        return later

    def __enter__(self) -> Writer:
        return self.start()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.stop()

    async def _run(self) -> None:
        numbers = itertools.count(1)
        failed_at: dict[str, float] = {}
        while not self._stopped.is_set():
            discovered_at = time.monotonic()
            for interface in sorted(self._known(), key=lambda one: failed_at.get(one.pod, 0.0)):
                if self._stopped.is_set():
                    return
                try:
                    await self._use(interface, numbers)
                except Exception as problem:
                    self.last_error = f"{interface.pod}: {problem!r}"
                failed_at[interface.pod] = time.monotonic()
                # Refresh the list of nodes to avoid pods that are gone, as a Service would.
                if time.monotonic() >= discovered_at + DISCOVER_NODES_EVERY:
                    break
                await asyncio.sleep(PAUSE)
            await asyncio.sleep(max(0.0, discovered_at + DISCOVER_NODES_EVERY - time.monotonic()))

    def _known(self) -> Sequence[NodeInterface]:
        try:
            return self.interfaces()
        except Exception as problem:
            self.last_error = repr(problem)
            return ()

    async def _use(self, interface: NodeInterface, numbers: Iterator[int]) -> None:
        """Write through one node until it fails."""
        if interface.service_certificate != self._service:
            self._service = interface.service_certificate
            self._pending.clear()  # The previous service never reported these as committed.
        with interface.connectivity.to(interface.kubectl, interface.pod, CLIENT_PORT) as address:
            async with connect(interface, address, TIMEOUT) as journal:
                while not self._stopped.is_set():
                    number = next(numbers)
                    self._pending.append(
                        await journal.write(f"{self.prefix}-{number}", f"{self.prefix} value {number}")
                    )
                    await self._poll(journal)
                    await asyncio.sleep(PAUSE)

    async def _poll(self, journal: Journal) -> None:
        for entry in self._pending[:POLL_BATCH_SIZE]:
            status = await journal.status(entry.tx_id)
            if status == TransactionStatus.COMMITTED:
                self.committed.append(entry)
                self._committed_at.append(time.monotonic())
            if status in (TransactionStatus.COMMITTED, TransactionStatus.INVALID):
                self._pending.remove(entry)
