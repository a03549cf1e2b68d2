"""A session waits for a node that is starting, catching up or slow, and draws no conclusion from its answers."""

from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from ccf_operator.cli.cluster import connectivity
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.connections import cluster_access
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions import catching_up
from ccf_operator.model.txid import TxID
from support.cli import phases


@pytest.fixture
def readiness(monkeypatch):
    """What the nodes of a new service report on each query. A query removes the first value."""
    observed = phases.observe(phases.awaiting_open())
    reports = []

    async def load(*_):
        return observed.network

    async def query_nodes(*_):
        is_ready = reports.pop(0)
        return {name: replace(answers, ready_gov=is_ready) for name, answers in observed.node_answers.items()}

    async def route(*_):
        return "127.0.0.1:1"

    monkeypatch.setattr(cluster_access, "load", load)
    monkeypatch.setattr(cluster_access, "query_nodes", query_nodes)
    monkeypatch.setattr(cluster_access, "READY_POLL_SECONDS", 0)
    monkeypatch.setattr(connectivity.Routes, "to", route)
    return reports


@pytest.mark.parametrize("reports", [[False, False, True], [True], [None]], ids=["starting", "ready", "unknown"])
async def test_a_session_waits_only_while_its_node_reports_that_it_is_not_ready(readiness, monkeypatch, reports):
    monkeypatch.setattr(cluster_access, "READY_TIMEOUT", 3600)
    readiness.extend(reports)
    async with cluster_access.open_session(Kubectl(), "bank") as session:
        assert session.access.answers.ready_gov is reports[-1]
    assert readiness == []


async def test_a_node_that_never_becomes_ready_is_still_tried(readiness, monkeypatch):
    monkeypatch.setattr(cluster_access, "READY_TIMEOUT", 0)
    readiness.append(False)
    async with cluster_access.open_session(Kubectl(), "bank") as session:
        assert session.access.answers.ready_gov is False


class Recovery:
    """A recovered service that awaits its members. Each query removes the first change to `node`'s answers."""

    def __init__(self):
        self.observed = phases.observe(phases.awaiting_members())
        status = self.observed.network.status
        self.winner = status.attempt.winner.node
        self.joiner = next(name for name in self.observed.node_answers if name != self.winner)
        self.changes, self.node = [], self.winner

    async def query_nodes(self, *_):
        answers = self.observed.node_answers
        return {**answers, self.node: self.changes.pop(0)(answers[self.node])}

    async def failed_checks(self, *, is_named=True):
        async with cluster_access.open_session(Kubectl(), "bank", node=self.node if is_named else None) as session:
            return session.node, session.bad


@pytest.fixture
def recovery(readiness, monkeypatch):
    made = Recovery()
    monkeypatch.setattr(cluster_access, "load", AsyncMock(return_value=made.observed.network))
    monkeypatch.setattr(cluster_access, "query_nodes", made.query_nodes)
    # The certificates of the model are not PEM.
    monkeypatch.setattr(catching_up, "key_fingerprint", lambda pem: pem.removeprefix("PEM "))
    return made


def unchanged(answers):
    return answers


def replaying(answers):
    """Return the answers of a joiner that was still at the first service, and caught up during the query."""
    first = replace(answers.network, service_key=answers.previous_identity_key, service_status="Open", recovery_count=0)
    return replace(answers, network=first, previous_identity_key=None, ready_gov=True)


def without_previous(answers):
    return replace(answers, previous_identity_key=None, problem="no complete answer within 4 s")


def without_nodes(answers):
    return replace(without_previous(answers), nodes=())


def without_service(answers):
    return replace(without_nodes(answers), network=None, ready_gov=None)


def before_its_own_join(answers):
    return replace(answers, nodes=tuple(row for row in answers.nodes if row.node_id != answers.node_id))


TOO_EARLY = pytest.mark.parametrize(
    "change", [replaying, before_its_own_join, without_previous, without_nodes, without_service]
)


@TOO_EARLY
async def test_a_node_that_is_behind_or_slow_is_queried_again(recovery, monkeypatch, change):
    monkeypatch.setattr(cluster_access, "READY_TIMEOUT", 3600)
    recovery.node, recovery.changes = recovery.joiner, [change, change, unchanged]
    assert await recovery.failed_checks() == (recovery.joiner, [])
    assert recovery.changes == []


@TOO_EARLY
async def test_a_node_that_stays_behind_or_slow_causes_neither_an_alarm_nor_a_session(recovery, monkeypatch, change):
    monkeypatch.setattr(cluster_access, "READY_TIMEOUT", 0)
    recovery.node, recovery.changes = recovery.joiner, [change]
    with pytest.raises(Failure) as failed:
        await recovery.failed_checks()
    assert failed.value.code is Exit.NOT_NOW


async def test_a_joiner_with_complete_answers_is_preferred_to_a_slow_winner(recovery):
    recovery.changes = [without_previous]
    node, failed = await recovery.failed_checks(is_named=False)
    assert (node != recovery.winner, failed) == (True, [])


@pytest.mark.parametrize(
    "change",
    [replaying, lambda answers: replace(answers, previous_identity_key=None)],
    ids=["another service", "no previous service"],
)
async def test_complete_answers_of_a_wrong_winner_still_fail_the_checks(recovery, change):
    recovery.changes = [change]
    _, failed = await recovery.failed_checks()
    assert failed


def test_only_a_backup_can_be_behind_the_commits_that_the_operator_has_seen():
    observed = phases.observe(phases.running())
    mark = observed.network.status.high_water_mark.tx_id
    for name, answers in observed.node_answers.items():
        assert catching_up.why_not_checkable(observed.network, name, answers) is None
        stale = replace(answers, commit=TxID(mark.view, mark.seqno - 1))
        is_primary = answers.network.primary_id == answers.node_id
        assert (catching_up.why_not_checkable(observed.network, name, stale) is None) == is_primary
