"""Connections that serve the next polls of a node, too, where those follow each other closely.

A handshake costs both ends more than all the questions of a poll, and in a rollout each node is polled three times a
second. None of those questions is passed on to the primary, after which CCF would pass on all of a connection's.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from ccf_operator.ccf.http import NodeConnection
from ccf_operator.ccf.pinned_tls import PeerIdentity

LONGEST_USE = 2.0
"""Seconds, at most, after a connection was made within which polls may begin on it. For so long a renewed
certificate goes unnoticed, and so does a firewall that lets only connections through that it knows."""


@dataclass
class _Idle:
    connection: NodeConnection
    expiry: asyncio.TimerHandle


class ConnectionPool:
    """At most one idle connection for each node of a network.

    All close by themselves, and together. Else, behind a firewall that has just been closed, a pass would hear some
    nodes and not the others, and clients would be led away from nodes that are well.
    """

    def __init__(self, longest_use: float = LONGEST_USE) -> None:
        self._longest_use = longest_use
        self._until = -math.inf
        self._idle: dict[tuple[str, int, str | None], _Idle] = {}

    @contextmanager
    def connection(self, host: str, port: int, identity: PeerIdentity) -> Iterator[NodeConnection]:
        """One to the node at host:port, for the caller alone. It is kept if the node has proven its id, and nothing
        was raised; only who expects that very id gets it again."""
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
"""For who asks once: each connection is closed after its use."""
