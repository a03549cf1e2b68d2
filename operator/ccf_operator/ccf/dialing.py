"""Opens a TCP connection to an address that can drop connection attempts while its backends change.

During a recovery, a load balancer can send an attempt to a pod that is gone, and Linux limits how many attempts
kube-proxy rejects per second. The kernel repeats an unanswered attempt only after a second or more, and a load balancer
sends the repetition to the same backend. New attempts find the recovered service as soon as the address leads to it.
"""

# ruff: noqa: ASYNC109 — the timeouts are part of httpcore's interface

from __future__ import annotations

import asyncio
import itertools
import socket
from collections.abc import Callable, Iterable
from contextlib import suppress

import httpcore

ATTEMPT_INTERVAL = 0.25
"""Seconds between two further attempts, as RFC 8305 recommends."""
ATTEMPT_TIMEOUT = 1.0
"""The time limit of each further attempt, in seconds. The first attempt has the caller's limit."""


class PersistentBackend(httpcore.AsyncNetworkBackend):
    """Starts further attempts while the first is unanswered, and uses the first connection that succeeds.

    Only the first attempt can make a connection fail, so a slow address has as much time as without this class.
    """

    def __init__(self, backend: httpcore.AsyncNetworkBackend | None = None) -> None:
        self._backend = backend or httpcore.AnyIOBackend()

    async def connect_tcp(
        self,
        host: str,
        port: int,
        timeout: float | None = None,
        local_address: str | None = None,
        socket_options: Iterable[httpcore.SOCKET_OPTION] | None = None,
    ) -> httpcore.AsyncNetworkStream:
        streams: list[httpcore.AsyncNetworkStream] = []
        attempts: list[asyncio.Task[None]] = []
        finished = asyncio.Event()

        async def attempt(address: str, limit: float | None) -> None:
            streams.append(await self._backend.connect_tcp(address, port, limit, local_address, socket_options))
            finished.set()

        def start(address: str, limit: float | None) -> asyncio.Task[None]:
            attempts.append(asyncio.create_task(attempt(address, limit)))
            return attempts[-1]

        first = start(host, timeout)
        first.add_done_callback(lambda _: finished.set())
        repeating = asyncio.create_task(_repeat(host, port, lambda address: start(address, ATTEMPT_TIMEOUT)))
        try:
            await finished.wait()
            if not streams:
                await first  # raises its error
            return streams.pop(0)
        finally:
            for task in (repeating, *attempts):
                task.cancel()
            await asyncio.gather(repeating, *attempts, return_exceptions=True)
            for unused in streams:
                await unused.aclose()


async def _repeat(host: str, port: int, start: Callable[[str], object]) -> None:
    """Call `start` with each address of the host in turn, until this is cancelled."""
    await asyncio.sleep(ATTEMPT_INTERVAL)
    # The name is resolved only once, because a lookup that hangs occupies one of a few threads.
    with suppress(OSError):
        found = await asyncio.get_running_loop().getaddrinfo(host, port, type=socket.SOCK_STREAM)
        for *_, address in itertools.cycle(found):
            start(str(address[0]))
            await asyncio.sleep(ATTEMPT_INTERVAL)
