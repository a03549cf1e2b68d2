"""TLS connections to a CCF node that carry no data until the peer proves its node ID.

Standard certificate checks do not work here. A node's certificate is self-signed or signed by a service that may still
be unknown, it may be expired, and it names a host that the operator does not use. A node is identified by its key
instead. The handshake proves that the peer holds the key of its certificate, and this module checks that key on the
same connection, before the first request.
"""

# ruff: noqa: ASYNC109 — the timeouts are part of httpcore's interface

from __future__ import annotations

import ssl
from collections.abc import AsyncIterator, Iterable
from datetime import datetime
from functools import cache
from typing import Protocol, cast

import httpcore
import httpx

from ccf_operator.ccf.dialing import PersistentBackend
from ccf_operator.model.identity import BadCertificate, der_expires_at, endorsed_by, node_id


class UnexpectedNodeId(Exception):
    """The peer proved a node ID other than the expected one."""

    def __init__(self, expected: str, found: str) -> None:
        super().__init__(f"expected node {expected[:8]}, found node {found[:8]}")
        self.expected = expected
        self.found = found


class NotEndorsed(Exception):
    """The peer's certificate was not issued by the service."""


class Admission(Protocol):
    """Decides whether a connection can be used with a peer."""

    def connect(self) -> None:
        """Record that a TCP connection was established to a peer that is not verified yet."""

    def admit(self, certificate: bytes | None) -> None:
        """Check the peer's certificate (DER). Raises UnexpectedNodeId, NotEndorsed or BadCertificate."""


class PeerIdentity:
    """The node ID that a peer must prove. If `expected` is None, the first peer's ID becomes the expected one."""

    def __init__(self, expected: str | None) -> None:
        self.expected = expected
        self.connected = False
        self.proven: str | None = None
        self.certificate_expires_at: datetime | None = None

    def connect(self) -> None:
        """Record that a TCP connection was established."""
        self.connected = True

    def admit(self, certificate: bytes | None) -> None:
        """Check the certificate (DER) of a finished handshake. Raises UnexpectedNodeId, BadCertificate."""
        if certificate is None:
            raise BadCertificate("the peer sent no certificate")
        found = node_id(certificate)
        if self.expected is None:
            self.expected = found
        if found != self.expected:
            raise UnexpectedNodeId(self.expected, found)
        self.proven, self.certificate_expires_at = found, der_expires_at(certificate)


class EndorsedPeer:
    """Accepts one node, and only with a certificate that the given service (PEM) issued.

    Use it for the Service-endorsed interface. An accepted peer holds the node's key, and the service has endorsed it.
    """

    def __init__(self, service_certificate: str, expected_node_id: str) -> None:
        self._service = service_certificate
        self._peer = PeerIdentity(expected_node_id)

    def connect(self) -> None:
        """Record that a TCP connection was established."""
        self._peer.connect()

    def admit(self, certificate: bytes | None) -> None:
        """Check the certificate (DER) of a finished handshake. Raises UnexpectedNodeId, NotEndorsed, BadCertificate."""
        self._peer.admit(certificate)
        assert certificate is not None
        if not endorsed_by(certificate, self._service):
            raise NotEndorsed(f"node {self._peer.proven} presented a certificate from another service")


class ProvenTransport(httpx.AsyncBaseTransport):
    """An httpx transport that uses one connection at a time. `identity` verifies each one before it is used."""

    def __init__(self, identity: Admission) -> None:
        self._pool = httpcore.AsyncConnectionPool(
            ssl_context=handshake_only(),
            max_connections=1,
            network_backend=_CheckingBackend(identity),
        )

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        answer = await self._pool.handle_async_request(
            httpcore.Request(
                method=request.method,
                url=httpcore.URL(
                    scheme=request.url.raw_scheme,
                    host=request.url.raw_host,
                    port=request.url.port,
                    target=request.url.raw_path,
                ),
                headers=request.headers.raw,
                content=request.stream,
                extensions=request.extensions,
            )
        )
        return httpx.Response(answer.status, headers=answer.headers, stream=_Body(answer))

    async def aclose(self) -> None:
        await self._pool.aclose()


async def open_proven(url: httpx.URL, identity: Admission) -> httpcore.AsyncNetworkStream:
    """Return a TLS stream to a peer that `identity` admits. Raises its errors and httpcore's.

    The caller limits the time.
    """
    host, context = url.raw_host.decode(), handshake_only()
    context.set_alpn_protocols(["http/1.1"])
    plain = await _CheckingBackend(identity).connect_tcp(host, url.port or 443)
    try:
        return await plain.start_tls(context, host)
    except BaseException:
        await plain.aclose()
        raise


class _Body(httpx.AsyncByteStream):
    def __init__(self, answer: httpcore.Response) -> None:
        self._answer = answer

    def __aiter__(self) -> AsyncIterator[bytes]:
        return self._answer.aiter_stream()

    async def aclose(self) -> None:
        await self._answer.aclose()


class _CheckingBackend(httpcore.AsyncNetworkBackend):
    def __init__(self, identity: Admission) -> None:
        self._identity = identity
        self._real = PersistentBackend()

    async def connect_tcp(
        self,
        host: str,
        port: int,
        timeout: float | None = None,
        local_address: str | None = None,
        socket_options: Iterable[httpcore.SOCKET_OPTION] | None = None,
    ) -> httpcore.AsyncNetworkStream:
        stream = await self._real.connect_tcp(host, port, timeout, local_address, socket_options)
        self._identity.connect()
        return _Unproven(stream, self._identity)

    async def sleep(self, seconds: float) -> None:
        await self._real.sleep(seconds)


class _Unproven(httpcore.AsyncNetworkStream):
    """A TCP stream that allows only a TLS handshake."""

    def __init__(self, stream: httpcore.AsyncNetworkStream, identity: Admission) -> None:
        self._stream = stream
        self._identity = identity

    async def start_tls(
        self, ssl_context: ssl.SSLContext, server_hostname: str | None = None, timeout: float | None = None
    ) -> httpcore.AsyncNetworkStream:
        stream = await self._stream.start_tls(ssl_context, server_hostname, timeout)
        try:
            tls = cast(ssl.SSLObject, stream.get_extra_info("ssl_object"))
            self._identity.admit(tls.getpeercert(binary_form=True))
        except BaseException:
            await stream.aclose()
            raise
        return stream

    async def read(self, max_bytes: int, timeout: float | None = None) -> bytes:
        raise httpcore.UnsupportedProtocol("cannot read before the peer is verified")

    async def write(self, buffer: bytes, timeout: float | None = None) -> None:
        raise httpcore.UnsupportedProtocol("cannot send before the peer is verified")

    async def aclose(self) -> None:
        await self._stream.aclose()


@cache
def handshake_only() -> ssl.SSLContext:
    """Return a TLS context without peer verification. The caller must verify the peer before it sends any data."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    # PeerIdentity decides instead; the handshake still proves possession of the key.
    context.verify_mode = ssl.CERT_NONE
    return context
