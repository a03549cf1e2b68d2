"""Connects a member to the service at a URL.

A connection proves only that the peer belongs to the service that the peer itself reports. The caller must compare
`summary.identity` with an identity that it trusts. Host names and validity periods are not checked, because keys
identify the nodes, and members must still be able to act after the certificates expire.
"""

from __future__ import annotations

import re
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import asynccontextmanager, contextmanager

import httpx

from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError
from ccf_operator.ccf.governance.transport import OtherPeer, ProvenTransport
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.errors import AccessError, Incomplete, RolledBack, Unreachable, Untrusted
from ccf_operator.member.records import Summary
from ccf_operator.member.responses import parse_summary
from ccf_operator.model.identity import BadCertificate, endorsed_by, node_id

__all__ = ["AccessError", "Connection", "Incomplete", "RolledBack", "Unreachable", "Untrusted", "connect", "parse_url"]

TIMEOUT = 10.0
_URL = re.compile(r"https://(?:(?:[\w-]{1,63}\.)*[\w-]{1,63}\.?|\[[0-9a-f:.]+\])(?::[0-9]{1,5})?/?", re.IGNORECASE)


def parse_url(text: str) -> str:
    """Return a service's URL as `https://HOST` or `https://HOST:PORT`. Raises BadInput."""
    fix = "Specify it as https://HOST:PORT, such as https://bank.example.com:8080"
    if not text.lower().startswith("https://"):
        raise BadInput("the URL does not start with https://", fix)
    if not _URL.fullmatch(text):
        raise BadInput("the URL must have a host and an optional port, and no user name, path or query", fix)
    try:
        url = httpx.URL(text)
        _ = url.host  # an invalid internationalized name fails only when it is decoded
    except (httpx.InvalidURL, ValueError):
        raise BadInput("the URL has an invalid host", fix) from None
    if url.port is not None and not 0 < url.port < 65536:
        raise BadInput("the URL's port is not between 1 and 65535", fix)
    return f"https://{url.netloc.decode()}"


class Peers:
    """Decides which peers can receive requests. Initially, only the first peer that completes a handshake can."""

    def __init__(self) -> None:
        self.admitted: frozenset[str] | None = None
        self.service: str | None = None
        """The certificate (PEM) of the service that must endorse each peer, once it is known."""
        self.answered = False
        """Whether any peer has completed a handshake."""
        self.certificate: bytes | None = None
        """The certificate (DER) of the peer that was admitted last."""
        self.node_id: str | None = None
        """The ID of that peer."""

    def connect(self) -> None:
        """Ignore a TCP connection, which a load balancer accepts even if it has no nodes."""

    def admit(self, certificate: bytes | None) -> None:
        """Check the certificate (DER) of a finished handshake."""
        self.answered = True
        try:
            found = node_id(certificate or b"")
        except BadCertificate as error:
            raise OtherPeer from error
        assert certificate is not None
        if self.admitted is None:
            self.admitted = frozenset({found})
        if found not in self.admitted or (self.service is not None and not endorsed_by(certificate, self.service)):
            raise OtherPeer
        self.certificate, self.node_id = certificate, found


class Connection:
    """A client for one service. `summary` describes the service when the connection was made or last read.

    `client` sends requests only to admitted nodes that the service endorses, and never follows a redirect. It raises
    GovernanceError with status 0 if it cannot reach such a node.
    """

    def __init__(self, url: str, summary: Summary, client: GovernanceClient, peers: Peers) -> None:
        self.url, self.summary, self.client, self._peers = url, summary, client, peers

    @property
    def node_id(self) -> str:
        """The node that received the last request."""
        assert self._peers.node_id is not None
        return self._peers.node_id

    @property
    def peer_certificate(self) -> bytes | None:
        """The certificate (DER) of the node that received the last request."""
        return self._peers.certificate

    def admit_only(self, node_ids: Iterable[str]) -> None:
        """Send later requests only to these nodes. Initially, only `summary.node_id` is admitted."""
        self._peers.admitted = frozenset(node_ids)

    @contextmanager
    def same_node(self) -> Iterator[None]:
        """Send the requests of this block only to the node that received the last request."""
        admitted = self._peers.admitted or frozenset()
        self.admit_only(admitted & {self.node_id})
        try:
            yield
        finally:
            self.admit_only(admitted)


@asynccontextmanager
async def connect(url: str, *, timeout: float = TIMEOUT) -> AsyncIterator[Connection]:  # noqa: ASYNC109
    """Find out which service responds at `url`. `timeout` limits each request of the connection, in seconds.

    Raises BadInput, Unreachable or Untrusted.
    """
    url, peers = parse_url(url), Peers()
    transport = ProvenTransport(peers, timeout, lambda: peers.node_id in (peers.admitted or ()))
    async with GovernanceClient(url.removeprefix("https://"), None, timeout=timeout, transport=transport) as client:
        try:
            body = await client.get("/node/network")
            assert peers.node_id is not None
            summary = parse_summary(body, peers.node_id)
        except (GovernanceError, Unreadable) as error:
            raise Unreachable(
                f"no CCF service responds at {url}: {error}",
                answered=peers.answered,
                peer_certificate=peers.certificate,
            ) from error
        if not endorsed_by(peers.certificate or b"", summary.identity.certificate):
            raise Untrusted(
                f"the TLS certificate at {url} was not issued by the service that responds there. A proxy may be "
                "terminating TLS, or the address may lead to a node's self-signed interface"
            )
        peers.service = summary.identity.certificate
        yield Connection(url, summary, client, peers)
