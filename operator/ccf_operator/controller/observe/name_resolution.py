"""Resolves the DNS names of nodes in the background, with the operator's own resolver.

The lookups help to diagnose a joiner whose request has not reached the service. If a joiner cannot resolve the name of
its target, the operator usually cannot resolve it either. They also show when the record of a joiner with a DNS suffix
has appeared.
"""

import asyncio
import contextlib
import socket
from collections.abc import Callable, Iterable
from pathlib import Path

from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.domain.observation import NamesView, Resolution

RESOLVE_SECONDS = 5.0
"""The timeout of a lookup. glibc waits five seconds for each DNS server."""
KNOWN_SECONDS = 30.0
"""How long an address is reused."""
RETRY_SECONDS = 3.0
"""How soon a name that did not resolve is looked up again."""

_CONFIGURATION = Path("/etc/resolv.conf")
_SERVICES = "svc."
"""The prefix of the search domain for the cluster's Services."""


class NameResolver:
    """Resolves the names of one network's nodes."""

    def __init__(self, notify: Callable[[], None], configuration: Path = _CONFIGURATION) -> None:
        """`notify` is called after each lookup, whether or not it succeeded."""
        self._configuration = configuration
        self._reader = BackgroundReader(self._read, notify)

    def latest(self, names: Iterable[str]) -> NamesView:
        """Return the last known results for these names, and start the lookups that are due."""
        wanted = set(names)
        found = self._reader.latest(wanted)
        return NamesView(found, self._search_domain()) if wanted else NamesView()

    async def _read(self, name: str, reading: Reading[Resolution]) -> bool:
        result = await _resolve(name)
        reading.update(result)
        reading.repeat_after(KNOWN_SECONDS if result is Resolution.ADDRESS else RETRY_SECONDS)
        return True

    def _search_domain(self) -> str | None:
        with contextlib.suppress(OSError, UnicodeDecodeError):
            return search_domain(self._configuration.read_text())
        return None


def search_domain(configuration: str) -> str | None:
    """Return the cluster domain from the `search` line of a pod's resolv.conf, or None if it has no such entry."""
    for line in configuration.splitlines():
        keyword, *domains = line.split() or [""]
        if keyword == "search":
            return next((one.removeprefix(_SERVICES) for one in domains if one.startswith(_SERVICES)), None)
    return None


async def _resolve(name: str) -> Resolution:
    try:
        async with asyncio.timeout(RESOLVE_SECONDS):
            found = await asyncio.get_running_loop().getaddrinfo(name, None, type=socket.SOCK_STREAM)
    except TimeoutError:
        return Resolution.NO_ANSWER
    except socket.gaierror as error:
        return Resolution.NO_ANSWER if error.errno == socket.EAI_AGAIN else Resolution.UNKNOWN
    except OSError:
        return Resolution.NO_ANSWER
    families = {family for family, *_ in found}
    return Resolution.ADDRESS if socket.AF_INET in families else Resolution.NO_IPV4
