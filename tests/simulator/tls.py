"""TLS for a node's interfaces. An interface without a certificate yet closes its connections (CCF facts §1)."""

import _ssl  # noqa: PLC2701 - links the OpenSSL library that the ssl module uses
import asyncio
import contextlib
import ctypes
import json
import os
import socket
import ssl
from collections.abc import Awaitable, Callable

from simulator.config import Address

Session = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


def server_context(certificate_pem: bytes, key_pem: bytes) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    _accept_any_client(context)
    _load(context, certificate_pem, key_pem)
    return context


_ACCEPT = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p)(lambda _store, _argument: 1)


def _accept_any_client(context: ssl.SSLContext) -> None:
    """Request a client certificate and accept any, as CCF does. The handshake still proves possession of its key.

    The ssl module cannot skip the verification of the chain, so this calls OpenSSL. In CPython, the first field of an
    SSLContext is its SSL_CTX pointer.
    """
    context.verify_mode = ssl.CERT_OPTIONAL
    pointer = ctypes.c_void_p.from_address(id(context) + object.__basicsize__)
    ctypes.CDLL(getattr(_ssl, "__file__", None)).SSL_CTX_set_cert_verify_callback(pointer, _ACCEPT, None)


def client_context(service_certificate_pem: str) -> ssl.SSLContext:
    """Return a client context that accepts only nodes that the service endorsed, and checks their host names."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=service_certificate_pem)
    return context


def joiner_context(service_certificate_pem: str, certificate_pem: bytes, key_pem: bytes) -> ssl.SSLContext:
    """Like `client_context`, but with a client certificate."""
    context = client_context(service_certificate_pem)
    _load(context, certificate_pem, key_pem)
    return context


def _load(context: ssl.SSLContext, certificate_pem: bytes, key_pem: bytes) -> None:
    # `ssl` reads key pairs only from files. An anonymous in-memory file keeps the key off the disk.
    descriptor = ctypes.CDLL(None).memfd_create(b"identity", 1)  # conda-forge's Python lacks `os.memfd_create`.
    try:
        with os.fdopen(os.dup(descriptor), "wb") as file:
            file.write(certificate_pem + b"\n" + key_pem)
        context.load_cert_chain(f"/proc/self/fd/{descriptor}")
    finally:
        os.close(descriptor)


class Listener:
    """Accepts the connections on one interface. It gets the current TLS context for each connection."""

    def __init__(
        self,
        bind: Address,
        session: Session,
        context: Callable[[], ssl.SSLContext | None],
        *,
        encrypted: bool,
        max_sessions: int,
        soft_limit: int,
        awaits_certificate: bool = False,
    ) -> None:
        self._bind = bind
        self._session = session
        self._context = context
        self._encrypted = encrypted
        self._max_sessions = max_sessions
        self._soft_limit = soft_limit
        self._awaits_certificate = awaits_certificate
        self._socket: socket.socket | None = None
        self._address: Address | None = None
        self._accepting: asyncio.Task[None] | None = None
        self._sessions: set[asyncio.Task[None]] = set()
        self.active = 0
        self.peak = 0

    @property
    def address(self) -> Address:
        """The bound address, with port 0 resolved. It remains available after the listener closes."""
        assert self._address is not None
        return self._address

    def open(self) -> None:
        """Bind the address. Raises OSError if the address is taken."""
        found = socket.getaddrinfo(self._bind.host, self._bind.port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
        family, kind, proto, _, where = found[0]
        self._socket = socket.socket(family, kind, proto)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._socket.bind(where)
        self._address = Address(*self._socket.getsockname()[:2])
        self._socket.setblocking(False)

    def start(self) -> None:
        """Start serving connections, unless the listener awaits its certificate, has started or is closed."""
        assert self._socket is not None
        is_early = self._awaits_certificate and self._encrypted and self._context() is None
        if is_early or self._accepting is not None or self._socket.fileno() < 0:
            return
        self._socket.listen(1024)
        self._accepting = asyncio.ensure_future(self._accept())

    def close(self) -> None:
        if self._accepting is not None:
            self._accepting.cancel()
        for one in list(self._sessions):
            one.cancel()
        if self._socket is not None:
            self._socket.close()

    async def _accept(self) -> None:
        assert self._socket is not None
        loop = asyncio.get_running_loop()
        while True:
            connection, _ = await loop.sock_accept(self._socket)
            task = loop.create_task(self._serve(connection))
            self._sessions.add(task)
            task.add_done_callback(self._sessions.discard)

    async def _serve(self, connection: socket.socket) -> None:
        context = self._context() if self._encrypted else None
        if self.active >= self._max_sessions or (self._encrypted and context is None):
            await _refuse(connection)
            return
        session = _report_busy if self.active >= self._soft_limit else self._session
        self.active += 1
        self.peak = max(self.peak, self.active)
        try:
            await self._run(session, connection, context)
        finally:
            self.active -= 1

    @staticmethod
    async def _run(session: Session, connection: socket.socket, context: ssl.SSLContext | None) -> None:
        loop = asyncio.get_running_loop()
        reader = asyncio.StreamReader(limit=2**20)
        protocol = asyncio.StreamReaderProtocol(reader)
        try:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            transport, _ = await loop.connect_accepted_socket(lambda: protocol, connection, ssl=context)
        except OSError, ssl.SSLError, TimeoutError:
            connection.close()
            return
        writer = asyncio.StreamWriter(transport, protocol, reader, loop)
        try:
            await session(reader, writer)
        finally:
            transport.abort() if asyncio.current_task().cancelling() else transport.close()  # type: ignore[union-attr]


async def _report_busy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Answer 503 after the handshake, without waiting for a request."""
    body = json.dumps({"error": {"code": "SessionCapExhausted", "message": "The interface has too many sessions."}})
    head = f"HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/json\r\ncontent-length: {len(body)}"
    writer.write(f"{head}\r\n\r\n{body}".encode())
    with contextlib.suppress(OSError, TimeoutError):
        # closing with the request unread would reset the connection instead
        async with asyncio.timeout(1):
            await reader.read(65536)


async def _refuse(connection: socket.socket) -> None:
    """Close the connection cleanly, so that the client's handshake sees an end of file."""
    loop = asyncio.get_running_loop()
    with contextlib.suppress(OSError, TimeoutError):
        # closing with the client's hello unread would reset the connection instead
        async with asyncio.timeout(1):
            await loop.sock_recv(connection, 65536)
        connection.shutdown(socket.SHUT_RDWR)
    connection.close()
