"""Simulates a NetworkPolicy or a failed pod network between an operator and the nodes."""

import asyncio
from typing import Any

from ccf_operator.model import names


class Firewall:
    """While `closed` is set, refuses an event loop's connections to the nodes' operator port."""

    def __init__(self) -> None:
        self.closed = False

    def intercept(self, loop: asyncio.AbstractEventLoop) -> None:
        """Intercept all connections that `loop` opens from now on."""
        watched: Any = loop
        connect = watched.sock_connect

        async def pass_on(socket: Any, address: Any) -> Any:
            if self.closed and address[1] == names.OPERATOR_PORT:
                raise ConnectionRefusedError(111, "Connection refused")
            return await connect(socket, address)

        watched.sock_connect = pass_on
