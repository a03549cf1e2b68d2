"""Transfers of several files at once: a store takes longer to answer than to take a file of a few megabytes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from typing import TypeVar

AT_ONCE = 4
"""Files that are under way; each is in memory, up to `object_store.PART` of it."""

Given = TypeVar("Given")
Result = TypeVar("Result")


def map_in_parallel(transfer: Callable[[Given], Result], files: Iterable[Given]) -> list[Result]:
    """The results in the order of the files. Raises what the first transfer raises that fails; no other begins then."""
    with transfers(transfer, files) as under_way:
        return [one.result() for one in under_way]


@contextmanager
def transfers(transfer: Callable[[Given], Result], files: Iterable[Given]) -> Iterator[list[Future[Result]]]:
    """The same for who works on the first files while later ones are under way; none begins after the context."""
    pool = ThreadPoolExecutor(AT_ONCE, thread_name_prefix="transfer")
    try:
        yield [pool.submit(transfer, file) for file in files]
    finally:
        pool.shutdown(cancel_futures=True)
