"""Connects a member to the service at a URL.

A connection proves only that the peer belongs to the service that the peer itself reports. The caller must compare
`summary.identity` with an identity that it trusts. Host names and validity periods are not checked, because keys
identify the nodes, and members must still be able to act after the certificates expire.
"""

from __future__ import annotations

import re
from collections.abc import AsyncIterator, Collection, Iterable, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager

import httpx

from ccf_operator.ccf.dialing import SAMPLES, OtherPeer, Route, note_reached, routes_to
from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError
from ccf_operator.ccf.governance.transport import ProvenTransport
from ccf_operator.ccf.overload import BRIEF, Patience
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.inputs.user_text import BadInput
from ccf_operator.member.errors import AccessError, Incomplete, RolledBack, Unreachable, Untrusted
from ccf_operator.member.records import Summary
from ccf_operator.member.responses import parse_summary
from ccf_operator.model.identity import BadCertificate, endorsed_by, node_id

__all__ = ["AccessError", "Connection", "Incomplete", "RolledBack", "Unreachable", "Untrusted", "connect", "parse_url"]

TIMEOUT = 10.0
_MOST_FAILED_NODES = 3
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
    except httpx.InvalidURL, ValueError:
        raise BadInput("the URL has an invalid host", fix) from None
    if url.port is not None and not 0 < url.port < 65536:
        raise BadInput("the URL's port is not between 1 and 65535", fix)
    return f"https://{url.netloc.decode()}"


class _NoOtherNode(Exception):
    """The address leads only to nodes that have just failed."""


class Peers:
    """Decides which peers can receive requests. Initially, only the first peer that completes a handshake can.

    That peer is none of `failed`. It is `avoid` only if the address seems to lead to no other node.
    """

    def __init__(self, failed: Collection[str] = (), avoid: str | None = None) -> None:
        self._failed, self._avoid, self._skipped = failed, avoid, 0
        self.admitted: frozenset[str] | None = None
        self.service: str | None = None
        """The certificate (PEM) of the service that must endorse each peer, once it is known."""
        self.answered = False
        """Whether any peer has completed a handshake."""
        self.certificate: bytes | None = None
        """The certificate (DER) of the peer that was admitted last."""
        self.node_id: str | None = None
        """The ID of that peer."""

    def admit(self, certificate: bytes | None) -> None:
        """Check the certificate (DER) of a finished handshake."""
        self.answered = True
        try:
            found = node_id(certificate or b"")
        except BadCertificate as error:
            raise OtherPeer from error
        assert certificate is not None
        if self.admitted is None:
            if found in (*self._failed, self._avoid) and self._skipped < SAMPLES:
                self._skipped += 1
                raise OtherPeer
            if found in self._failed:
                raise _NoOtherNode
            self.admitted = frozenset({found})
        if found not in self.admitted or (self.service is not None and not endorsed_by(certificate, self.service)):
            raise OtherPeer
        self.certificate, self.node_id = certificate, found


class Connection:
    """A client for one service. `summary` describes the service when the connection was made or last read.

    `client` sends requests only to admitted nodes that the service endorses, and never follows a redirect. It raises
    GovernanceError with status 0 if it cannot reach such a node.
    """

    def __init__(self, url: str, summary: Summary, client: GovernanceClient, peers: Peers, route: Route) -> None:
        self.url, self.summary, self.client, self._peers, self.route = url, summary, client, peers, route

    @property
    def node_id(self) -> str:
        """The node that received the last request."""
        assert self._peers.node_id is not None
        return self._peers.node_id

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
async def connect(
    url: str,
    *,
    timeout: float = TIMEOUT,  # noqa: ASYNC109
    avoid: str | None = None,
    route: Route | None = None,
    patience: Patience = BRIEF,
) -> AsyncIterator[Connection]:
    """Find out which service responds at `url`. `timeout` limits each request of the connection, in seconds.

    If a node does not describe its service, another node is tried. Other nodes are preferred to the one with the ID
    `avoid`. `patience` applies to each request that an overloaded node refuses. Raises BadInput, or the first
    Unreachable or Untrusted.
    """
    url = parse_url(url)
    connection = await _find_node(url, [route] if route else routes_to(url), timeout, avoid, patience)
    note_reached(url, connection.route)
    async with connection.client:
        yield connection


async def _find_node(
    url: str, routes: Iterable[Route], limit: float, avoid: str | None, patience: Patience
) -> Connection:
    errors: list[AccessError] = []
    for route in routes:
        failed: list[str] = []
        while len(failed) < min(_MOST_FAILED_NODES, route.attempts):
            peers = Peers(failed, None if failed else avoid)
            try:
                return await _identify(url, route, limit, peers, patience)
            except (Unreachable, Untrusted) as error:
                errors.append(error)
            except _NoOtherNode:
                break
            if peers.node_id is None:
                break
            failed.append(peers.node_id)
    raise errors[0]


async def _identify(url: str, route: Route, limit: float, peers: Peers, patience: Patience) -> Connection:
    transport = ProvenTransport(peers, limit, lambda: peers.node_id in (peers.admitted or ()), route)
    client = GovernanceClient(url.removeprefix("https://"), None, timeout=limit, transport=transport, patience=patience)
    async with AsyncExitStack() as on_failure:
        on_failure.push_async_exit(client)
        try:
            body = await client.get("/node/network")
            assert peers.node_id is not None
            summary = parse_summary(body, peers.node_id)
        except (GovernanceError, Unreadable) as error:
            raise Unreachable(
                f"no CCF service responds at {url}{' through the proxy or directly' if route.proxy else ''}: {error}",
                answered=peers.answered,
            ) from error
        if not endorsed_by(peers.certificate or b"", summary.identity.certificate):
            raise Untrusted(
                f"the TLS certificate at {url} was not issued by the service that responds there. A proxy may be "
                "terminating TLS, or the address may lead to a node's self-signed interface"
            )
        peers.service = summary.identity.certificate
        on_failure.pop_all()
    return Connection(url, summary, client, peers, route)
