from __future__ import annotations

from dataclasses import dataclass, replace

import pytest

from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.ccf.node_client import RemoveRefused
from ccf_operator.controller.execute.refused_effects import LONGEST, URGENT, RefusedEffects, dependencies, refusal
from ccf_operator.domain.effects import (
    AcknowledgeState,
    ApplyTrustedBudget,
    CreateClaim,
    CreateNode,
    CreateVolumeSnapshot,
    DeleteRetiredNode,
    Effect,
    ExpandClaim,
    LabelPod,
    PublishEvent,
)
from ccf_operator.domain.observation import Observation
from ccf_operator.kube.errors import Conflict, Forbidden, KubeError
from ccf_operator.render.node_spec import NotRenderable
from unit.domain import given

MAKE, LABEL = CreateNode("a"), LabelPod("a", "uid-a", (("traffic", "true"),))
NO = Forbidden("no", status=403)


@dataclass
class Clock:
    now: float = 0.0

    def __call__(self) -> float:
        return self.now


def observation_with(**fields: object) -> Observation:
    return replace(given.observation(given.status(given.record("a"), given.record("b"))), **fields)  # type: ignore[arg-type]


OBSERVATION = observation_with()


def refuse(
    refusals: RefusedEffects,
    effect: Effect,
    *,
    passing: bool = False,
    urgent: bool = False,
    observation: Observation = OBSERVATION,
) -> None:
    refusals.refuse(refusal(effect, NO, observation, passing=passing), dependencies(effect, observation), urgent=urgent)


def pauses(
    refusals: RefusedEffects, clock: Clock, *, passing: bool = False, urgent: bool = False, tries: int = 8
) -> list[float]:
    """Seconds until each next try."""
    found = []
    for _ in range(tries):
        refuse(refusals, MAKE, passing=passing, urgent=urgent)
        pause = refusals.next_due()
        assert pause is not None
        found.append(pause)
        clock.now += pause
        assert refusals.is_due(MAKE, dependencies(MAKE, OBSERVATION))
    return found


@pytest.mark.parametrize(
    ("passing", "urgent", "expected"),
    [
        (False, False, [1, 2, 4, 8, 16, LONGEST, LONGEST, LONGEST]),
        (False, True, [1, 2, 4, URGENT, URGENT, URGENT, URGENT, URGENT]),
        (True, False, [0, 0.25, 0.5, 1, 2, 4, 8, 16]),
    ],
    ids=["refused", "refused during an attempt", "may pass"],
)
def test_what_was_refused_is_tried_again_with_growing_pauses(
    passing: bool, urgent: bool, expected: list[float]
) -> None:
    clock = Clock()
    assert pauses(RefusedEffects(clock), clock, passing=passing, urgent=urgent) == expected


def test_before_its_time_it_is_not_tried() -> None:
    clock = Clock()
    refusals = RefusedEffects(clock)
    refuse(refusals, MAKE)
    clock.now = 0.9
    assert not refusals.is_due(MAKE, dependencies(MAKE, OBSERVATION))
    assert refusals.is_due(CreateNode("b"), dependencies(CreateNode("b"), OBSERVATION))


@pytest.mark.parametrize(
    ("effect", "changed"),
    [
        (MAKE, {"generation": 2}),
        (MAKE, {"inputs": given.inputs("a file is missing")}),
        (MAKE, {"pods": {"a": given.pod("a", labels={"x": "y"})}}),
        (MAKE, {"status": given.status(attempt=given.attempt())}),
        (CreateClaim("v-a"), {"claims": {"v-a": given.claim("v-a", version="7")}}),
        (ExpandClaim("v-a", "uid-v-a", "2Gi"), {"claims": {"v-a": given.claim("v-a", version="7")}}),
        (DeleteRetiredNode("a", "0e"), {"pods": {"a": given.pod("a", ip="10.0.0.9")}}),
    ],
    ids=[
        "the spec",
        "what the spec refers to",
        "its pod",
        "an attempt begins",
        "its claim",
        "the PVC to expand",
        "the pod to query",
    ],
)
def test_it_is_tried_at_once_where_the_cause_may_be_gone(effect: Effect, changed: dict[str, object]) -> None:
    clock = Clock()
    refusals = RefusedEffects(clock)
    for _ in range(5):
        refuse(refusals, effect)
    assert not refusals.is_due(effect, dependencies(effect, observation_with()))
    assert refusals.is_due(effect, dependencies(effect, observation_with(**changed)))
    refuse(refusals, effect, observation=observation_with(**changed))
    assert refusals.next_due() == 1.0


def test_what_an_effect_writes_is_a_cause_too() -> None:
    refusals = RefusedEffects(Clock())
    refuse(refusals, LABEL)
    other = replace(LABEL, labels=(("traffic", None),))
    assert not refusals.is_due(LABEL, dependencies(LABEL, OBSERVATION))
    assert refusals.is_due(other, dependencies(other, OBSERVATION))
    refuse(refusals, other)
    assert [one.effect for one in refusals.standing] == [other]


def test_others_of_its_kind_are_tried_at_once_when_one_is_done() -> None:
    refusals = RefusedEffects(Clock())
    for effect in (MAKE, CreateNode("b"), LABEL):
        refuse(refusals, effect)
    refusals.done(MAKE)
    assert [one.effect for one in refusals.standing] == [CreateNode("b"), LABEL]
    assert refusals.is_due(CreateNode("b"), dependencies(CreateNode("b"), OBSERVATION))
    assert not refusals.is_due(LABEL, dependencies(LABEL, OBSERVATION))


def test_one_that_changed_nothing_says_nothing_about_the_others() -> None:
    refusals = RefusedEffects(Clock())
    for effect in (MAKE, CreateNode("b")):
        refuse(refusals, effect)
    refusals.forget(MAKE)
    assert not refusals.is_due(CreateNode("b"), dependencies(CreateNode("b"), OBSERVATION))


def test_what_is_not_asked_for_any_more_is_forgotten() -> None:
    refusals = RefusedEffects(Clock())
    refuse(refusals, MAKE)
    refuse(refusals, ApplyTrustedBudget(1))
    refusals.keep([ApplyTrustedBudget(2)])
    assert [one.effect for one in refusals.standing] == [ApplyTrustedBudget(1)]
    refusals.keep([])
    assert refusals.standing == ()
    assert refusals.next_due() is None


def test_it_is_known_since_when_and_why_now() -> None:
    refusals = RefusedEffects(Clock())
    refuse(refusals, MAKE)
    later = observation_with(now=given.at(60))
    refusals.refuse(refusal(MAKE, Conflict("taken", status=409), later, passing=True), None, urgent=False)
    assert [(one.since, one.reason) for one in refusals.standing] == [(given.START, "Conflict")]


@pytest.mark.parametrize(
    "effect",
    [PublishEvent("Lost", "", given.START), AcknowledgeState("a", "0e", "token")],
    ids=["an event", "a signature"],
)
def test_what_has_a_pace_of_its_own_is_left_alone(effect: Effect) -> None:
    refusals = RefusedEffects(Clock())
    refuse(refusals, effect)
    refusals.keep([effect])
    refusals.done(effect)
    assert refusals.standing == ()
    assert refusals.is_due(effect, dependencies(effect, OBSERVATION))


def about(kind: str) -> KubeError:
    error = Forbidden("no", status=403)
    error.about = kind
    return error


@pytest.mark.parametrize(
    ("effect", "error", "expected"),
    [
        (MAKE, NO, (ObstacleSource.API_SERVER, "Pod a", "Forbidden")),
        (MAKE, about("ConfigMap a"), (ObstacleSource.API_SERVER, "ConfigMap a", "Forbidden")),
        (CreateClaim("v"), NO, (ObstacleSource.API_SERVER, "PersistentVolumeClaim v", "Forbidden")),
        (MAKE, NotRenderable("nothing to start from"), (ObstacleSource.API_SERVER, "Pod a", "NotRenderable")),
        (DeleteRetiredNode("a", "0e"), RemoveRefused("no"), (ObstacleSource.CCF, "Pod a", "Refused")),
        (CreateVolumeSnapshot("s", "v", None), NO, (ObstacleSource.API_SERVER, "PersistentVolumeClaim v", "Forbidden")),
        (ApplyTrustedBudget(1), NO, (ObstacleSource.API_SERVER, "CCFNetwork bank", "Forbidden")),
    ],
)
def test_who_has_refused_what(effect: Effect, error: Exception, expected: tuple[ObstacleSource, str, str]) -> None:
    found = refusal(effect, error, OBSERVATION, passing=False)
    assert (found.source, found.about, found.reason) == expected
