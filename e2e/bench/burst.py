"""Measures what a client sees while other clients send more writes than the disks can take."""

import asyncio
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass

import httpx

from ccf_operator.ccf.states import TransactionStatus
from e2e.bench import h2load
from e2e.harness.client import Journal, Written

POLL = 0.02
"""Seconds between a measuring client's requests."""
PATIENCE = 600


@dataclass(frozen=True)
class Load:
    """Writes of `size` bytes for some seconds. Without a rate, they are sent as fast as the node answers."""

    size: int
    seconds: int
    per_second: float | None = None


@dataclass(frozen=True)
class Result:
    answers: h2load.Answers
    seconds: float
    """The time until the last accepted write was committed."""
    worst_latency: float
    """The longest time from a request that was accepted until its commit."""

    @property
    def throughput(self) -> float:
        """The committed writes per second."""
        return self.answers.accepted / self.seconds


async def run(primary: Journal, load: Load) -> Result:
    """Send the load, and time the commits of a second client. That client repeats a request that is refused."""
    began = time.monotonic()
    sending = start(primary, load)
    waiting: asyncio.Queue[tuple[float, Written]] = asyncio.Queue()

    async def write() -> None:
        is_last = False
        while not is_last:
            await asyncio.sleep(5 * POLL)
            is_last = sending.done()
            waiting.put_nowait(await _write_when_accepted(primary))
        waiting.shutdown()

    async def time_commits() -> float:
        worst = 0.0
        with suppress(asyncio.QueueShutDown):
            while True:
                sent, entry = await waiting.get()
                await _wait_for_commit(primary, entry)
                worst = max(worst, time.monotonic() - sent)
        return worst

    async with asyncio.timeout(load.seconds + PATIENCE):
        answers, _, worst = await asyncio.gather(sending, write(), time_commits())
    return Result(answers, time.monotonic() - began, worst)


async def gap_after_kill(primary: Journal, backups: Sequence[Journal], load: Load, kill: Callable[[], None]) -> float:
    """Kill the primary halfway through the load. Return the seconds until a new write is committed."""
    sending = start(primary, load)
    await asyncio.sleep(load.seconds / 2)
    await asyncio.to_thread(kill)
    killed = time.monotonic()
    writers = [asyncio.create_task(_commit_as_primary(backup)) for backup in backups]
    done, _ = await asyncio.wait(writers, timeout=PATIENCE, return_when=asyncio.FIRST_COMPLETED)
    gap = time.monotonic() - killed
    for writer in writers:
        writer.cancel()
    await sending
    if not done:
        raise TimeoutError(f"nothing was committed within {PATIENCE} s")
    done.pop().result()
    return gap


def start(primary: Journal, load: Load) -> asyncio.Task[h2load.Answers]:
    """Begin to send the load."""
    url, body = f"{primary.base}/app/journal", {"key": "load", "value": "x" * load.size}
    return asyncio.create_task(asyncio.to_thread(h2load.post, url, body, load.seconds, load.per_second))


async def _write_when_accepted(node: Journal) -> tuple[float, Written]:
    """Return when the accepted request was sent, and its entry."""
    while True:
        sent = time.monotonic()
        try:
            return sent, await node.write("latency", "measured")
        except httpx.HTTPStatusError as error:
            if error.response.status_code != 503:
                raise
        await asyncio.sleep(POLL)


async def _commit_as_primary(node: Journal) -> None:
    """Wait until the node is the primary, and commit a write. A backup would forward it to the dead node."""
    while (await node.ask("GET", "/node/primary")).status_code != 200:  # noqa: ASYNC110
        await asyncio.sleep(POLL)
    _, entry = await _write_when_accepted(node)
    await _wait_for_commit(node, entry)


async def _wait_for_commit(node: Journal, entry: Written) -> None:
    while await node.status(entry.tx_id) != TransactionStatus.COMMITTED:  # noqa: ASYNC110
        await asyncio.sleep(POLL)
