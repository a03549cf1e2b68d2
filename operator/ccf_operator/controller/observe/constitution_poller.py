"""Evaluates a network's constitution in the background. No reconcile waits for it.

The constitution is read again when the ledger has grown. It is evaluated again only if it or the members changed.
"""

import asyncio
import hashlib
from collections.abc import Callable
from dataclasses import dataclass, field

from ccf_operator.ccf.governance import reader
from ccf_operator.ccf.governance.state import GovernanceState
from ccf_operator.constitution import sandbox
from ccf_operator.constitution.opening import POSSIBLE, Consortium, Evaluation, Outcome, not_run, unknown
from ccf_operator.controller.observe.background_reader import BackgroundReader, Reading
from ccf_operator.controller.observe.node_poller import Target
from ccf_operator.model import names
from ccf_operator.model.txid import TxID

RETRY_SECONDS = 5.0
MAX_LENGTH = 1024 * 1024
"""The longest constitution that is evaluated. Each network in a queue holds its constitution in memory."""


@dataclass(frozen=True)
class EvaluationQueues:
    """Limits all networks together to two child processes. A network has at most one place in a queue.

    Activations have their own queue, because an operator that has just started evaluates every network.
    """

    activations: asyncio.Lock = field(default_factory=asyncio.Lock)
    reports: asyncio.Lock = field(default_factory=asyncio.Lock)


class ConstitutionPoller:
    """Holds the latest evaluation for one network."""

    def __init__(self, queues: EvaluationQueues, notify: Callable[[], None]) -> None:
        self._queues = queues
        self._reader = BackgroundReader(self._read, notify)
        self._wanted: tuple[Target, TxID | None, Consortium] | None = None
        self._done: tuple[Target, TxID | None, Consortium] | None = None
        self._evaluated: tuple[bytes, Consortium] | None = None
        """The digest of the constitution and the members to which the latest result belongs."""
        self._expected: Evaluation | None = None

    def latest(
        self, primary: Target, commit: TxID | None, state: GovernanceState, operator: str, *, is_settled: bool
    ) -> Evaluation | None:
        """Return the evaluation for these members, or None if it has not finished.

        `is_settled` means that a good result would not change the status, so it need not wake the network.
        """
        consortium = Consortium(sandbox.members_of(state.members), operator, state.recovery_threshold)
        self._wanted, self._expected = (primary, commit, consortium), POSSIBLE if is_settled else None
        found = self._reader.latest([operator]).get(operator)
        return found if self._evaluated is not None and self._evaluated[1] == consortium else None

    async def _read(self, _: str, reading: Reading[Evaluation]) -> bool:
        if (wanted := self._wanted) is None or (wanted == self._done and reading.value is not None):
            return False
        primary, _commit, consortium = wanted
        assert primary.node_id is not None
        state = await reader.ask_constitution(primary.host, names.OPERATOR_PORT, expected_node_id=primary.node_id)
        inputs, before = (hashlib.sha256(state.constitution.encode()).digest(), consortium), reading.value
        if state.problem:
            result = not_run(state.problem)
        elif len(state.constitution) > MAX_LENGTH:
            result = unknown(state.constitution[:MAX_LENGTH], consortium, "It is larger than 1 MiB")
        elif inputs == self._evaluated and before is not None and before.outcome is not Outcome.NOT_RUN:
            result = before
        else:
            own = consortium.operator_member
            async with self._queues.reports if own is None or own.active else self._queues.activations:
                result = await sandbox.evaluate(state.constitution, consortium)
        is_new = (inputs, result) != (self._evaluated, before)
        self._evaluated, self._done = inputs, wanted
        reading.update(result)
        if result.outcome is Outcome.NOT_RUN:
            self._done = None
            reading.repeat_after(RETRY_SECONDS)
        # A change during the evaluation needs another reconcile, or an idle network would never be read again.
        return wanted != self._wanted or (is_new and result != self._expected)
