"""The kubelet's TLS endpoint from which the API server reads `pods/log`."""

import asyncio
import ssl
from collections.abc import Callable
from pathlib import Path

from support.consortium.members import generate_operator_member

Logs = Callable[[str, str], str | None]
"""Takes a pod name and a container name, and returns the container's output, or None if there is no such container."""


async def serve_logs(address: str, logs: Logs, directory: Path) -> asyncio.Server:
    """Serve `/containerLogs/NAMESPACE/POD/CONTAINER` on a free port of `address`."""
    identity, own = generate_operator_member("kubelet"), directory / "kubelet.pem"
    own.write_text(identity.key_pem + identity.certificate_pem)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(own)

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        head = (await reader.readuntil(b"\r\n\r\n")).decode()
        path = head.split()[1].partition("?")[0]
        _, kind, _, pod, container = path.split("/")
        text = logs(pod, container) if kind == "containerLogs" else None
        status, body = ("200 OK", text.encode()) if text is not None else ("404 Not Found", b"no such container")
        fields = f"Content-Type: text/plain\r\nContent-Length: {len(body)}\r\nConnection: close"
        writer.write(f"HTTP/1.1 {status}\r\n{fields}\r\n\r\n".encode() + body)
        await writer.drain()
        writer.close()

    return await asyncio.start_server(answer, address, 0, ssl=tls)
