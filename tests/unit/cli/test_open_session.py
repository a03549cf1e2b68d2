"""A new node closes members' connections until it has committed its certificate, so a session waits for it."""

from dataclasses import replace

import pytest

from ccf_operator.cli.cluster import connectivity
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.connections import cluster_access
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
