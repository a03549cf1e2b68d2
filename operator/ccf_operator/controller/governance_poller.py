"""Asking a network's primary what the members have done, without a pass waiting for it if it takes its time."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Protocol

from ccf_operator.ccf.governance.state import GovernanceState
from ccf_operator.controller.node_poller import ASK_SECONDS, FRESH_SECONDS, SILENT_SECONDS, Target
from ccf_operator.model import names


class AskGovernance(Protocol):
    """How a node is asked (`ccf.governance.reader.ask_governance`)."""

    async def __call__(
        self,
        host: str,
        port: int,
        *,
        expected_node_id: str,
        timeout: float = ASK_SECONDS,  # noqa: ASYNC109 — what has been obtained when time is up is kept
    ) -> GovernanceState:
        """One reading of one node."""
        ...


class GovernancePoller:
    """Asks one node at a time."""

    def __init__(self, ask: AskGovernance, notify: Callable[[], None]) -> None:
        """`notify` is called when a node has answered that no pass waited for any more."""
        self._ask, self._notify = ask, notify
        self._whom: Target | None = None
        self._asked: asyncio.Task[GovernanceState] | None = None
        self._answered_at = 0.0

    async def answers(self, whom: Target | None) -> GovernanceState | None:
        """What the node says; None where nobody is to be asked, or it has not answered yet.

        An answer that came between two passes is told in the second, unless it has become too old. Then the next is
        waited for: an operator whose passes are far apart would else never hear a node that takes its time.
        """
        patience = SILENT_SECONDS
        if whom != self._whom:
            self._forget()
        elif self._asked is not None and self._is_too_old(self._asked):
            patience = SILENT_SECONDS if self._asked.result().problem else ASK_SECONDS
            self._forget()
        if whom is None or whom.node_id is None:
            return None
        self._whom = whom
        if self._asked is None:
            self._asked = asyncio.create_task(self._poll_once(whom.host, whom.node_id))
        await asyncio.wait([self._asked], timeout=patience)
        if not self._asked.done():
            self._asked.add_done_callback(self._came_late)
            return None
        said, self._asked = self._asked.result(), None
        return said

    async def _poll_once(self, host: str, node_id: str) -> GovernanceState:
        said = await self._ask(host, names.OPERATOR_PORT, expected_node_id=node_id, timeout=ASK_SECONDS)
        self._answered_at = asyncio.get_running_loop().time()
        return said

    def _is_too_old(self, asked: asyncio.Task[GovernanceState]) -> bool:
        return asked.done() and asyncio.get_running_loop().time() - self._answered_at > FRESH_SECONDS

    def _forget(self) -> None:
        if self._asked is not None:
            self._asked.cancel()
        self._whom = self._asked = None

    def _came_late(self, asked: asyncio.Task[GovernanceState]) -> None:
        if not asked.cancelled():
            self._notify()
