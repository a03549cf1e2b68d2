"""Whatever an endpoint answers, the rules hold, and the network either makes progress or reports the answer."""

from datetime import timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import Phase
from ccf_operator.ccf.node_client import SnapshotRefused
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.controller.execute.refused_effects import RefusedEffects
from ccf_operator.domain.effects import CreateSnapshot
from histories.search import SEARCH
from histories.service.events import HARMLESS, apply_events, events
from model.faulty_endpoints import (
    BUSY,
    ENDPOINTS,
    EVERY_NODE,
    FAULTS,
    GOVERNANCE,
    NOT_FOUND,
    NOT_READY,
    POLLED,
    REMOVE_ROW,
    SIGN,
    Fault,
    created,
    error,
    opened,
)
from model.kubernetes_model import IMAGES
from model.steps.scenarios import assert_healthy_without_loss, kill, names, reconcile_until


def creation(nodes, governed):
    return created(nodes, governed=governed)


def steady(nodes, governed):
    return opened(nodes, governed=governed)


def replacement(nodes, governed):
    history = opened(nodes, governed=governed)
    history.kill(names(history)[-1])
    return history


def rollout(nodes, governed):
    history = opened(nodes, governed=governed)
    history.correct_image(IMAGES[1])
    return history


def recovery(nodes, governed):
    history = opened(nodes, governed=governed)
    kill(history)
    return history


def awaiting_members(nodes, governed):
    history = recovery(nodes, governed)
    reconcile_until(history, lambda: history.status.phase is Phase.AWAITING_MEMBERS)
    return history


SITUATIONS = (replacement, recovery, awaiting_members, rollout, creation, steady)
FAULT = st.tuples(st.integers(-1, 5), st.sampled_from(ENDPOINTS), st.sampled_from((*FAULTS, None)))


def recovers_unread_configuration(history):
    """Return whether faults hid the configuration of an earlier attempt's service, which a proof needs."""
    attempt = history.status.attempt
    return attempt is not None and attempt.base_attempt is not None and attempt.configuration_seqno == 0


def finish(history):
    """Check that the network is healthy or reports a fault, and that it becomes healthy once the faults are removed."""
    history.run_to_completion(rounds=6)
    history.run_for(100, step=10)
    if not history.is_healthy() and not history.reported():
        history.run_to_completion(decides=history.needs_approval())
        history.run_for(100, step=10)
    history.check_no_silent_stall()
    history.faults.clear()
    history.run_to_completion()
    if history.needs_approval() or recovers_unread_configuration(history):
        history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)
    assert not history.status.unexpected_answers


@SEARCH
@given(
    situation=st.sampled_from(SITUATIONS),
    nodes=st.sampled_from([3, 3, 1, 2]),
    governed=st.booleans(),
    steps=st.lists(st.tuples(FAULT, events(*HARMLESS, least=0, most=10)), min_size=1, max_size=5),
)
def test_faulty_endpoints_break_no_rule_and_cause_no_silent_stall(situation, nodes, governed, steps):
    history = situation(nodes, governed)
    for (pick, endpoint, answer), sequence in steps:
        running = names(history)
        history.inject(Fault(running[pick % len(running)] if running and pick >= 0 else EVERY_NODE, endpoint, answer))
        history.reconcile()
        if situation is not creation:  # Events kill nodes, and a service that was never open cannot be recovered.
            apply_events(history, sequence)
    finish(history)


def test_service_that_opened_while_its_consensus_was_unreadable_is_recovered_with_an_approval():
    history = replacement(1, governed=False)
    history.inject(Fault(EVERY_NODE, "/node/consensus", NOT_READY))
    history.reconcile()
    finish(history)
    assert history.status.history[0].approval is not None


@pytest.mark.parametrize("endpoint", POLLED)
def test_each_polled_endpoint_is_reported_after_a_minute(endpoint):
    history = opened()
    primary = history.leader().pod
    history.inject(Fault(primary, endpoint, BUSY))
    history.run_for(45)
    assert not history.reported()
    history.run_for(20)
    assert history.reported() == {(primary, f"GET {endpoint}", 503)}


@pytest.mark.parametrize("old_release", [False, True])
def test_waiting_joiners_and_replaying_candidates_are_no_obstacle(old_release):
    history = replacement(3, governed=False)
    history.ccf.always_reports_state = old_release
    history.run_for(90)
    assert history.status.required_action.kind is ActionKind.TRUST_OR_REMOVE_NODES
    history.ccf.replays_slowly = True
    kill(history)
    history.run_for(90)
    assert any(pod.process.replaying for pod in history.processes())
    assert not any(status.unexpected_answers for status in history.statuses)


def test_a_trusted_joiner_whose_store_stays_unready_is_reported(wording):
    history = trusted_joiner_stays_unready()
    [obstacle] = history.status.obstacles
    assert obstacle.reason == ObstacleReason.UNEXPECTED_ANSWER
    required = history.status.required_action
    assert (required.kind, required.targets) == (ActionKind.REMOVE_OBSTACLE, [obstacle.object])
    [event] = [one for one in history.published if one.reason == ObstacleReason.UNEXPECTED_ANSWER]
    assert (history.status.message, history.status.next_step, event.message) == wording


def trusted_joiner_stays_unready():
    history = replacement(3, governed=False)
    history.run_for(30)
    joiner = names(history)[-1]
    for endpoint in POLLED:
        history.inject(Fault(joiner, endpoint, NOT_FOUND if endpoint == "/node/consensus" else NOT_READY))
    history.trust_and_remove()
    history.run_for(70)
    assert (joiner, "GET /node/state", 503) in history.reported()
    return history


@pytest.mark.parametrize("endpoint", [GOVERNANCE, SIGN, REMOVE_ROW])
def test_a_failing_request_to_the_primary_is_reported_across_a_restart(endpoint):
    history = replacement(3, governed=True)
    history.inject(Fault(EVERY_NODE, endpoint, BUSY))
    history.run_for(120)
    [(node, reported, status)] = before = history.reported()
    assert (node, endpoint in reported, status) == (history.leader().pod, True, 503)
    history.refusals = RefusedEffects(history.refusals.clock)
    history.reconcile()
    assert history.reported() == before
    history.faults.clear()
    history.run_to_completion()
    assert_healthy_without_loss(history)


def test_the_clock_and_the_status_stay_while_the_message_changes_or_a_poll_is_late():
    history = opened()
    node = names(history)[-1]
    history.inject(Fault(node, "/node/version", BUSY))
    history.run_for(70)
    before = history.status
    history.inject(Fault(node, "/node/version", error(503, "TooManyPendingTransactions", "17 are pending")))
    history.run_for(10)
    assert history.status == before
    history.process(node).answers_after = 1.0  # as in the first reconcile after a restart
    history.reconcile()
    assert history.status.unexpected_answers == before.unexpected_answers != []


def test_a_node_that_fails_on_different_endpoints_in_turn_is_reported():
    history = opened()
    node = names(history)[-1]
    for endpoint in ("/node/version", "/node/commit", "/node/version"):
        history.faults.clear()
        history.inject(Fault(node, endpoint, NOT_FOUND))
        history.run_for(25)
    assert history.reported() == {(node, "GET /node/version", 404)}


def test_a_refused_snapshot_request_is_reported_until_one_succeeds():
    history = opened()
    snapshots = history.spec.snapshots.model_copy(update={"time_interval": timedelta(hours=1)})
    history.spec = history.spec.model_copy(update={"snapshots": snapshots})
    history.roll_out(paused=True)
    request = CreateSnapshot(history.leader().pod)
    answer = UnusableAnswer.error("POST /node/snapshot:create", *NOT_FOUND)
    history.refusals.record_answer(request, SnapshotRefused(answer))
    history.run_for(70)
    assert history.reported() == {(request.through, answer.endpoint, 404)}
    history.refusals.done(request)
    history.reconcile()
    assert not history.status.unexpected_answers
