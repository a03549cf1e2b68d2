"""Connects as libcurl does for an `https` URL: through the environment's proxy, unless the host is exempt."""

import asyncio
import ipaddress
import ssl
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import urlsplit

from simulator.config import Address

_PROXY_VARIABLES = ("https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY")
_EXEMPTION_VARIABLES = ("no_proxy", "NO_PROXY")
_DEFAULT_PORT = 1080


@dataclass(frozen=True)
class Connector:
    """Opens TLS connections with `context`. Only HTTP proxies without credentials are simulated."""

    context: ssl.SSLContext
    environment: Mapping[str, str] = field(default_factory=dict)

    async def connect(self, target: Address) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Raises OSError."""
        proxy = proxy_for(target.host, self.environment)
        if proxy is None:
            return await asyncio.open_connection(target.host, target.port, ssl=self.context)
        reader, writer = await asyncio.open_connection(proxy.host, proxy.port)
        try:
            await _open_tunnel(reader, writer, target)
            await writer.start_tls(self.context, server_hostname=target.host)
        except BaseException:
            writer.transport.abort()
            raise
        return reader, writer


def proxy_for(host: str, environment: Mapping[str, str]) -> Address | None:
    """Return the proxy for a host, or None if the connection is direct."""
    url = _first_value(environment, _PROXY_VARIABLES)
    if not url or _is_exempt(host, _first_value(environment, _EXEMPTION_VARIABLES)):
        return None
    parts = urlsplit(url if "://" in url else f"http://{url}")
    return Address(parts.hostname or "", parts.port or _DEFAULT_PORT)


def _first_value(environment: Mapping[str, str], names: tuple[str, ...]) -> str:
    """An empty variable counts as unset. The values are never merged."""
    return next((environment[name] for name in names if environment.get(name)), "")


def _is_exempt(host: str, exemptions: str) -> bool:
    if exemptions == "*":
        return True
    entries = [one.strip() for one in exemptions.split(",")]
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        name = host.removesuffix(".").lower()
        domains = (one.removeprefix(".").removesuffix(".").lower() for one in entries)
        return any(name == domain or name.endswith(f".{domain}") for domain in domains)
    return any(_contains(one, address) for one in entries)


def _contains(entry: str, address: ipaddress.IPv4Address | ipaddress.IPv6Address) -> bool:
    try:
        return address in ipaddress.ip_network(entry, strict=False)
    except ValueError:
        return False


async def _open_tunnel(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, target: Address) -> None:
    writer.write(f"CONNECT {target} HTTP/1.1\r\nHost: {target}\r\n\r\n".encode())
    status = await reader.readline()
    while (await reader.readline()).strip():
        pass
    if status.split()[1:2] != [b"200"]:
        raise ConnectionRefusedError("the proxy refused the tunnel")
