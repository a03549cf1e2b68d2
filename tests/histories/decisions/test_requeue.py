from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.api.service_status import QuorumStatus, ServiceStatus
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import LabelPod
from ccf_operator.domain.requeue import BUSY, EAGER, JUST_STARTED, PATIENT, STEADY, WAITING, requeue_after
from ccf_operator.model import labels
from model.world import World
from support.domain.given import at, attempt, context, inputs, record, status


def requeue_delay(world: World) -> float:
    return world.step().wake_after


def lost_with_silent_candidates() -> World:
    """Return a network that lost all nodes, and whose candidates have started but not responded yet."""
    world = World().running()
    world.kill(*world.living())
    while world.status.attempt is None or not all(c.node for c in world.status.attempt.candidates):
        world.step()
    world.step()
    world.silence(*world.living())
    return world


def test_healthy_network_uses_the_steady_requeue_delay() -> None:
    world = World().running()
    world.settle()
    assert requeue_delay(world) == STEADY


@pytest.mark.parametrize(("seconds", "delay"), [(1, BUSY), (60, WAITING)])
def test_network_without_a_primary_is_polled_quickly_only_during_the_election(seconds, delay) -> None:
    leaderless = status(phase=Phase.DEGRADED, quorum=QuorumStatus(unseen_since=at(0)))
    assert requeue_after(context(leaderless, now=at(seconds))) == delay


def test_starting_node_is_polled_quickly_at_first_and_then_more_slowly() -> None:
    world = lost_with_silent_candidates()
    assert requeue_delay(world) == EAGER
    later = replace(world.observe(), now=world.now + JUST_STARTED + timedelta(seconds=1))
    assert decide(later).wake_after == BUSY


def test_requeue_delay_shortens_after_members_accept_the_recovered_service() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    world.now += JUST_STARTED
    assert world.phase() is Phase.AWAITING_MEMBERS
    assert requeue_delay(world) == WAITING
    world.vote()
    assert requeue_delay(world) == BUSY


@pytest.mark.parametrize(("seconds", "delay"), [(2, EAGER), (60, BUSY)])
def test_commit_of_a_quick_opening_is_polled_for_at_the_shortest_interval(seconds, delay) -> None:
    opening = status(phase=Phase.AWAITING_MEMBERS, attempt=attempt())
    opening.service.status, opening.attempt.timeline.accepted_at = ServiceState.OPEN, at(0)
    assert requeue_after(context(opening, now=at(seconds))) == delay


def test_reconcile_that_sees_the_recovered_service_open_also_gives_it_clients() -> None:
    world = World().running()
    world.kill(*world.living())
    world.settle()
    world.accept()
    while world.status.attempt is not None:
        assert not any(record.serving for record in world.status.nodes)
        plan = world.step()
    selected = [it for it in plan.effects if isinstance(it, LabelPod) and (labels.TRAFFIC, "true") in it.labels]
    assert len(selected) == 3


LONG_AGO = at(-3600)


@pytest.mark.parametrize(
    ("since", "seconds"), [(at(0), WAITING), (at(-100), 10.0), (at(-300), PATIENT), (LONG_AGO, PATIENT)]
)
def test_requeue_delay_grows_while_missing_inputs_block_the_start(since: datetime, seconds: float) -> None:
    waits = context(NetworkStatus(phase=Phase.CREATING, phase_since=since), inputs=inputs("ConfigMap m does not exist"))
    assert requeue_after(waits) == seconds


@pytest.mark.parametrize(
    "of",
    [
        status(record("a", command=Command.START), service=ServiceStatus(), phase=Phase.CREATING, phase_since=LONG_AGO),
        status(record("a"), phase=Phase.RUNNING, phase_since=LONG_AGO),
        status(phase=Phase.RECOVERING, phase_since=LONG_AGO, attempt=attempt()),
    ],
    ids=["its first node is there", "it serves", "it is recovered"],
)
def test_missing_inputs_cause_no_backoff_once_the_network_has_started(of: NetworkStatus) -> None:
    assert requeue_after(context(of, inputs=inputs("ConfigMap m does not exist"))) <= STEADY
