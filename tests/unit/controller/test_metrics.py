from datetime import UTC, datetime, timedelta

import pytest
from prometheus_client import generate_latest

from ccf_operator.api.attempt_status import Timeline
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.controller.metrics import Metrics, step_durations
from ccf_operator.domain.presentation.measurements import Sample

LABELS = {"namespace": "prod", "network": "bank"}


def test_deleted_network_leaves_no_series() -> None:
    metrics = Metrics()
    metrics.network_measured("uid", "prod", "bank", [Sample("ccf_network_nodes_wanted", 3)])
    assert metrics.registry.get_sample_value("ccf_network_nodes_wanted", LABELS) == 3
    metrics.network_gone("uid")
    assert metrics.registry.get_sample_value("ccf_network_nodes_wanted", LABELS) is None


def test_reconciles_are_counted_by_result() -> None:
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


def test_step_duration_starts_at_the_previous_step_that_was_reached() -> None:
    start = datetime(2026, 1, 1, tzinfo=UTC)
    timeline = Timeline(proven_at=start, fenced_at=start + timedelta(seconds=2), chosen_at=start + timedelta(seconds=5))
    assert list(step_durations(timeline)) == [("fenced", 2.0), ("chosen", 3.0)]
    assert list(step_durations(Timeline())) == []


def test_step_histogram_is_exported_before_the_first_recovery() -> None:
    assert Metrics().registry.get_sample_value("ccf_recovery_step_duration_seconds_count", {"step": "open"}) == 0


def test_network_series_are_removed_when_leadership_ends() -> None:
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


def test_scrape_matches_the_prometheus_library_after_networks_change_or_are_deleted() -> None:
    metrics = Metrics()
    for uid, wanted in (("a", 3), ("b", 5), ("a", 7)):
        samples = [Sample("ccf_network_nodes_wanted", wanted), Sample("ccf_network_phase", 1, {"phase": "Running"})]
        metrics.network_measured(uid, "prod", f"bank-{uid}", samples)
        assert metrics.exposition() == generate_latest(metrics.registry)
    metrics.network_gone("b")
    assert metrics.exposition() == generate_latest(metrics.registry)
    assert b'ccf_network_nodes_wanted{namespace="prod",network="bank-a"} 7.0' in metrics.exposition()
