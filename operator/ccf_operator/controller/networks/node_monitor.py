"""Polls the nodes of an idle network to detect when it needs a reconcile.

The monitor sends a few small requests over persistent connections. Any difference from the last reconcile triggers a
new one. That reconcile queries the nodes again, so no action depends only on what the monitor saw.
"""

import asyncio
import itertools
import random
import time
from collections.abc import AsyncIterator, Callable
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta

from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.ccf import response_parsing
from ccf_operator.ccf.http import CONNECTION_FAILURES, NodeConnection, refusal
from ccf_operator.ccf.node_client import read_sessions
from ccf_operator.ccf.node_responses import ConsensusDetails
from ccf_operator.ccf.pinned_tls import PeerIdentity, UnexpectedNodeId
from ccf_operator.ccf.states import LeadershipState
from ccf_operator.controller.observe.observer import Clock, now
from ccf_operator.domain.quorum.service import MARK_INTERVAL
from ccf_operator.domain.quorum.stalls import awaits_commit, full_interfaces
from ccf_operator.domain.quorum.unheard_by_primary import is_lost
from ccf_operator.domain.steady_state import SteadyNetwork, SteadyNode, opinion, trusted_acks
from ccf_operator.model import names
from ccf_operator.model.clock_skew import OWN_SKEW, is_in_future
from ccf_operator.model.txid import TxID
from ccf_operator.runtime.cancellation import cancel_and_wait

INTERVAL = (3.0, 4.0)
"""The range of seconds between two polls of a node. The interval is random, to spread the polls of many networks.

The longest interval plus `ANSWER_SECONDS` is 5 s. A hung node is therefore detected as quickly as in a network that is
not idle, which is reconciled every 5 s.
"""
CONNECT_SECONDS, ANSWER_SECONDS = 5.0, 1.0
"""Timeouts for connecting and for the responses. After a timeout, a reconcile polls the node with the full timeout.
Connecting gets more time, because an operator that has just started may be opening a thousand connections. It begins
when the network becomes idle, so it also detects a hung node within 5 s."""
MARK_AGE = timedelta(seconds=60)
"""The maximum age of the high-water mark in the status while the service commits transactions."""
POLLS_PER_STALL_CHECK = 4
"""How many polls share one check for a stall. The first poll that finds no new commit checks too."""

_UNUSABLE = (*CONNECTION_FAILURES, UnexpectedNodeId, response_parsing.Unreadable)


@dataclass
class NodeMonitor:
    """Monitors the nodes of one network while it is idle."""

    notify: Callable[[], None]
    """Called when a node's state has changed or the node does not respond."""
    port: int = names.OPERATOR_PORT
    interval: tuple[float, float] = INTERVAL
    clock: Clock = now
    notify_routine: Callable[[], None] | None = None
    """Called instead of `notify` if the nodes are unchanged but a reconcile is due."""
    polled: Callable[[bool], None] = lambda _answered: None
    """Called after each poll, with whether the node responded."""
    poll_sidecars: Callable[[], None] = lambda: None
    """Called before each poll, to start the background polls of the `sync` containers that are due."""
    committed: HighWaterMark | None = None
    """The highest TxID that a node has reported as committed. The status can lag behind it."""

    @asynccontextmanager
    async def watching(self, network: SteadyNetwork, missed: Callable[[], bool]) -> AsyncIterator[None]:
        """Poll the nodes periodically until the context exits or something changes.

        Polling also stops when `missed` returns True, which means that a watch may have missed a change.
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
        """Poll until a reconcile is due. Return whether the nodes are unchanged."""
        with ExitStack() as cleanup:
            nodes = [
                _MonitoredNode(it, NodeConnection(it.host, self.port, PeerIdentity(it.node_id))) for it in network.nodes
            ]
            for node in nodes:
                cleanup.callback(node.connection.close)
            polls = itertools.count(1)
            while not missed() and not self.is_mark_old(network):
                # Connecting overlaps the first pause. Otherwise, its timeout would delay the detection of a hang.
                connecting = (self._connects(node) for node in nodes if node.tx_id is None)
                if not all(await asyncio.gather(asyncio.sleep(self._pause(), True), *connecting)):
                    return False
                self.poll_sidecars()
                if not all(await asyncio.gather(*(self._is_unchanged(node, network) for node in nodes))):
                    return False
                is_check_due = next(polls) % POLLS_PER_STALL_CHECK == 0
                if await _may_be_stalled(nodes, is_check_due=is_check_due):
                    return False
        return True

    def _pause(self) -> float:
        """Return a random delay in seconds until the next poll.

        The end of the delay is rounded to a time grid that all networks share, so that several of them poll together.
        This saves CPU, because waking the process costs more than a poll.
        """
        shortest, longest = self.interval
        step, began = (longest - shortest) / 8, time.monotonic()
        due = began + random.uniform(shortest + step, longest)
        return due - (due % step if step else 0) - began

    def is_mark_old(self, network: SteadyNetwork) -> bool:
        """Return whether the network's status needs a newer high-water mark, or a new confirmation of it."""
        if network.confirm_at is not None and self.clock() >= network.confirm_at:
            return True
        committed, mark = self.committed, network.mark
        if mark is not None and any(
            is_in_future(at, self.clock(), OWN_SKEW) for at in (mark.seen_at, mark.confirmed_at)
        ):
            return True
        if committed is None or mark is None or committed.service != mark.service or committed.tx_id <= mark.tx_id:
            return False
        is_scrub_due = network.scrub_at is not None and committed.tx_id.seqno >= network.scrub_at
        return self.clock() - mark.seen_at > (MARK_INTERVAL if is_scrub_due else MARK_AGE)

    async def _connects(self, node: _MonitoredNode) -> bool:
        """Connect to a node, and return whether that succeeded."""
        try:
            await node.connect()
        except _UNUSABLE:
            self.polled(False)
            return False
        return True

    async def _is_unchanged(self, node: _MonitoredNode, network: SteadyNetwork) -> bool:
        """Return whether a node reports the same state as in the last reconcile. New commits are not a change."""
        try:
            async with asyncio.timeout(ANSWER_SECONDS):
                tx_id = response_parsing.parse_commit(await node.ask("/node/commit"))
                node.track_commit(tx_id)
                if not node.has_advanced and len(network.nodes) == 1:
                    self.polled(True)
                    return True  # A single node has no peers to disagree with, and its ledger has not grown.
                consensus = response_parsing.parse_consensus(await node.ask("/node/consensus"))
        except _UNUSABLE:
            self.polled(False)
            return False
        self.polled(True)
        assert network.mark is not None
        known, service = self.committed, network.mark.service
        if known is None or known.service != service or known.tx_id < tx_id:
            self.committed = HighWaterMark(tx_id=tx_id, service=service, seen_at=self.clock())
        return opinion(consensus) == node.steady.opinion and node.track_acks(consensus, network.mark.tx_id)


async def _may_be_stalled(nodes: list[_MonitoredNode], *, is_check_due: bool) -> bool:
    """Return whether a reconcile must look for a stall. For a healthy network, this takes at most two requests."""
    try:
        if is_check_due:
            return await _has_waiting_signature(nodes) or await _are_all_full(nodes)
        # Clients wait until the operator has ended the stall of a rekey (rule 49).
        return any(node.has_just_paused for node in nodes) and await _has_waiting_signature(nodes)
    except _UNUSABLE:
        return True


async def _has_waiting_signature(nodes: list[_MonitoredNode]) -> bool:
    """Return whether the primary has signed entries while its commit point stands still."""
    primary = next((node for node in nodes if node.steady.opinion.leadership == LeadershipState.LEADER), None)
    if primary is None or primary.tx_id is None or primary.has_advanced:
        return False
    if len(nodes) == 1:
        return False  # A single node commits as it signs.
    async with asyncio.timeout(ANSWER_SECONDS):
        return awaits_commit(response_parsing.parse_state(await primary.ask("/node/state")), primary.tx_id)


async def _are_all_full(nodes: list[_MonitoredNode]) -> bool:
    """Return whether every node is at its connection limit. The first node that is not ends the check."""
    sessions = []
    for node in nodes:
        sessions.append(await read_sessions(node.connection))
        await node.connect()  # Missing metrics can close the connection, which must not look like a change.
        if not full_interfaces(sessions):
            return False
    return bool(nodes)


@dataclass
class _MonitoredNode:
    """A monitored node, its connection, and the last TxID that it reported as committed."""

    steady: SteadyNode
    connection: NodeConnection
    tx_id: TxID | None = None
    has_advanced: bool = False
    """Whether the last poll changed `tx_id`."""
    has_just_paused: bool = False
    """Whether the poll before it did, and the last one did not."""
    behind: frozenset[str] = frozenset()
    """The peers whose acknowledgements were below the high-water mark in the last poll."""

    async def connect(self) -> None:
        """Open the connection unless it is open. Raises one of `_UNUSABLE`."""
        async with asyncio.timeout(CONNECT_SECONDS):
            await self.connection.open()

    def track_commit(self, tx_id: TxID) -> None:
        """Record the TxID that the node has just reported as committed."""
        self.has_just_paused = self.has_advanced and tx_id == self.tx_id
        self.has_advanced, self.tx_id = tx_id != self.tx_id, tx_id

    def track_acks(self, consensus: ConsensusDetails, mark: TxID) -> bool:
        """Return whether the primary hears from all its peers, and none was below the mark in two polls in a row.

        A node whose own messages are lost still follows the primary, so only the acknowledgements show that fault.
        """
        acks, was_behind = trusted_acks(consensus), self.behind
        self.behind = frozenset(peer for peer, ack in acks.items() if ack.seqno < mark.seqno)
        return self.behind.isdisjoint(was_behind) and not any(map(is_lost, acks.values()))

    async def ask(self, path: str) -> object:
        """Return the JSON body of a 200 response. Raises one of `_UNUSABLE` otherwise.

        A closed connection is also an error, because CCF closes connections when the view changes (CCF facts §1).
        """
        if not self.connection.is_open:
            raise ConnectionResetError
        answer = await self.connection.request("GET", path)
        if answer.status != 200:
            raise response_parsing.Unreadable(refusal(answer))
        return answer.json()
