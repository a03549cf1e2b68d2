"""Reuses connections between polls of a node that follow each other closely.

A TLS handshake costs both sides more than all the requests of a poll, and during a rollout the operator polls each node
three times a second. Reuse is safe because CCF forwards none of these requests to the primary. After one forwarded
request, CCF would forward every later request on that connection.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from ccf_operator.ccf.http import NodeConnection
from ccf_operator.ccf.pinned_tls import PeerIdentity

MAX_CONNECTION_AGE = 2.0
"""The maximum age, in seconds, at which a connection is still reused for a new poll.

The limit is short because an open connection hides two changes: a renewed node certificate, and a firewall that has
started to block new connections.
"""


@dataclass
class _Idle:
    connection: NodeConnection
    expiry: asyncio.TimerHandle


class ConnectionPool:
    """Keeps at most one idle connection for each node of a network.

    All connections expire at the same time. Otherwise, just after a firewall starts to block traffic, a reconcile would
    reach only some nodes, and the operator would route clients away from healthy ones.
    """

    def __init__(self, longest_use: float = MAX_CONNECTION_AGE) -> None:
        self._longest_use = longest_use
        self._until = -math.inf
        self._idle: dict[tuple[str, int, str | None], _Idle] = {}

    @contextmanager
    def connection(self, host: str, port: int, identity: PeerIdentity) -> Iterator[NodeConnection]:
        """Yield a connection to the node at host:port for the caller's exclusive use.

        The pool keeps the connection if the node proved its ID and no exception was raised. Only a caller that expects
        the same node ID gets it again.
        """
        loop = asyncio.get_running_loop()
        if loop.time() >= self._until:
            self._until = loop.time() + self._longest_use
        connection, until = NodeConnection(host, port, identity), self._until
        if (idle := self._idle.pop((host, port, identity.expected), None)) is not None:
            idle.expiry.cancel()
            connection.take_over(idle.connection)
            until = idle.expiry.when()
        try:
            yield connection
        except BaseException:
            connection.close()
            raise
        key = (host, port, identity.proven)
        if identity.proven is None or key in self._idle or loop.time() >= until:
            connection.close()
        else:
            self._idle[key] = _Idle(connection, loop.call_at(until, lambda: self._idle.pop(key).connection.close()))


NO_REUSE = ConnectionPool(longest_use=0)
"""A pool for one-time requests. It closes each connection after use."""
