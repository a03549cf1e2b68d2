"""Polls the nodes of a network concurrently, so that an unresponsive node does not delay the reconcile.

How long a reconcile waits for a node depends on how the node answered before. A poll that takes longer continues in the
background, and the next reconcile uses its result.
"""

import asyncio
from collections.abc import Callable, Container, Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Protocol

from ccf_operator.ccf.node_responses import ConnectionFailure, NodeAnswers
from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.model import names

ASK_SECONDS = 2.0
"""How long a reconcile waits for a node."""
FRESH_SECONDS = 2.0
"""The greatest age of an answer that a reconcile still uses."""
NODE_POLL_TIMEOUT = 10.0
"""The timeout of a poll, in seconds.

The operator gives a node this much time to answer before it takes any destructive action. CCF has needed 5.4 s to
answer `/node/state` while it was sending data to a joiner.
"""
OLDEST_ANSWER = timedelta(seconds=NODE_POLL_TIMEOUT + FRESH_SECONDS)
"""How long before a reconcile asks for the answers a node can have sent the first part of one."""
SILENT_SECONDS = 0.2
"""Seconds that a reconcile waits for a node that is not expected to answer.

This applies to a node that did not answer its last poll or has never been polled, and to a terminating node, which may
have lost its address. After one reconcile has stopped waiting for a node, later reconciles do not wait for it until it
answers again. The poll still gets its full timeout, and a late answer triggers a reconcile immediately.
"""


class Ask(Protocol):
    """Queries a node's state, like `ccf.node_client.ask`."""

    async def __call__(
        self,
        host: str,
        port: int,
        *,
        expected_node_id: str | None,
        timeout: float = ASK_SECONDS,  # noqa: ASYNC109 — partial results are kept on timeout
        so_far: Callable[[NodeAnswers], None],
        with_platform: bool = False,
    ) -> NodeAnswers:
        """Poll one node once. `so_far` receives the partial result after each response."""
        ...


@dataclass(frozen=True)
class Target:
    """A node to poll: its address, its expected node ID (if known), and whether it is terminating."""

    host: str
    node_id: str | None
    ending: bool = False


class NodePoller:
    """Polls the nodes of one network."""

    def __init__(self, ask: Ask, notify: Callable[[], None]) -> None:
        """`notify` is called when a node answers after the reconcile has stopped waiting."""
        self._ask = ask
        self._reader = BackgroundReader(self._read, notify)
        self._has_polled = False
        self._responsive: set[Target] = set()
        """Nodes that answered their last finished poll."""
        self._slow: set[Target] = set()
        """Nodes that did not answer in time for a reconcile. No reconcile waits for them until they answer."""
        self._timed_out: set[Target] = set()
        """Nodes that did not answer within the full timeout, and have not answered since."""
        self._last_failure: dict[Target, ConnectionFailure | None] = {}
        self._without_platform: set[Target] = set()

    async def answers(
        self, nodes: Mapping[str, Target], without_platform: Container[str] = ()
    ) -> dict[str, NodeAnswers]:
        """Return the answers by node name. A node that has not answered yet counts as not reached.

        Only the nodes named in `without_platform` are asked for their attestation reports.
        """
        wanted = set(nodes.values())
        self._without_platform = {node for name, node in nodes.items() if name in without_platform}
        self._forget_all_but(wanted)
        if not self._has_polled:
            # These nodes answered the previous operator process. A new process is busy, so a short wait would make them
            # appear unresponsive.
            self._responsive, self._has_polled = {node for node in wanted if node.node_id is not None}, True
        self._reader.start(wanted)
        expected = {node for node in wanted if node in self._responsive and not node.ending} - self._slow
        uncertain = wanted - expected - self._slow
        await asyncio.gather(self._reader.wait(expected, ASK_SECONDS), self._reader.wait(uncertain, SILENT_SECONDS))
        found = {node: self._take(node) for node in wanted}
        return {name: found[node] for name, node in nodes.items()}

    async def _read(self, node: Target, reading: Reading[NodeAnswers]) -> bool:
        answers = await self._ask(
            node.host,
            names.OPERATOR_PORT,
            expected_node_id=node.node_id,
            timeout=NODE_POLL_TIMEOUT,
            so_far=reading.update,
            with_platform=node in self._without_platform,
        )
        reading.update(answers)
        self._last_failure[node] = answers.silence
        return answers.reached

    def _take(self, node: Target) -> NodeAnswers:
        answers = self._reader.take(node)
        if answers is None:
            self._slow.add(node)
            return self._partial_answers(node)
        if answers.reached:
            self._responsive.add(node)
            self._slow.discard(node)
            self._timed_out.discard(node)
        else:
            self._responsive.discard(node)
            self._timed_out.add(node)
        return answers

    def _partial_answers(self, node: Target) -> NodeAnswers:
        """Return what a running poll has received so far, if that is still fresh."""
        reading, awaited = self._reader.readings[node], node not in self._timed_out
        if reading.value is not None and reading.age <= FRESH_SECONDS:
            return replace(reading.value, awaited=awaited)
        failure = self._last_failure.get(node)
        return NodeAnswers(
            problem="the node has not responded to the current poll yet", silence=failure, awaited=awaited
        )

    def _forget_all_but(self, nodes: set[Target]) -> None:
        """Forget the nodes that are no longer polled, and the answers that have become too old."""
        self._responsive &= nodes
        self._slow &= nodes
        self._timed_out &= nodes
        self._last_failure = {node: failure for node, failure in self._last_failure.items() if node in nodes}
        for node, reading in list(self._reader.readings.items()):
            if node not in nodes or reading.is_running:
                continue
            if is_old := reading.age > FRESH_SECONDS:
                self._reader.forget(node)
            if reading.value is None:
                continue
            if not reading.value.reached:
                self._timed_out.add(node)  # the poll failed between two reconciles
            elif is_old:  # wait for it this time, or reconciles that are far apart would never hear it
                self._responsive.add(node)
                self._slow.discard(node)
