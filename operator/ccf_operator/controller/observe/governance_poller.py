"""Reads the governance state from a network's primary.

A reconcile waits briefly for the answer. If the primary is slow, the read continues in the background and the next
reconcile uses its result.
"""

from collections.abc import Callable
from typing import Protocol

from ccf_operator.ccf.governance.state import GovernanceState
from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.controller.observe.node_poller import ASK_SECONDS, FRESH_SECONDS, SILENT_SECONDS, Target
from ccf_operator.model import names


class AskGovernance(Protocol):
    """Queries a node's governance state, like `ccf.governance.reader.ask_governance`."""

    async def __call__(
        self,
        host: str,
        port: int,
        *,
        expected_node_id: str,
        timeout: float = ASK_SECONDS,  # noqa: ASYNC109 — partial results are kept on timeout
    ) -> GovernanceState:
        """Query one node once."""
        ...


class GovernancePoller:
    """Polls one node at a time."""

    def __init__(self, ask: AskGovernance, notify: Callable[[], None]) -> None:
        """`notify` is called when a node answers after the reconcile has stopped waiting."""
        self._ask = ask
        self._reader = BackgroundReader(self._read, notify)

    async def answers(self, node: Target | None) -> GovernanceState | None:
        """Return the node's governance state, or None if there is no node to query or it has not answered yet.

        An answer that arrived since the last reconcile is used if it is recent. If it is too old, this call queries the
        node again and waits longer than usual. Without the longer wait, a slow node's answers would always arrive too
        late for one reconcile and be too old for the next.
        """
        if node is None or node.node_id is None:
            self._reader.start([])
            return None
        timeout, previous = SILENT_SECONDS, self._reader.readings.get(node)
        if previous is not None and not previous.is_running and previous.age > FRESH_SECONDS:
            outdated = self._reader.take(node)
            timeout = SILENT_SECONDS if outdated is None or outdated.problem else ASK_SECONDS
        self._reader.start([node])
        await self._reader.wait([node], timeout)
        return self._reader.take(node)

    async def _read(self, node: Target, reading: Reading[GovernanceState]) -> bool:
        assert node.node_id is not None
        reading.update(
            await self._ask(node.host, names.OPERATOR_PORT, expected_node_id=node.node_id, timeout=ASK_SECONDS)
        )
        return True
