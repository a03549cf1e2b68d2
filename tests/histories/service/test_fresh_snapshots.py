"""Each joiner of an open service gets its own snapshot, and joins without one if the primary writes none."""

from unittest.mock import patch

from model.releases import NEWEST
from model.steps.scenarios import assert_healthy_without_loss, assert_writes_commit, names
from model.upgrade_history import UpgradeHistory, running


def replace_all_nodes(history: UpgradeHistory) -> dict[str, int]:
    """Roll out a setting while a client writes. Return the commit point at which each joiner was planned."""
    old, planned_at = set(names(history)), {}
    history.spec = history.spec.model_copy(update={"tick_interval": history.spec.consensus.message_timeout})
    for _ in range(80):
        assert_writes_commit(history)
        history.reconcile()
        for record in history.status.nodes:
            if record.name not in old:
                planned_at.setdefault(record.name, history.status.high_water_mark.tx_id.seqno)
        history.pass_time(2)
        if history.is_healthy() and old.isdisjoint(names(history)):
            assert_healthy_without_loss(history)
            return planned_at
    raise AssertionError(history.status.message)


def test_each_joiner_of_a_rollout_starts_from_a_snapshot_that_is_newer_than_its_plan():
    history = running(NEWEST)
    with patch.object(history.ccf, "create_snapshot", wraps=history.ccf.create_snapshot) as create:
        planned_at = replace_all_nodes(history)
    assert create.call_count == len(planned_at) == 3
    for pod in history.processes():
        assert pod.process.startup_seqno > planned_at[pod.name]


def test_rollout_completes_if_the_primary_writes_no_snapshot():
    history = running(NEWEST)
    with patch.object(history.ccf, "create_snapshot"):
        assert len(replace_all_nodes(history)) == 3
