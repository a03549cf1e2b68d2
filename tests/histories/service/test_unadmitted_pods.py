"""The status never blames a volume or a host for a pod that the API server has not admitted (rule 28)."""

import re
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.node_status import Command, Placement, PodState
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.domain.adoption.volume_scan import scan_failure
from ccf_operator.domain.effects import CreateNode, Effect
from ccf_operator.domain.membership.joiner_state import JoinerState, judge_joiner
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.obstacles.sources import GRACE_PERIOD
from ccf_operator.domain.presentation import long_waits
from ccf_operator.domain.presentation.candidate_advice import add_slow_candidates
from ccf_operator.domain.presentation.machine_advice import advise_on_machines
from ccf_operator.domain.presentation.message import Message
from ccf_operator.domain.presentation.obstacle_advice import LIST_WEBHOOKS
from ccf_operator.domain.quorum.service import ServiceView
from model.governed import GovernedHistory
from model.steps.running_service import run_for
from model.steps.scenarios import is_awaiting_members, kill
from support.domain import given

BLAME = re.compile("repair (the|its) storage|recovery exclude|bring back|kubectl taint")


class UnadmittedHistory(GovernedHistory):
    """A lost service, in a cluster where every creation of a node's pod times out."""

    def __init__(self, *, knows_refusals: bool) -> None:
        super().__init__()
        self.knows_refusals = knows_refusals
        """False for an operator that has just restarted in each reconcile."""
        self.watch()
        self.run_to_completion()
        self.write()
        self.refused: frozenset[type[Effect]] = frozenset({CreateNode})
        kill(self)

    def observe(self, between: Callable[[], object] = lambda: None) -> Observation:
        observation = super().observe(between)
        lasting = (one for one in observation.refusals if self.now - one.since >= GRACE_PERIOD)
        timeouts = (replace(one, reason=ObstacleReason.UNAVAILABLE, passing=True) for one in lasting)
        return replace(observation, refusals=tuple(timeouts) if self.knows_refusals else ())


@pytest.mark.parametrize("knows_refusals", [True, False])
def test_advice_for_candidates_that_are_not_admitted_points_to_admission(knows_refusals: bool) -> None:
    history = UnadmittedHistory(knows_refusals=knows_refusals)
    for minutes in (3, 8):  # Before and after the start deadline.
        run_for(history, minutes * 60)
        assert not BLAME.search(history.status.next_step)
        assert history.status.next_step.count(LIST_WEBHOOKS) == 1
    history.refused = frozenset()
    run_for(history, 2 * 60)
    assert is_awaiting_members(history)


def uncreated(name: str, **fields: Any):
    return given.record(name, pod_uid=None, node_id=None, machine=None, state=PodState.NOT_CREATED, **fields)


def test_joiner_without_a_pod_is_not_blamed_on_a_kubernetes_node() -> None:
    joiner = uncreated("j")
    [step] = advise_on_machines(given.context(given.status(joiner), pods={}), [joiner])
    assert step.command == LIST_WEBHOOKS


def test_long_wait_for_a_joiner_without_a_pod_is_not_blamed_on_its_storage() -> None:
    winner = given.record("r-a", command=Command.RECOVER, attempt=1, joined_at=given.START)
    attempt = given.attempt(given.recovered("a", "2.20"), winner=given.chosen_node("r-a"))
    context = given.context(given.status(winner, uncreated("j", attempt=1), attempt=attempt), pods={})
    assert [step.command for step in long_waits._await_joiners(context)] == [LIST_WEBHOOKS]


def test_joiner_without_a_pod_is_not_said_to_be_unschedulable() -> None:
    joiner = uncreated("j", placement=Placement(tentative=True), join_target="a")
    context = given.context(given.status(given.record("a"), joiner), after=900, pods={})
    state, why = judge_joiner(context, joiner, ServiceView(given.OLD, {}, "a"), set())
    assert state is JoinerState.NO_SPREAD_PLACE
    assert "scheduled" not in why


def test_scan_has_not_failed_before_a_restarted_operator_has_tried_to_create_its_pod() -> None:
    def failure(watched_for: float) -> str | None:
        context = given.context(given.status(), after=9000, watched_since=given.at(9000 - watched_for))
        return scan_failure(context, given.claim("v"), given.START)

    assert failure(0) is None
    assert "admission" in failure(600)


def test_only_the_volume_of_an_admitted_pod_is_blamed_if_two_candidates_stall() -> None:
    fields = {"command": Command.RECOVER, "attempt": 1}
    attaching = given.record("r-b", volume="v-b", node_id=None, state=PodState.ATTACHING, **fields)
    attempt = given.attempt(given.candidate("a"), given.candidate("b"))
    status = given.status(uncreated("r-a", volume="v-a", **fields), attaching, attempt=attempt)
    context = given.context(status, after=180, pods={"r-b": given.pod("r-b")})
    advice = add_slow_candidates(context, Message()).next_step
    assert LIST_WEBHOOKS in advice
    assert "v-b" in advice
    assert "v-a" not in advice
    assert "recovery exclude" not in advice
