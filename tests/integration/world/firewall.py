"""What stands between an operator and the nodes: a network policy, or a pod network that fails."""

from __future__ import annotations

import asyncio
from typing import Any

from ccf_operator.model import names


class Firewall:
    """Lets through what an event loop connects to, or refuses it the nodes."""

    def __init__(self) -> None:
        self.closed = False

    def stand_before(self, loop: asyncio.AbstractEventLoop) -> None:
        """See all connections that are made in this loop from now on."""
        watched: Any = loop
        connect = watched.sock_connect

        async def pass_on(socket: Any, address: Any) -> Any:
            if self.closed and address[1] == names.OPERATOR_PORT:
                raise ConnectionRefusedError(111, "Connection refused")
            return await connect(socket, address)

        watched.sock_connect = pass_on
