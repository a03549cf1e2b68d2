"""Cluster DNS for this event loop. A pod's name under its headless Service resolves to the pod's address."""

import asyncio
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

DOMAIN = "svc.cluster.local"


class ClusterDns:
    """Resolves pod names. An unknown cluster name fails, and any other name goes to the system's resolver."""

    def __init__(self) -> None:
        self._addresses: dict[str, str] = {}

    def publish(self, name: str, address: str) -> None:
        self._addresses[name] = address

    def withdraw(self, name: str) -> None:
        self._addresses.pop(name, None)

    def address_of(self, name: str) -> str | None:
        """Return the address of a pod's name, or None if it does not resolve."""
        return self._addresses.get(name)

    @contextmanager
    def serving(self) -> Iterator[None]:
        """Handle all name lookups in the running event loop."""
        loop: Any = asyncio.get_running_loop()
        system = loop.getaddrinfo

        async def resolve(host: Any, port: Any, **how: Any) -> Any:
            if isinstance(host, str) and host.endswith(DOMAIN):
                address = self._addresses.get(host)
                if address is None:
                    raise socket.gaierror(socket.EAI_NONAME, f"{host} is not known")
                host = address
            return await system(host, port, **how)

        loop.getaddrinfo = resolve
        try:
            yield
        finally:
            loop.getaddrinfo = system
