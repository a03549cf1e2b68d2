"""The plugin waits for the key of a joiner only while the operator can still learn it."""

from dataclasses import replace

import pytest

from ccf_operator.cli.cluster import connectivity
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.connections import cluster_access
from ccf_operator.cli.sessions import own_nodes
from support.cli import phases

OWN, FOREIGN = "the joiner's ID", "f" * 64


@pytest.fixture
def reported_ids(monkeypatch):
    """What the status shows as the ID of one trusted joiner on each read. A read removes the first value."""
    observed = phases.observe(phases.awaiting_members())
    attempt, reports = observed.network.status.attempt, []
    name = next(one.name for one in observed.network.status.live_nodes() if one.name != attempt.winner.node)

    async def load(*_):
        status = observed.network.status.model_copy(deep=True)
        if (reported := reports.pop(0)) != OWN:
            status.node(name).node_id = reported
        return replace(observed.network, status=status)

    async def query_nodes(*_):
        return observed.node_answers

    async def route(*_):
        return "127.0.0.1:1"

    for module in (cluster_access, own_nodes):
        monkeypatch.setattr(module, "load", load)
    monkeypatch.setattr(cluster_access, "query_nodes", query_nodes)
    monkeypatch.setattr(own_nodes, "KEY_POLL_SECONDS", 0)
    monkeypatch.setattr(connectivity.Routes, "to", route)
    return reports


@pytest.mark.parametrize(
    ("reports", "seconds", "is_safe"),
    [
        ([OWN], 3600, True),
        ([None, None, None, OWN], 3600, True),
        ([None, None, FOREIGN], 3600, False),
        ([None, None], 0, False),
    ],
    ids=["known", "learned later", "learned to be another", "never learned"],
)
async def test_session_waits_for_the_key_of_a_trusted_joiner(reported_ids, monkeypatch, reports, seconds, is_safe):
    monkeypatch.setattr(own_nodes, "KEY_TIMEOUT", seconds)
    reported_ids.extend(reports)
    async with cluster_access.open_session(Kubectl(), "bank") as session:
        assert (not session.bad) == is_safe
    assert reported_ids == []
