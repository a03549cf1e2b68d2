"""Servers on a loopback address that stand between a member and the nodes, or in place of them."""

import asyncio
import itertools
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from pathlib import Path

from contract.sandbox import UNVERIFIED
from support.consortium.members import generate_operator_member

Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Awaitable[None]]


@asynccontextmanager
async def serve(handler: Handler, tls: ssl.SSLContext | None = None) -> AsyncIterator[str]:
    """Run `handler` for each connection, and yield the server's URL."""
    tasks = []

    async def handle(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            with suppress(OSError):
                await handler(reader, writer)
        finally:
            writer.close()

    server = await asyncio.start_server(
        lambda reader, writer: tasks.append(asyncio.create_task(handle(reader, writer))), "127.0.0.1", 0, ssl=tls
    )
    try:
        yield f"https://127.0.0.1:{server.sockets[0].getsockname()[1]}"
    finally:
        server.close()
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


def load_balancer(addresses: Sequence[str], tls: ssl.SSLContext | None = None) -> AbstractAsyncContextManager[str]:
    """Forward each connection to the next address in turn. With `tls`, terminate TLS and encrypt again."""
    turns = itertools.cycle(addresses)
    return forwarder(lambda: next(turns), tls)


def forwarder(target: Callable[[], str], tls: ssl.SSLContext | None = None) -> AbstractAsyncContextManager[str]:
    """Forward each connection to the address that `target` returns at that time."""

    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await relay(reader, writer, target(), UNVERIFIED if tls else None)

    return serve(forward, tls)


async def relay(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, address: str, tls: ssl.SSLContext | None = None
) -> None:
    """Copy data in both directions between a client and `address`."""
    host, _, port = address.rpartition(":")
    node_reader, node_writer = await asyncio.open_connection(host, port, ssl=tls)
    await asyncio.gather(_copy(reader, node_writer), _copy(node_reader, writer))


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    try:
        while data := await reader.read(65536):
            writer.write(data)
    finally:
        writer.transport.abort()


def self_signed(directory: Path) -> ssl.SSLContext:
    """Return a server's TLS context with a new self-signed certificate."""
    keys = generate_operator_member("proxy")
    (directory / "proxy.pem").write_text(keys.certificate_pem + keys.key_pem)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(directory / "proxy.pem")
    return context
