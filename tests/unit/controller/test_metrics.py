from __future__ import annotations

from datetime import UTC, datetime, timedelta

import pytest
from prometheus_client import generate_latest

from ccf_operator.api.attempt_status import Timeline
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.controller.metrics import Metrics, step_durations
from ccf_operator.domain.presentation.measurements import Sample

LABELS = {"namespace": "prod", "network": "bank"}


def test_a_network_that_is_gone_leaves_no_series() -> None:
    metrics = Metrics()
    metrics.network_measured("uid", "prod", "bank", [Sample("ccf_network_nodes_wanted", 3)])
    assert metrics.registry.get_sample_value("ccf_network_nodes_wanted", LABELS) == 3
    metrics.network_gone("uid")
    assert metrics.registry.get_sample_value("ccf_network_nodes_wanted", LABELS) is None


def test_a_pass_counts_as_what_it_came_to() -> None:
    metrics = Metrics()
    with metrics.measure_reconcile():
        pass
    with pytest.raises(ValueError, match="no"), metrics.measure_reconcile():
        raise ValueError("no")
    counted = {
        result: metrics.registry.get_sample_value("ccf_operator_reconcile_total", {"result": result})
        for result in ("success", "error")
    }
    assert counted == {"success": 1, "error": 1}


def test_a_step_takes_as_long_as_since_the_one_before_that_was_reached() -> None:
    start = datetime(2026, 1, 1, tzinfo=UTC)
    timeline = Timeline(proven_at=start, fenced_at=start + timedelta(seconds=2), chosen_at=start + timedelta(seconds=5))
    assert list(step_durations(timeline)) == [("fenced", 2.0), ("chosen", 3.0)]
    assert list(step_durations(Timeline())) == []


def test_steps_are_counted_before_the_first_recovery() -> None:
    assert Metrics().registry.get_sample_value("ccf_recovery_step_duration_seconds_count", {"step": "open"}) == 0


def test_an_operator_that_leads_no_more_shows_no_network() -> None:
    metrics = Metrics()
    with metrics.leading():
        metrics.network_measured("uid", "prod", "bank", [Sample("ccf_network_nodes_wanted", 3)])
    assert metrics.registry.get_sample_value("ccf_network_nodes_wanted", LABELS) is None


async def test_polls_of_nodes_are_counted_by_whether_they_answered() -> None:
    metrics = Metrics()

    async def ask(host: str, *_: object, **__: object) -> NodeAnswers:
        return NodeAnswers(reached=host == "alive")

    counted = metrics.counting_polls(ask)
    for host in ("alive", "dead", "alive"):
        await counted(host, 1, expected_node_id=None, so_far=lambda _: None)
    found = [
        metrics.registry.get_sample_value("ccf_operator_node_polls_total", {"result": result})
        for result in ("answered", "silent")
    ]
    assert found == [2, 1]


def test_a_scrape_shows_what_the_library_would_write_also_after_a_network_has_changed_or_gone() -> None:
    metrics = Metrics()
    for uid, wanted in (("a", 3), ("b", 5), ("a", 7)):
        samples = [Sample("ccf_network_nodes_wanted", wanted), Sample("ccf_network_phase", 1, {"phase": "Running"})]
        metrics.network_measured(uid, "prod", f"bank-{uid}", samples)
        assert metrics.exposition() == generate_latest(metrics.registry)
    metrics.network_gone("b")
    assert metrics.exposition() == generate_latest(metrics.registry)
    assert b'ccf_network_nodes_wanted{namespace="prod",network="bank-a"} 7.0' in metrics.exposition()
