"""Finds the service at any of a network's sites, and looks for earlier services at all known addresses.

A lost site often drops packets, and so can a load balancer that has no healthy backend. Each attempt to reach such an
address lasts until its timeout, so it continues in the background while the agent works with the address that responds.
"""

import asyncio
import math
import time
from collections.abc import Sequence
from typing import NamedTuple

from ccf_operator.member import reading
from ccf_operator.member.connection import connect
from ccf_operator.member.errors import Unreachable, Untrusted
from ccf_operator.member.records import Identity
from ccf_operator.runtime.cancellation import cancel_and_wait

RETRY_INTERVAL = 0.5
"""Seconds between attempts to reach a site that has no service, while another site has not responded yet."""
SHORT_WAIT = 0.25
"""How long a poll waits for the new probe of an address at which the previous one has just timed out, in seconds."""


class _Probe(NamedTuple):
    """Probes can stand in for each other only if all of this is equal."""

    url: str
    service: str
    proxy_works: bool


class Sites:
    """The governance address of each site, and other addresses at which the agent only looks for earlier services."""

    def __init__(self, urls: Sequence[str], other_urls: Sequence[str]) -> None:
        self.other_urls = other_urls
        self.all_urls = tuple(dict.fromkeys((*urls, *other_urls)))
        self._urls = list(dict.fromkeys(urls))
        """The site that was chosen last is at the end."""
        self._searches: dict[str, asyncio.Task[Unreachable | None]] = {}
        self._probes: dict[_Probe, asyncio.Task[bool | None]] = {}
        self._timed_out_at: dict[_Probe, float] = {}
        self._answers: dict[str, set[str]] = {}
        """By the key of a service, the addresses at which it has answered a probe that no poll has reported yet."""

    async def choose(self) -> str:
        """Return the address for the next poll. Raises Unreachable if none of several sites responds.

        Sites that respond take turns, so that a service at one site cannot hide a second service at another.
        """
        if len(self._urls) == 1:
            return self._urls[0]
        if url := self._take_result({}):  # a failure from before this poll is out of date
            return url
        failures: dict[str, Unreachable] = {}
        while len(failures) < len(self._urls):
            for url in self._urls:
                if url not in self._searches:
                    self._searches[url] = asyncio.create_task(_search(url, RETRY_INTERVAL if url in failures else 0))
            await asyncio.wait(self._searches.values(), return_when=asyncio.FIRST_COMPLETED)
            if url := self._take_result(failures):
                return url
        raise Unreachable("; ".join(str(failures[url]) for url in self._urls))

    def _take_result(self, failures: dict[str, Unreachable]) -> str | None:
        """Return the first site whose search has succeeded. Move the failed searches before it to `failures`."""
        for url in self._urls:
            if url in self._searches and self._searches[url].done():
                if (failure := self._searches.pop(url).result()) is None:
                    self._urls = [*(other for other in self._urls if other != url), url]
                    return url
                failures[url] = failure
        return None

    async def is_answering(self, url: str, identity: Identity, *, proxy_works: bool) -> bool | None:
        """Call `reading.is_answering`. A recent timeout stands while the next probe is running."""
        key = _Probe(url, identity.key, proxy_works)
        is_running = key in self._probes
        if not is_running:
            self._probes[key] = asyncio.create_task(self._probe(key, identity))
        probe = self._probes[key]
        has_just_timed_out = time.monotonic() - self._timed_out_at.get(key, -math.inf) < 2 * reading.PROBE_TIMEOUT
        if not has_just_timed_out:
            await asyncio.wait([probe])
        elif not is_running:
            await asyncio.wait([probe], timeout=SHORT_WAIT)
        return probe.result() if probe.done() else False

    def take_answers(self, identity: Identity) -> set[str]:
        """Return the addresses at which the service has answered since the last call, also in the background."""
        return self._answers.pop(identity.key, set())

    async def _probe(self, key: _Probe, identity: Identity) -> bool | None:
        started = time.monotonic()
        try:
            result = await reading.is_answering(key.url, identity, proxy_works=key.proxy_works)
        finally:
            del self._probes[key]
            self._timed_out_at.pop(key, None)
        if result:
            self._answers.setdefault(identity.key, set()).add(key.url)
        if result is False and time.monotonic() - started >= reading.PROBE_TIMEOUT:
            self._timed_out_at[key] = time.monotonic()
        return result

    async def close(self) -> None:
        """Stop the attempts that are still running."""
        await cancel_and_wait(*self._searches.values(), *self._probes.values())


async def _search(url: str, delay: float) -> Unreachable | None:
    """Return why no service responds at the address, or None if one does."""
    await asyncio.sleep(delay)
    try:
        async with connect(url):
            return None
    except Untrusted:
        return None  # the poll meets the same peer, and reports it
    except Unreachable as error:
        return error
