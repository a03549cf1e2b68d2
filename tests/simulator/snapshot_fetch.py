"""Fetching the newest snapshot of a service from one of its nodes (CCF facts §5, §14.3)."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from simulator import files, http1, snapshots
from simulator.config import Address, SnapshotFetch
from simulator.http1 import Request, Response
from simulator.proxy import Connector
from simulator.snapshots import Accepts, UnprovenSnapshot
from simulator.versions import Build

_MAX_HOPS = 5


class NotFetched(Exception):
    """The peer has no snapshot, does not serve it on this interface, or sent an unusable response."""


@dataclass(frozen=True)
class Fetcher:
    """Downloads snapshots. `connector` trusts only the service, and checks host names."""

    how: SnapshotFetch
    connector: Connector
    build: Build
    directory: Path
    file_mode: int
    accepts: Accepts
    log: Callable[[str], None]

    async def fetch(self, target: Address, *, since: int = 0) -> Path | None:
        """Save the newest snapshot from `since` onward, and return its path. Return None if every attempt fails."""
        for attempt in range(self.how.attempts):
            if attempt:
                await asyncio.sleep(self.how.interval)
            try:
                return await self._attempt(target, since)
            except (NotFetched, OSError, TimeoutError, UnprovenSnapshot) as error:
                self.log(f"Could not fetch a snapshot from {target}: {error or type(error).__name__}")
        return None

    async def _attempt(self, target: Address, since: int) -> Path:
        """Try one download. Raises NotFetched, OSError, TimeoutError or UnprovenSnapshot."""
        path = f"/node/snapshot?since={since}"
        for _ in range(_MAX_HOPS):
            response = await self._ask(target, path)
            if response.status in (200, 206):
                return self._keep(path.rpartition("/")[2], response.body)
            if response.status != 308:
                raise NotFetched("Peer has no suitable snapshot")
            target, path = http1.location(response, target)
        raise NotFetched("too many redirections")

    def _keep(self, name: str, content: bytes) -> Path:
        if len(content) > self.how.max_size:
            raise NotFetched(f"{name} has {len(content)} bytes, more than {self.how.max_size}")
        snapshots.read(content, name, self.build, self.accepts)
        path = self.directory / name
        with files.replaced(path, self.file_mode) as file:
            file.write(content)
        self.log(f"Received snapshot {name} from peer (size: {len(content)})")
        return path

    async def _ask(self, target: Address, path: str) -> Response:
        async with asyncio.timeout(30):
            reader, writer = await self.connector.connect(target)
            try:
                return await http1.ask(reader, writer, Request("GET", path, {}))
            finally:
                writer.transport.abort()
