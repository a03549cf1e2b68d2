"""Noticing that a network does not rest any more.

While nothing is going on, nothing is decided either: the nodes are asked very little, over connections that stay open,
and whatever is not as the last pass has seen it leads to the next pass. That asks the nodes anew, so nothing that is
done ever rests on what is found here.
"""

from __future__ import annotations

import asyncio
import random
import time
from collections.abc import AsyncIterator, Callable
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta

from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.ccf import response_parsing
from ccf_operator.ccf.http import CONNECTION_FAILURES, NodeConnection, refusal
from ccf_operator.ccf.pinned_tls import NotTheNode, PeerIdentity
from ccf_operator.controller.observe.observer import Clock, now
from ccf_operator.domain.steady_state import SteadyNetwork, SteadyNode, opinion
from ccf_operator.model import names
from ccf_operator.model.cancellation import cancel_and_wait
from ccf_operator.model.txid import TxID

INTERVAL = (3.0, 4.0)
"""Seconds between two questions to a node, by chance: a thousand networks do not ask in one instant. With the time that
an answer may take, one that hangs is noticed as soon as by a pass every 5 s."""
CONNECT_SECONDS, ANSWER_SECONDS = 5.0, 1.0
"""How long a connection and the answers may take; if they take longer, a pass gives the node its full chance. An
operator that has just started makes a thousand connections, and waits for itself then."""
MARK_AGE = timedelta(seconds=60)
"""How old the high-water mark in the status may become while the service commits."""

_UNUSABLE = (*CONNECTION_FAILURES, NotTheNode, response_parsing.Unreadable)


@dataclass
class NodeMonitor:
    """Watches the nodes of one network between two passes that are far apart."""

    notify: Callable[[], None]
    """Called once something is not as it was."""
    port: int = names.OPERATOR_PORT
    interval: tuple[float, float] = INTERVAL
    clock: Clock = now
    notify_routine: Callable[[], None] | None = None
    """Called in its place where the nodes are as they were, and a pass is due all the same."""
    polled: Callable[[bool], None] = lambda _answered: None
    """Called each time that a node was asked, with whether it has answered."""
    committed: HighWaterMark | None = None
    """The greatest TxID that a node has said to be committed: the status may lag behind it."""

    @asynccontextmanager
    async def watching(self, network: SteadyNetwork, missed: Callable[[], bool]) -> AsyncIterator[None]:
        """Ask the nodes from time to time, as long as the context lasts or until something has changed.

        `missed` says whether something else may have changed unseen: then it is over, too.
        """
        polling = asyncio.create_task(self._watch(network, missed), name="steady network")
        polling.add_done_callback(self._ended)
        try:
            yield
        finally:
            await cancel_and_wait(polling)

    def _ended(self, polling: asyncio.Task[bool]) -> None:
        if polling.cancelled():
            return
        if self.notify_routine is not None and polling.exception() is None and polling.result():
            self.notify_routine()
        else:
            self.notify()

    async def _watch(self, network: SteadyNetwork, missed: Callable[[], bool]) -> bool:
        """Until a pass is due; whether the nodes are as they were."""
        with ExitStack() as ends:
            nodes = [_Watched(it, NodeConnection(it.host, self.port, PeerIdentity(it.node_id))) for it in network.nodes]
            for node in nodes:
                ends.callback(node.connection.close)
            while not missed() and not self.is_mark_old(network.mark):
                await asyncio.sleep(self._pause())
                if not all(await asyncio.gather(*(self._is_as_before(node, network) for node in nodes))):
                    return False
        return True

    def _pause(self) -> float:
        """It ends together with those of some other networks: to wake up costs more than to ask."""
        shortest, longest = self.interval
        step, began = (longest - shortest) / 8, time.monotonic()
        due = began + random.uniform(shortest + step, longest)
        return due - (due % step if step else 0) - began

    def is_mark_old(self, mark: HighWaterMark) -> bool:
        """Whether the status is due to be told what has been committed since this mark."""
        committed = self.committed
        if committed is None or committed.service != mark.service or committed.tx_id <= mark.tx_id:
            return False
        return self.clock() - mark.seen_at > MARK_AGE

    async def _is_as_before(self, node: _Watched, network: SteadyNetwork) -> bool:
        """Whether a node still says what it has said in the last pass; that it has committed more is no change."""
        try:
            if node.tx_id is None:
                async with asyncio.timeout(CONNECT_SECONDS):
                    await node.connection.open()
            async with asyncio.timeout(ANSWER_SECONDS):
                tx_id = response_parsing.parse_commit(await node.ask("/node/commit"))
                moved, node.tx_id = tx_id != node.tx_id, tx_id
                if not moved and len(network.nodes) == 1:
                    self.polled(True)
                    return True  # it has nobody to disagree with, and its ledger says that nothing has happened
                consensus = response_parsing.parse_consensus(await node.ask("/node/consensus"))
        except _UNUSABLE:
            self.polled(False)
            return False
        self.polled(True)
        known, service = self.committed, network.mark.service
        if known is None or known.service != service or known.tx_id < tx_id:
            self.committed = HighWaterMark(tx_id=tx_id, service=service, seen_at=self.clock())
        return opinion(consensus) == node.steady.opinion


@dataclass
class _Watched:
    """A node, and the greatest TxID that it has said to be committed."""

    steady: SteadyNode
    connection: NodeConnection
    tx_id: TxID | None = None

    async def ask(self, path: str) -> object:
        """The JSON of an answer with status 200. Raises _UNUSABLE, also where the node has closed the connection: CCF
        does when the view changes (CCF facts §1), and that is news by itself."""
        if not self.connection.is_open:
            raise ConnectionResetError
        answer = await self.connection.request("GET", path)
        if answer.status != 200:
            raise response_parsing.Unreadable(refusal(answer))
        return answer.json()
