"""Tests when the operator reads and evaluates a constitution."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from ccf_operator.ccf.governance.state import GovernanceState, MemberState
from ccf_operator.constitution.opening import POSSIBLE, Outcome
from ccf_operator.controller.observe import constitution_poller
from ccf_operator.controller.observe.node_poller import Target
from ccf_operator.model.txid import TxID


class Network:
    def __init__(self) -> None:
        self.read = AsyncMock(return_value=GovernanceState(constitution="first"))
        self.evaluate, self.notify = AsyncMock(return_value=POSSIBLE), Mock()
        self.queues = constitution_poller.EvaluationQueues()
        self.poller = constitution_poller.ConstitutionPoller(self.queues, self.notify)

    async def reconcile(self, seqno=1, status="Accepted", settled=False):
        """Return what a reconcile sees, after the work that it started has finished."""
        state, before = GovernanceState((MemberState("own", status, "PEM", False),)), asyncio.all_tasks()
        found = self.poller.latest(Target("127.0.0.1", "node"), TxID(2, seqno), state, "own", is_settled=settled)
        await asyncio.wait_for(asyncio.gather(*asyncio.all_tasks() - before), 30)
        return found


@pytest.fixture
def network(monkeypatch) -> Network:
    made = Network()
    monkeypatch.setattr(constitution_poller.reader, "ask_constitution", made.read)
    monkeypatch.setattr(constitution_poller.sandbox, "evaluate", made.evaluate)
    monkeypatch.setattr(constitution_poller, "RETRY_SECONDS", 0)
    return made


async def test_only_changed_inputs_are_evaluated_again(network) -> None:
    assert [await network.reconcile(seqno) for seqno in (1, 1, 2)] == [None, POSSIBLE, POSSIBLE]
    assert (network.read.call_count, network.evaluate.call_count, network.notify.call_count) == (2, 1, 1)
    network.read.return_value = GovernanceState(constitution="second")
    await network.reconcile(3)
    assert await network.reconcile(3, "Active") is None
    assert network.evaluate.call_count == 3


async def test_failed_read_is_reported_and_retried(network) -> None:
    network.read.side_effect = [GovernanceState(problem="no answer"), network.read.return_value]
    await network.reconcile()
    assert [(await network.reconcile()).outcome for _ in range(2)] == [Outcome.NOT_RUN, Outcome.POSSIBLE]


async def test_good_result_does_not_wake_a_settled_network(network) -> None:
    await network.reconcile(status="Active", settled=True)
    assert (network.evaluate.call_count, network.notify.call_count) == (1, 0)


async def test_activation_does_not_wait_for_the_reports_of_other_networks(network) -> None:
    async with network.queues.reports:
        await network.reconcile()
    assert network.evaluate.called


async def test_oversized_constitution_is_not_queued(network) -> None:
    network.read.return_value = GovernanceState(constitution=" " * (constitution_poller.MAX_LENGTH + 1))
    await network.reconcile()
    assert (await network.reconcile()).outcome is Outcome.UNKNOWN
