"""Puts a network in use: clients keep writing, and the ledger has many entries after its last snapshot."""

import asyncio
import itertools
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import aiohttp

from ccf_operator.ccf.ledger.files import SNAPSHOT_NAME
from ccf_operator.contract.layout import SNAPSHOTS
from ccf_operator.model import names
from ccf_operator.model.txid import TxID
from e2e.harness.client import KEYS
from e2e.harness.network import Network
from e2e.harness.tx_ids import tx_id
from e2e.harness.waiting import eventually

_WRITERS = 8
_TIMEOUT = aiohttp.ClientTimeout(total=3)


@contextmanager
def steady_writes(network: Network, per_second: float, size: int) -> Iterator[None]:
    """Write values of `size` bytes through the client Service during the block, whatever happens to the network.

    A write that fails or is late is not made up for, so no burst follows an outage. The writers only cause load. They
    check neither commits nor the service's certificate, which each recovery changes.
    """
    address = network.kubectl.get("service", names.client_service(network.name))["spec"]["clusterIP"]
    is_over, numbers = threading.Event(), itertools.count()

    async def write(http: aiohttp.ClientSession, position: int) -> None:
        clock = asyncio.get_running_loop().time
        due = clock() + position / per_second
        while not is_over.is_set():
            await asyncio.sleep(due - clock())
            number = next(numbers)
            entry = {"key": f"long-{number % KEYS}", "value": f"{number:x}".zfill(size)}
            with suppress(aiohttp.ClientError, TimeoutError):
                async with http.post("/app/journal", json=entry, ssl=False) as answer:
                    await answer.read()
            due = max(clock(), due + _WRITERS / per_second)

    async def write_concurrently() -> None:
        async with aiohttp.ClientSession(f"https://{address}:{names.CLIENT_PORT}", timeout=_TIMEOUT) as http:
            await asyncio.gather(*(write(http, position) for position in range(_WRITERS)))

    thread = threading.Thread(target=lambda: asyncio.run(write_concurrently()))
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def wait_for_entries_after_snapshot(network: Network, entries: int, within: float) -> int:
    """Wait until at least this many entries follow the primary's newest snapshot, and return their number."""
    volume = network.setting.faults.volume_path(network.kubectl, network.volume_of(network.primary()))

    def entries_after_snapshot() -> int:
        committed = commit_one(network).seqno
        named = (SNAPSHOT_NAME.fullmatch(path.name) for path in volume.glob(f"gen-*/{SNAPSHOTS}/*"))
        after = committed - max((int(name["seqno"]) for name in named if name), default=0)
        assert after >= entries, f"only {after} entries follow the snapshot"
        return after

    return eventually(f"{entries} entries follow the last snapshot", entries_after_snapshot, within=within, every=2)


def commit_one(network: Network) -> TxID:
    """Commit an entry, and return its TxID."""
    network.write(1)
    return TxID(*tx_id(network.client.committed[-1].tx_id))
