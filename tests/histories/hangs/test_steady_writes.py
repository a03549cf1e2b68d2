"""While clients write, a follower is never level with the primary. No wait may depend on that (rule 11)."""

import pytest

from ccf_operator.api.required_action import ActionKind
from histories.hangs.hang_events import LONG_LAG, SHORT_LAG
from model.hang_history import Setup, network
from model.kubernetes_model import IMAGES
from model.steps.running_service import backups, primary


def in_use(*lags_of_joiners):
    history = network(Setup(version="7.0.34"))
    history.has_steady_writes = True
    history.ccf.next_joiners_lag = list(lags_of_joiners)
    return history


def run_until(history, has_happened, steps=60):
    for _ in range(steps):
        history.step()
        if has_happened():
            return
    raise AssertionError(f"{history.status.message} {history.status.next_step}")


def has_all_nodes(history):
    return history.is_healthy() and all(record.joined_at is not None for record in history.status.live_nodes())


def with_joiner_far_behind():
    """Return a network in which the replacement of a crashed node follows the primary from afar, and its name."""
    history = in_use(LONG_LAG)
    history.kill(backups(history)[0].pod)
    run_until(history, lambda: history.status.nodes[-1].unhealthy is not None)
    return history, history.status.nodes[-1].name


def with_advice_on_lag():
    history, joiner = with_joiner_far_behind()
    run_until(history, lambda: history.requires_action(ActionKind.REPLACE_NODES))
    return history, joiner


def test_poll_reads_a_commit_that_no_acknowledgement_has_reached():
    history = in_use()
    leader = history.observe().answers[primary(history).pod]
    assert max(ack.seqno for ack in leader.consensus.acks.values()) < leader.commit.seqno


@pytest.mark.parametrize("lag", [0, SHORT_LAG])
@pytest.mark.parametrize("cause", ["crash", "rollout", "lost majority"])
def test_new_nodes_catch_up_while_clients_write(cause, lag):
    history = in_use(*[lag] * 3)
    old = {record.name for record in history.status.nodes}
    if cause == "rollout":
        history.correct_image(IMAGES[1])
    else:
        for node in backups(history)[: 1 if cause == "crash" else 2]:
            history.kill(node.pod)
    run_until(history, lambda: any(record.name not in old for record in history.status.nodes))
    run_until(history, lambda: has_all_nodes(history))
    history.check_nothing_is_lost()


def test_joiner_counts_in_the_first_reconcile_after_it_is_trusted():
    history = in_use()
    history.kill(backups(history)[0].pod)
    before = primary(history).nodes()
    while primary(history).nodes() <= before:
        history.reconcile()
    history.reconcile()
    assert history.status.nodes[-1].joined_at is not None


def test_short_lag_is_not_recorded_during_a_rollout():
    """A rollout is reconciled so often that a healthy follower can lack the newest high-water mark."""
    history = in_use()
    backups(history)[0].lags_by = SHORT_LAG
    history.ccf.next_joiners_arrive = [False]
    history.correct_image(IMAGES[1])
    for _ in range(40):
        history.reconcile()
        assert all(record.unhealthy is None for record in history.status.nodes)


def test_joiner_that_stays_behind_is_reported_with_its_lag_and_a_step(wording):
    history, joiner = with_advice_on_lag()
    record = history.status.node(joiner)
    assert record.joined_at is None
    assert f"lacked {record.unhealthy.lag} committed transactions" in history.status.message
    assert f"replace bank {joiner}" in history.status.required_action.command
    assert history.status.next_step == wording


def test_report_of_a_lag_changes_nothing_but_the_high_water_mark():
    history, _ = with_advice_on_lag()
    before = history.status.model_dump(exclude={"high_water_mark"})
    for _ in range(3):
        history.reconcile()
        assert history.status.model_dump(exclude={"high_water_mark"}) == before


def test_advised_replacement_begins_immediately_and_loses_nothing():
    history, joiner = with_advice_on_lag()
    history.roll_out(replace=[joiner])
    run_until(history, lambda: has_all_nodes(history), steps=8)
    assert history.process(history.status.nodes[-1].name).lags_by == 0
    history.check_nothing_is_lost()


def test_joiner_that_stays_behind_catches_up_when_the_writes_pause():
    history, joiner = with_advice_on_lag()
    history.has_steady_writes = False
    run_until(history, lambda: has_all_nodes(history), steps=8)
    assert history.status.node(joiner).unhealthy is None


def test_joiner_that_stays_behind_is_replaced_without_a_request():
    history, joiner = with_advice_on_lag()
    run_until(history, lambda: has_all_nodes(history))
    assert joiner not in {record.name for record in history.status.live_nodes()}


def test_wait_for_a_joiner_ends_even_if_reconciles_are_further_apart_than_its_lag():
    history, joiner = with_joiner_far_behind()
    for _ in range(20):
        history.step(pause=2 * LONG_LAG)
    assert joiner not in {record.name for record in history.status.live_nodes()}


def test_paused_rollout_is_named_as_the_obstacle_to_a_replacement():
    history, _ = with_advice_on_lag()
    history.roll_out(paused=True)
    history.reconcile()
    assert "rollout resume" in history.status.required_action.command


def test_slow_joiner_that_reduces_its_lag_needs_no_action():
    history, joiner = with_joiner_far_behind()
    process = history.process(joiner)
    process.lags_by, process.gets = 0, len(process.log)
    for _ in range(60):
        history.write()
    history.reconcile()
    history.status.node(joiner).unhealthy = None  # Its lag is first recorded at its peak.
    for _ in range(20):
        process.gets += 5
        history.step()
        assert history.status.node(joiner).joined_at is None
        assert history.status.required_action is None
