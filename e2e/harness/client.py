"""A client that writes to the journal application, records the committed entries, and verifies them later."""

import asyncio
import random
import ssl
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

import aiohttp
import httpx

from ccf_operator.ccf.states import TransactionStatus
from e2e.harness.consortium import CLIENT_PORT, NodeInterface
from e2e.harness.waiting import eventually

TX_ID_HEADER = "x-ms-ccf-transaction-id"

KEYS, MAX_CONCURRENT_WRITES = 100, 16
"""For long ledgers: the number of keys that are overwritten repeatedly, and the limit for concurrent writes."""
MAX_BYTES_IN_FLIGHT = 320_000
"""Lowers the concurrency for large entries.

A primary on a busy host can execute all pending writes before it reads its backups' responses. It then considers the
backups lost, and steps down.
"""


@dataclass(frozen=True)
class Written:
    """An entry of the journal and the TxID it was written at."""

    key: str
    value: str
    tx_id: str


@dataclass(frozen=True)
class Journal:
    """The service's API over one connection to one node. The methods raise httpx.HTTPError."""

    http: httpx.AsyncClient
    base: str
    server_name: str

    async def write(self, key: str, value: str) -> Written:
        """Write an entry without waiting for its commit."""
        answer = await self.ask("POST", "/app/journal", {"key": key, "value": value})
        answer.raise_for_status()
        return Written(key, value, answer.headers[TX_ID_HEADER])

    async def status(self, tx_id: str) -> str:
        """Return the status of a transaction: Unknown, Pending, Committed or Invalid."""
        answer = await self.ask("GET", f"/node/tx?transaction_id={tx_id}")
        answer.raise_for_status()
        return str(answer.json()["status"])

    async def has_receipt(self, tx_id: str) -> bool:
        """Return whether the node serves a receipt. The result is False while the node reads it from the ledger."""
        answer = await self.ask("GET", f"/node/receipt?transaction_id={tx_id}")
        answer.raise_for_status()
        return answer.status_code == 200

    async def read(self, key: str) -> str | None:
        """The value of a journal entry, None if there is none."""
        answer = await self.ask("GET", f"/app/journal?key={key}")
        if answer.status_code == 404:
            return None
        answer.raise_for_status()
        return str(answer.json()["value"])

    async def holds(self, entry: Written) -> bool:
        """Return whether the entry is committed and still has the value that was written."""
        return (
            await self.status(entry.tx_id) == TransactionStatus.COMMITTED and await self.read(entry.key) == entry.value
        )

    async def ask(self, method: str, path: str, body: object = None) -> httpx.Response:
        """Send a request with `body` as JSON, and return the response without checking its status."""
        extensions = {"sni_hostname": self.server_name}
        if body is None:
            return await self.http.request(method, self.base + path, extensions=extensions)
        return await self.http.request(method, self.base + path, json=body, extensions=extensions)


@asynccontextmanager
async def connect(interface: NodeInterface, address: str, request_timeout: float = 10) -> AsyncIterator[Journal]:
    """Connect to a node's interface at `address`, and trust only the interface's service certificate.

    `request_timeout` is in seconds.
    """
    context = ssl.create_default_context(cadata=interface.service_certificate)
    async with httpx.AsyncClient(verify=context, trust_env=False, timeout=request_timeout) as http:
        yield Journal(http, f"https://{address}", interface.server_name)


@dataclass
class Client:
    """A synchronous client that connects to one node for each call, and trusts only the service certificate."""

    committed: list[Written] = field(default_factory=list)
    count: int = 0

    def write(self, interface: NodeInterface, number: int = 1) -> list[Written]:
        """Write entries, wait until each is `Committed`, and add them to `committed`."""
        entries = self.write_uncommitted(interface, number)

        async def all_committed(journal: Journal) -> bool:
            return all([await journal.status(entry.tx_id) == TransactionStatus.COMMITTED for entry in entries])

        eventually(f"{entries[-1].tx_id} is committed", lambda: _with_journal(interface, all_committed), within=30)
        self.committed += entries
        return entries

    def write_uncommitted(self, interface: NodeInterface, number: int = 1) -> list[Written]:
        """Write entries without waiting for their commit or recording them."""

        async def write(journal: Journal) -> list[Written]:
            entries = []
            for _ in range(number):
                self.count += 1
                entries.append(await journal.write(f"entry-{self.count}", f"value-{self.count}"))
            return entries

        return _with_journal(interface, write)

    def status(self, interface: NodeInterface, tx_id: str) -> str:
        """Return the status of a transaction: Unknown, Pending, Committed or Invalid."""
        return _with_journal(interface, lambda journal: journal.status(tx_id))

    def wait_for_receipt(self, interface: NodeInterface, tx_id: str) -> None:
        """Wait until the node serves a receipt for the transaction."""
        eventually(
            f"{interface.pod} serves a receipt for {tx_id}",
            lambda: _with_journal(interface, lambda journal: journal.has_receipt(tx_id)),
            within=30,
        )

    def read(self, interface: NodeInterface, key: str) -> str | None:
        """The value of a journal entry, None if there is none."""
        return _with_journal(interface, lambda journal: journal.read(key))

    def missing(self, interface: NodeInterface) -> list[Written]:
        """Return the recorded entries that are no longer committed or no longer have their value."""
        return missing(interface, self.committed)


def status_code(interface: NodeInterface, method: str, path: str) -> int:
    """Return the HTTP status of an unauthenticated request without a body."""
    return _with_journal(interface, lambda journal: journal.ask(method, path)).status_code


def lengthen_ledger(interface: NodeInterface, entries: int, size: int, *, grows_state: bool = False) -> None:
    """Write entries of `size` bytes concurrently. Without `grows_state`, they reuse a few keys.

    This does not wait for the commit. To wait, commit another entry afterwards. Raises aiohttp.ClientError.
    """
    left, concurrency = iter(range(entries)), max(1, min(MAX_CONCURRENT_WRITES, MAX_BYTES_IN_FLIGHT // size))

    async def write_sequentially(http: aiohttp.ClientSession) -> None:
        for number in left:
            key = f"state-{number}" if grows_state else f"long-{number % KEYS}"
            entry = {"key": key, "value": f"{number:x}".zfill(size)}
            while not await is_accepted(http, entry):  # noqa: ASYNC110
                await asyncio.sleep(0.05)

    async def is_accepted(http: aiohttp.ClientSession, entry: dict[str, str]) -> bool:
        async with http.post("/app/journal", json=entry, server_hostname=interface.server_name) as answer:
            if b"TooManyPendingTransactions" in await answer.read():
                return False
            answer.raise_for_status()
            return True

    async def write(address: str) -> None:
        # With httpx, the client would use more CPU time than the primary.
        trusted = aiohttp.TCPConnector(ssl=ssl.create_default_context(cadata=interface.service_certificate))
        async with aiohttp.ClientSession(f"https://{address}", connector=trusted) as http:
            await asyncio.gather(*(write_sequentially(http) for _ in range(concurrency)))

    with interface.connectivity.to(interface.kubectl, interface.pod, CLIENT_PORT) as address:
        asyncio.run(write(address))


def write_steadily(interface: NodeInterface, per_second: int, size: int, is_over: Callable[[], bool]) -> None:
    """Write entries of `size` bytes at a fixed rate until `is_over()`, without waiting for their commit."""

    async def write(journal: Journal) -> None:
        began, number = time.monotonic(), 0
        while not is_over():
            number += 1
            await journal.write(f"long-{number % KEYS}", f"{number:x}".zfill(size))
            await asyncio.sleep(began + number / per_second - time.monotonic())

    _with_journal(interface, write)


def commit_latencies(interface: NodeInterface, is_over: Callable[[], bool]) -> list[float]:
    """Write entries sequentially until `is_over()`, and return the seconds that each took to commit."""

    async def write(journal: Journal) -> list[float]:
        latencies = []
        while not is_over():
            await asyncio.sleep(random.uniform(0, 0.1))  # Otherwise, every write directly follows a signature.
            began = time.monotonic()
            entry = await journal.write("latency", "measured")
            while await journal.status(entry.tx_id) != TransactionStatus.COMMITTED and not is_over():  # noqa: ASYNC110
                await asyncio.sleep(0.005)
            latencies.append(time.monotonic() - began)
        return latencies[:-1]

    return _with_journal(interface, write)


def missing(interface: NodeInterface, entries: Sequence[Written]) -> list[Written]:
    """Return the entries that are not committed or do not have their value."""

    async def read_back(journal: Journal) -> list[Written]:
        return [entry for entry in entries if not await journal.holds(entry)]

    return _with_journal(interface, read_back)


def _with_journal[T](interface: NodeInterface, operation: Callable[[Journal], Awaitable[T]]) -> T:
    async def connect_and_run(address: str) -> T:
        async with connect(interface, address) as journal:
            return await operation(journal)

    with interface.connectivity.to(interface.kubectl, interface.pod, CLIENT_PORT) as address:
        return asyncio.run(connect_and_run(address))
