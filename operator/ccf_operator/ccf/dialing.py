"""Opens a TLS connection to an address that has several backends, some of which can be dead.

During a recovery, a load balancer can send an attempt to a pod that is gone, and Linux limits how many attempts
kube-proxy rejects per second. The kernel repeats an unanswered attempt only after a second or more, and a load balancer
sends the repetition to the same backend. New attempts find a working backend as soon as the address leads to one. An
attempt carries no request, so it is always safe to repeat.
"""

from __future__ import annotations

import asyncio
import random
import socket
import ssl
from collections.abc import Callable
from dataclasses import dataclass

import httpcore
import httpx

from ccf_operator.runtime.proxies import proxy_for
from ccf_operator.runtime.tunnel import Proxy

ATTEMPT_INTERVAL = 0.25
"""Seconds before another attempt starts while one has no TCP connection, as RFC 8305 recommends."""
ATTEMPT_TIMEOUT = 1.0
"""Seconds that a repeated attempt has for TCP, and that a TLS handshake has before another attempt starts."""
CONNECTION_ATTEMPTS = 48
"""With seven nodes behind a random load balancer, this many attempts miss a given node once in 1,600 times."""
SAMPLES = 6
"""How many connections are enough to find out what an address leads to."""
FAILURES = (httpcore.NetworkError, httpcore.TimeoutException, OSError)

_bypassed: set[tuple[str, str | None]] = set()
"""Each URL at which this process has reached a service directly, with the proxy that it did not need."""


class OtherPeer(Exception):
    """The peer must not receive requests, but another connection to the same address can reach one that may."""


@dataclass(frozen=True)
class Route:
    """One way to reach an address, and the greatest number of attempts for a connection."""

    proxy: Proxy | None = None
    attempts: int = CONNECTION_ATTEMPTS


ONE_NODE = Route(attempts=1)
"""The route to a pod or a port forward, which has no other backend."""


def routes_to(url: str) -> list[Route]:
    """Return the routes to try in turn. The last is direct, because HTTPS_PROXY may be meant for other programs."""
    proxy = proxy_for(url)
    return [Route()] if proxy is None or (url, proxy) in _bypassed else [Route(Proxy(proxy)), Route()]


def note_reached(url: str, route: Route) -> None:
    """Record that the route led to a verified node. If it is direct, `routes_to` no longer offers the proxy."""
    if route.proxy is None:
        _bypassed.add((url, proxy_for(url)))


async def dial(
    url: httpx.URL, route: Route, context: ssl.SSLContext, admit: Callable[[bytes | None], None] = lambda _: None
) -> httpcore.AsyncNetworkStream:
    """Return a TLS stream to the first peer whose certificate (DER) `admit` accepts. The caller limits the time.

    Raises FAILURES, and the errors of `admit` other than OtherPeer. A slow attempt continues while later ones run.
    """
    hosts = [url.raw_host.decode()] if route.proxy or route == ONE_NODE else await _resolve(url)
    attempts: list[_Attempt] = []
    pending: set[asyncio.Task[httpcore.AsyncNetworkStream]] = set()
    failures: list[Exception] = []  # since the last handshake
    dropped = 0  # These attempts reached no backend, so they do not count toward the limit.
    try:
        while True:
            is_down = len(failures) >= max(SAMPLES, len(hosts)) and attempts[0].task.done()
            if not is_down and len(attempts) - dropped < max(route.attempts, len(hosts)):
                repeats, turn = divmod(len(attempts), len(hosts))
                attempts.append(_Attempt(url, route, context, hosts[turn], ATTEMPT_TIMEOUT if repeats else None))
                pending.add(attempts[-1].task)
            if not pending:
                if len(failures) == len(attempts):
                    raise failures[0]
                raise httpcore.ConnectError(f"none of {len(attempts)} connections reached the expected node")
            done, _ = await asyncio.wait(pending, timeout=ATTEMPT_INTERVAL, return_when=asyncio.FIRST_COMPLETED)
            if not done and attempts[-1].is_in_handshake:
                done, _ = await asyncio.wait(pending, timeout=ATTEMPT_TIMEOUT, return_when=asyncio.FIRST_COMPLETED)
            for task in done:
                try:
                    admit(task.result().get_extra_info("ssl_object").getpeercert(binary_form=True))
                except OtherPeer:
                    failures.clear()
                    await task.result().aclose()
                except FAILURES as error:
                    failures.append(error)
                    dropped += isinstance(error, httpcore.ConnectTimeout)
                else:
                    pending.remove(task)
                    return task.result()
                pending.remove(task)
    finally:
        for task in pending:
            task.cancel()
        for unused in await asyncio.gather(*pending, return_exceptions=True):
            if not isinstance(unused, BaseException):
                await unused.aclose()


class _Attempt:
    """Opens one TLS connection in the background. `limit` is the time for a direct TCP connection to `host`."""

    def __init__(self, url: httpx.URL, route: Route, context: ssl.SSLContext, host: str, limit: float | None) -> None:
        async def run() -> httpcore.AsyncNetworkStream:
            if route.proxy:
                stream = await route.proxy.tunnel(url)
            else:
                stream = await httpcore.AnyIOBackend().connect_tcp(host, url.port or 443, limit)
            self.is_in_handshake = True
            try:
                return await stream.start_tls(context, url.raw_host.decode())
            except BaseException:
                await stream.aclose()
                raise

        self.is_in_handshake = False
        self.task = asyncio.create_task(run())


async def _resolve(url: httpx.URL) -> list[str]:
    """Return the host's addresses in random order, so that a retry does not always meet the same backend."""
    found = await asyncio.get_running_loop().getaddrinfo(url.raw_host, url.port or 443, type=socket.SOCK_STREAM)
    return random.sample([str(address[0]) for *_, address in found], len(found))
