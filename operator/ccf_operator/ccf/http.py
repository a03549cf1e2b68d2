"""A minimal HTTP client for requests to one CCF node, and the errors that these requests can raise."""

from __future__ import annotations

import asyncio
import socket
import ssl
from contextlib import suppress
from typing import NamedTuple
from urllib.parse import quote

import httptools

from ccf_operator.ccf import response_parsing
from ccf_operator.ccf.pinned_tls import PeerIdentity, handshake_only
from ccf_operator.inputs import limits
from ccf_operator.model import names
from ccf_operator.model.identity import BadCertificate
from ccf_operator.model.text import printable_line

REUSED_CONNECTION_TIMEOUT = 1.0
"""How long to wait for the first response on a reused connection, which a firewall or proxy may have dropped."""
CONNECTION_FAILURES = (OSError, BadCertificate, httptools.HttpParserError, httptools.HttpParserUpgrade)
"""The errors that mean that a node did not respond."""


class Response(NamedTuple):
    """The status code and the body of a node's response."""

    status: int
    text: bytes

    def json(self) -> object:
        """Parse the body. Raises Unreadable if it is not JSON."""
        try:
            return limits.load_json(self.text, "the answer")
        except limits.LimitExceeded as error:
            raise response_parsing.Unreadable(str(error)) from error
        except ValueError as error:
            raise response_parsing.Unreadable("the body is not JSON") from error


def answer_limit(path: str) -> limits.Limit:
    """Return the limit for a node's answer to a request for `path`."""
    return limits.GOVERNANCE_ANSWER if path.startswith("/gov/") else limits.NODE_ANSWER


class NodeConnection:
    """Sends requests to the node at host:port, one at a time. `identity` verifies each connection before it is used.

    `host` is an IP address, or a name with an IPv4 address. The operator polls nodes continuously, and sends thousands
    of short requests during a rollout. This class exists because `httpx` would spend two fifths of the operator's CPU
    time on them.
    """

    def __init__(self, host: str, port: int, identity: PeerIdentity) -> None:
        self._host, self._port, self._identity = host, port, identity
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None
        self._certificate: bytes | None = None
        """The certificate (DER) that the peer presented in the handshake."""
        self._is_taken_over = False
        """Whether the connection is reused and the node has not responded on it yet."""

    def take_over(self, earlier: NodeConnection) -> None:
        """Move the open connection of `earlier`, which leads to the same node, into this object.

        Do this only for requests that are safe to repeat, because a request that fails on the reused connection is sent
        again on a new one. An open connection does not prove that the node is alive, so `identity` records the node as
        reached only after the first response.
        """
        self._streams, self._certificate, self._is_taken_over = earlier._streams, earlier._certificate, True
        earlier._streams = None

    @property
    def is_open(self) -> bool:
        """Whether a connection exists and the node has not closed it."""
        return self._streams is not None and not self._streams[0].at_eof() and not self._streams[1].is_closing()

    async def open(self) -> None:
        """Connect, unless the connection is already open. Raises UnexpectedNodeId and CONNECTION_FAILURES."""
        if self.is_open:
            return
        self.close()
        plain = socket.socket(socket.AF_INET6 if ":" in self._host else socket.AF_INET, proto=socket.IPPROTO_TCP)
        try:
            plain.setblocking(False)
            await asyncio.get_running_loop().sock_connect(plain, (self._host, self._port))
        except BaseException:
            plain.close()
            raise
        self._identity.connect()
        reader, writer = await asyncio.open_connection(sock=plain, ssl=handshake_only(), server_hostname="")
        try:
            tls: ssl.SSLObject | None = None if writer.is_closing() else writer.get_extra_info("ssl_object")
            if tls is None:
                raise ConnectionResetError
            self._certificate = tls.getpeercert(binary_form=True)
            self._identity.admit(self._certificate)
        except BaseException:
            writer.transport.abort()
            raise
        self._streams = reader, writer

    async def get(self, path: str) -> Response:
        """Send a GET request. Raises the same errors as `request`."""
        answer = await self.request("GET", path)
        if answer.status == 500 and b"SessionConsistencyLost" in answer.text:
            # The view changed. CCF closes this connection, and a new one works (CCF facts §1).
            self.close()
            answer = await self.request("GET", path)
        return answer

    async def request(self, method: str, path: str) -> Response:
        """Send a request without a body. Raises UnexpectedNodeId, CONNECTION_FAILURES, and Unreadable if oversized."""
        if self._is_taken_over and self.is_open:
            with suppress(*CONNECTION_FAILURES):  # retry on a new connection, which gives a more precise error
                async with asyncio.timeout(REUSED_CONNECTION_TIMEOUT):
                    answer = await self._round_trip(method, path)
                self._is_taken_over = False
                self._identity.connect()
                self._identity.admit(self._certificate)
                return answer
        await self.open()
        return await self._round_trip(method, path)

    async def _round_trip(self, method: str, path: str) -> Response:
        assert self._streams is not None
        reader, writer = self._streams
        # Paths contain IDs that came from nodes, so they must be quoted.
        target, host = quote(path, safe="/:?=", errors="replace"), names.authority(self._host, self._port)
        writer.write(f"{method} {target} HTTP/1.1\r\nhost: {host}\r\ncontent-length: 0\r\n\r\n".encode())
        try:
            return await read_response(reader, answer_limit(path))
        except BaseException:  # the rest of this response would be mistaken for the next one
            self.close()
            raise

    def close(self) -> None:
        """Close the connection immediately. The next request opens a new one."""
        if self._streams is not None:
            self._streams[1].transport.abort()
        self._streams, self._is_taken_over = None, False


class _Message:
    """Collects a response as `httptools` parses it. The parser calls these methods by name."""

    def __init__(self) -> None:
        self.body = bytearray()
        self.is_complete = False

    def on_body(self, piece: bytes) -> None:
        self.body += piece

    def on_message_complete(self) -> None:
        self.is_complete = True


async def read_response(reader: asyncio.StreamReader, limit: limits.Limit) -> Response:
    """Read one response. Its headers count towards `limit`. Raises Unreadable and CONNECTION_FAILURES."""
    message, received = _Message(), 0
    parser = httptools.HttpResponseParser(message)
    while not message.is_complete:
        if not (piece := await reader.read(limits.MIB)):
            raise ConnectionResetError("the connection was closed before the answer was complete")
        if (received := received + len(piece)) > limit.maximum:
            raise response_parsing.Unreadable(str(limit.exceeded("the answer")))
        parser.feed_data(piece)
    return Response(parser.get_status_code(), bytes(message.body))


def refusal(answer: Response) -> str:
    """Describe an unexpected response as a phrase with its status code and the start of its body."""
    return f"status {answer.status}: {printable_line(answer.text[:200].decode(errors='replace'), 200)}"


def why(error: BaseException) -> str:
    """Describe an exception as its type followed by its message."""
    text = str(error)
    return f"{type(error).__name__}: {text}" if text else type(error).__name__
