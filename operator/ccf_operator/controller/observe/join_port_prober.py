"""Tests in the background whether the operator can reach the join ports, which the NetworkPolicy closes to it."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping

from ccf_operator.ccf import node_client
from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.controller.observe.node_poller import Target
from ccf_operator.domain.observation import JoinPort
from ccf_operator.model import names

HANDSHAKE_SECONDS = 3.0
"""How long a handshake can take. Most network plugins drop the packets, so an enforced policy shows as a timeout."""
PENDING_SECONDS = 0.5
"""How long the first handshake runs before it counts as pending."""

UNTIL_READY, BEFORE_OPENING, WHILE_OPEN, WHILE_CLOSED = 0.2, 2.0, 60.0, 600.0
"""The least seconds between two probes of a node.

The first two apply while an opening depends on the result. The others apply to an open service, by the port's state.
"""

Check = Callable[[str, int, str | None, float], Awaitable[bool]]
"""Tests a node, given its host, a port, its node ID and a timeout in seconds."""


class JoinPortProber:
    """Probes the nodes of one network."""

    def __init__(
        self,
        notify: Callable[[], None],
        shakes_hands: Check = node_client.shakes_hands,
        serves_members: Check = node_client.serves_members,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """`notify` wakes the network's loop when a result changes."""
        self._shakes_hands, self._serves_members = shakes_hands, serves_members
        self._reader = BackgroundReader(self._read, notify, clock)
        self._is_opening = self._was_closed = False

    def latest(self, nodes: Mapping[str, Target], *, is_opening: bool, was_closed: bool) -> dict[str, JoinPort]:
        """Return the last known results by node name, and start the probes that are due.

        `is_opening` means that the service has yet to open. `was_closed` means that the status records closed ports.
        """
        self._is_opening, self._was_closed = is_opening, was_closed
        return {name: result for (name, _), result in self._reader.latest(nodes.items()).items()}

    async def _read(self, named: tuple[str, Target], reading: Reading[JoinPort]) -> bool:
        before = reading.value
        if before is None and self._was_closed and not self._is_opening:
            before = JoinPort.CLOSED  # A restarted operator must not reconcile every idle network for old news.
        result = await self._probe(named[1], reading)
        if result is not None:
            reading.update(result)
        reading.repeat_after(self._interval(reading.value))
        return result not in (None, before)

    async def _probe(self, node: Target, reading: Reading[JoinPort]) -> JoinPort | None:
        """Return the state of the port, or None if a failed handshake would show nothing about the policy."""
        # A node refuses these connections until its certificate is committed. It serves the members from then on.
        if not await self._is_ready(node):
            return None
        if await self._handshake(node, reading):
            return JoinPort.OPEN
        # The node may have gone down, or become overloaded.
        return JoinPort.CLOSED if await self._is_ready(node) else None

    async def _is_ready(self, node: Target) -> bool:
        return await self._serves_members(node.host, names.OPERATOR_PORT, node.node_id, HANDSHAKE_SECONDS)

    async def _handshake(self, node: Target, reading: Reading[JoinPort]) -> bool:
        def mark_pending() -> None:
            reading.update(reading.value or JoinPort.PENDING)

        timer = asyncio.get_running_loop().call_later(PENDING_SECONDS, mark_pending)
        try:
            return await self._shakes_hands(node.host, names.JOIN_PORT, node.node_id, HANDSHAKE_SECONDS)
        finally:
            timer.cancel()

    def _interval(self, result: JoinPort | None) -> float:
        if self._is_opening:
            return UNTIL_READY if result is None else BEFORE_OPENING
        return WHILE_CLOSED if result is JoinPort.CLOSED else WHILE_OPEN
