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
from support.domain import given

CREATE, LABEL = CreateNode("a"), LabelPod("a", "uid-a", (("traffic", "true"),))
FORBIDDEN = Forbidden("no", status=403)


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
    refusals.refuse(
        refusal(effect, FORBIDDEN, observation, passing=passing), dependencies(effect, observation), urgent=urgent
    )


def retry_delays(
    refusals: RefusedEffects, clock: Clock, *, passing: bool = False, urgent: bool = False, tries: int = 8
) -> list[float]:
    """Return the delay in seconds before each retry."""
    found = []
    for _ in range(tries):
        refuse(refusals, CREATE, passing=passing, urgent=urgent)
        pause = refusals.next_due()
        assert pause is not None
        found.append(pause)
        clock.now += pause
        assert refusals.is_due(CREATE, dependencies(CREATE, OBSERVATION))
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
def test_refused_effect_is_retried_with_exponential_backoff(passing: bool, urgent: bool, expected: list[float]) -> None:
    clock = Clock()
    assert retry_delays(RefusedEffects(clock), clock, passing=passing, urgent=urgent) == expected


def test_refused_effect_is_not_retried_before_its_delay_ends() -> None:
    clock = Clock()
    refusals = RefusedEffects(clock)
    refuse(refusals, CREATE)
    clock.now = 0.9
    assert not refusals.is_due(CREATE, dependencies(CREATE, OBSERVATION))
    assert refusals.is_due(CreateNode("b"), dependencies(CreateNode("b"), OBSERVATION))


@pytest.mark.parametrize(
    ("effect", "changed"),
    [
        (CREATE, {"generation": 2}),
        (CREATE, {"inputs": given.inputs("a file is missing")}),
        (CREATE, {"pods": {"a": given.pod("a", labels={"x": "y"})}}),
        (CREATE, {"status": given.status(attempt=given.attempt())}),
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
def test_refused_effect_is_retried_immediately_when_a_dependency_changes(
    effect: Effect, changed: dict[str, object]
) -> None:
    clock = Clock()
    refusals = RefusedEffects(clock)
    for _ in range(5):
        refuse(refusals, effect)
    assert not refusals.is_due(effect, dependencies(effect, observation_with()))
    assert refusals.is_due(effect, dependencies(effect, observation_with(**changed)))
    refuse(refusals, effect, observation=observation_with(**changed))
    assert refusals.next_due() == 1.0


def test_refused_effect_is_retried_immediately_when_its_content_changes() -> None:
    refusals = RefusedEffects(Clock())
    refuse(refusals, LABEL)
    other = replace(LABEL, labels=(("traffic", None),))
    assert not refusals.is_due(LABEL, dependencies(LABEL, OBSERVATION))
    assert refusals.is_due(other, dependencies(other, OBSERVATION))
    refuse(refusals, other)
    assert [one.effect for one in refusals.standing] == [other]


def test_success_makes_refused_effects_of_the_same_kind_due_immediately() -> None:
    refusals = RefusedEffects(Clock())
    for effect in (CREATE, CreateNode("b"), LABEL):
        refuse(refusals, effect)
    refusals.done(CREATE)
    assert [one.effect for one in refusals.standing] == [CreateNode("b"), LABEL]
    assert refusals.is_due(CreateNode("b"), dependencies(CreateNode("b"), OBSERVATION))
    assert not refusals.is_due(LABEL, dependencies(LABEL, OBSERVATION))


def test_forgetting_an_effect_does_not_make_other_refused_effects_due() -> None:
    refusals = RefusedEffects(Clock())
    for effect in (CREATE, CreateNode("b")):
        refuse(refusals, effect)
    refusals.forget(CREATE)
    assert not refusals.is_due(CreateNode("b"), dependencies(CreateNode("b"), OBSERVATION))


def test_refusal_is_forgotten_when_the_effect_is_no_longer_planned() -> None:
    refusals = RefusedEffects(Clock())
    refuse(refusals, CREATE)
    refuse(refusals, ApplyTrustedBudget(1))
    refusals.keep([ApplyTrustedBudget(2)])
    assert [one.effect for one in refusals.standing] == [ApplyTrustedBudget(1)]
    refusals.keep([])
    assert refusals.standing == ()
    assert refusals.next_due() is None


def test_repeated_refusal_keeps_the_first_time_and_the_latest_reason() -> None:
    refusals = RefusedEffects(Clock())
    refuse(refusals, CREATE)
    later = observation_with(now=given.at(60))
    refusals.refuse(refusal(CREATE, Conflict("taken", status=409), later, passing=True), None, urgent=False)
    assert [(one.since, one.reason) for one in refusals.standing] == [(given.START, "Conflict")]


@pytest.mark.parametrize(
    "effect",
    [PublishEvent("Lost", "", given.START), AcknowledgeState("a", "0e", "token")],
    ids=["an event", "a signature"],
)
def test_events_and_signatures_are_exempt_from_backoff(effect: Effect) -> None:
    refusals = RefusedEffects(Clock())
    refuse(refusals, effect)
    assert refusals.standing == ()
    assert refusals.is_due(effect, dependencies(effect, OBSERVATION))


def forbidden_for(kind: str) -> KubeError:
    error = Forbidden("no", status=403)
    error.about = kind
    return error


@pytest.mark.parametrize(
    ("effect", "error", "expected"),
    [
        (CREATE, FORBIDDEN, (ObstacleSource.API_SERVER, "Pod a", "Forbidden")),
        (CREATE, forbidden_for("ConfigMap a"), (ObstacleSource.API_SERVER, "ConfigMap a", "Forbidden")),
        (CreateClaim("v"), FORBIDDEN, (ObstacleSource.API_SERVER, "PersistentVolumeClaim v", "Forbidden")),
        (CREATE, NotRenderable("nothing to start from"), (ObstacleSource.API_SERVER, "Pod a", "NotRenderable")),
        (DeleteRetiredNode("a", "0e"), RemoveRefused("no"), (ObstacleSource.CCF, "Pod a", "Refused")),
        (
            CreateVolumeSnapshot("s", "v", None),
            FORBIDDEN,
            (ObstacleSource.API_SERVER, "PersistentVolumeClaim v", "Forbidden"),
        ),
        (ApplyTrustedBudget(1), FORBIDDEN, (ObstacleSource.API_SERVER, "CCFNetwork bank", "Forbidden")),
    ],
)
def test_refusal_names_its_source_object_and_reason(
    effect: Effect, error: Exception, expected: tuple[ObstacleSource, str, str]
) -> None:
    found = refusal(effect, error, OBSERVATION, passing=False)
    assert (found.source, found.about, found.reason) == expected
