"""Transfers several files concurrently. For files of a few megabytes, request latency dominates the transfer time."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from typing import TypeVar

MAX_TRANSFERS = 4
"""The number of concurrent transfers. Each keeps up to `store_client.PART` bytes in memory."""

Item = TypeVar("Item")
Result = TypeVar("Result")


def map_in_parallel(transfer: Callable[[Item], Result], files: Iterable[Item]) -> list[Result]:
    """Return the results in the order of `files`. Raise the first error, and cancel the transfers not yet started."""
    with transfers(transfer, files) as futures:
        return [one.result() for one in futures]


def map_ahead(transfer: Callable[[Item], Result], items: Iterable[Item], window: int) -> Iterator[Result]:
    """Like `map`, with up to `window` results in progress or in memory."""
    with ThreadPoolExecutor(window, thread_name_prefix="transfer") as pool:
        started: deque[Future[Result]] = deque()
        for item in items:
            started.append(pool.submit(transfer, item))
            if len(started) == window:
                yield started.popleft().result()
        yield from (future.result() for future in started)


@contextmanager
def transfers(transfer: Callable[[Item], Result], files: Iterable[Item]) -> Iterator[list[Future[Result]]]:
    """Yield a future for each transfer, so that the caller can use the first files while the others are in progress.

    No transfer starts after the context exits.
    """
    pool = ThreadPoolExecutor(MAX_TRANSFERS, thread_name_prefix="transfer")
    try:
        yield [pool.submit(transfer, file) for file in files]
    finally:
        pool.shutdown(cancel_futures=True)
