"""Requests to one CCF node, and how they fail: what everything that asks a node rests on."""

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
from ccf_operator.model import limits, names
from ccf_operator.model.identity import BadCertificate
from ccf_operator.model.text import printable_line

TAKEN_OVER_SECONDS = 1.0
"""How long the first answer on a connection of an earlier use is waited for: a firewall or proxy may have lost it."""
CONNECTION_FAILURES = (OSError, BadCertificate, httptools.HttpParserError, httptools.HttpParserUpgrade)
"""How a node fails to answer."""


class Response(NamedTuple):
    """What a node answered."""

    status: int
    text: bytes

    def json(self) -> object:
        """The body. Raises Unreadable if it is not JSON."""
        try:
            return limits.load_json(self.text, "the answer")
        except limits.LimitExceeded as error:
            raise response_parsing.Unreadable(str(error)) from error
        except ValueError as error:
            raise response_parsing.Unreadable("not JSON") from error


def answer_limit(path: str) -> limits.Limit:
    """Return the limit for a node's answer to a request for `path`."""
    return limits.GOVERNANCE_ANSWER if path.startswith("/gov/") else limits.NODE_ANSWER


class NodeConnection:
    """Requests to the node at host:port, one at a time; `identity` admits each connection before it is used.

    `host` is an IP address, or a name that has one of IPv4. Nodes are asked thousands of short questions in a rollout,
    and all the time at rest: with `httpx` those took two fifths of the operator's processor time.
    """

    def __init__(self, host: str, port: int, identity: PeerIdentity) -> None:
        self._host, self._port, self._identity = host, port, identity
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None
        self._certificate: bytes | None = None
        """What the peer showed in the handshake (DER)."""
        self._is_taken_over = False
        """Whether the connection is of an earlier use, and the node has not been heard on it since."""

    def take_over(self, earlier: NodeConnection) -> None:
        """Go on with the connection of an earlier use, to the node that is expected now, for requests that may be
        repeated. That it is open proves nothing: `identity` learns of it with the first answer."""
        self._streams, self._certificate, self._is_taken_over = earlier._streams, earlier._certificate, True
        earlier._streams = None

    @property
    def is_open(self) -> bool:
        """Whether there is a connection that the node has not closed."""
        return self._streams is not None and not self._streams[0].at_eof() and not self._streams[1].is_closing()

    async def open(self) -> None:
        """Connect, unless it is open. Raises NotTheNode and CONNECTION_FAILURES."""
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
        """GET. Raises what `request` does."""
        answer = await self.request("GET", path)
        if answer.status == 500 and b"SessionConsistencyLost" in answer.text:
            # The view changed under the connection; CCF closes it, and the next one is good (CCF facts §1).
            self.close()
            answer = await self.request("GET", path)
        return answer

    async def request(self, method: str, path: str) -> Response:
        """One request without a body. Raises Unreadable for an answer without end, NotTheNode, CONNECTION_FAILURES."""
        if self._is_taken_over and self.is_open:
            with suppress(*CONNECTION_FAILURES):  # a new connection tells better what has become of the node
                async with asyncio.timeout(TAKEN_OVER_SECONDS):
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
        # Paths hold ids that nodes have told.
        target, host = quote(path, safe="/:?=", errors="replace"), names.authority(self._host, self._port)
        writer.write(f"{method} {target} HTTP/1.1\r\nhost: {host}\r\ncontent-length: 0\r\n\r\n".encode())
        try:
            return await read_response(reader, answer_limit(path))
        except BaseException:  # what is left of this answer would pass for the next
            self.close()
            raise

    def close(self) -> None:
        """End the connection at once; the next request makes another."""
        if self._streams is not None:
            self._streams[1].transport.abort()
        self._streams, self._is_taken_over = None, False


class _Message:
    """What `httptools` has parsed of a response; it calls these methods by their names."""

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
    """An answer that is none of those expected, in a sentence."""
    return f"status {answer.status}: {printable_line(answer.text[:200].decode(errors='replace'), 200)}"


def why(error: BaseException) -> str:
    """An exception in a sentence."""
    text = str(error)
    return f"{type(error).__name__}: {text}" if text else type(error).__name__
