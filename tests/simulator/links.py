"""A node's links to other nodes. A test can cut a link to drop its messages, as a network partition does."""

import asyncio

from simulator.ledger import LedgerDirectory
from simulator.transport import ForwardFailed, Transport


class Links:
    """`cut` holds the IDs of nodes that this node cannot send to or receive from.

    For a full partition, cut the link at both ends. Every message waits for the earlier writes to the ledger.
    """

    def __init__(self, transport: Transport, ledger: LedgerDirectory) -> None:
        self._transport = transport
        self._ledger = ledger
        self.cut: set[str] = set()

    def accepts_from(self, sender: str) -> bool:
        return sender not in self.cut

    def associate(self, node_id: str, address: str) -> None:
        self._transport.associate(node_id, address)

    def send(self, to: str, payload: bytes) -> None:
        if to not in self.cut:
            self._ledger.after_writes(lambda: self._transport.send(to, payload))

    async def forward(self, to: str, request: bytes, *, within: float) -> bytes:
        """Forward a request unless the link is cut. Raises ForwardFailed."""
        if to in self.cut:
            raise ForwardFailed(f"{to} is cut off")
        try:
            await asyncio.wait_for(self._ledger.written(), within)
        except TimeoutError as error:
            raise ForwardFailed("earlier writes have not finished") from error
        return await self._transport.forward(to, request, within=within)
