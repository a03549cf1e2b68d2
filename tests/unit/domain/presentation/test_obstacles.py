from collections.abc import Sequence

import pytest

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.obstacle_status import ExpansionState, Obstacle, ObstacleSource
from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.domain.obstacles import tracking
from ccf_operator.domain.presentation import obstacles
from ccf_operator.domain.presentation.leading_cause import by_cause
from support.domain import given
from support.domain.given import at

API, SCHEDULER, KUBELET = ObstacleSource.API_SERVER, ObstacleSource.SCHEDULER, ObstacleSource.KUBELET
STORAGE = ObstacleSource.STORAGE


def obstacle(
    about: str = "Pod a",
    source: ObstacleSource = KUBELET,
    reason: str = "FailedMount",
    said: str = "no",
    since: int = 0,
) -> Obstacle:
    return Obstacle(source=source, object=about, reason=reason, message=said, since=at(since))


def tracked(*found: Obstacle, known: Sequence[Obstacle] = ()) -> list[tuple[str, str, int]]:
    return [
        (one.object, one.message, round((one.since - given.START).total_seconds()))
        for one in tracking.updated_obstacles(known, found)
    ]


def test_persistent_obstacle_keeps_its_timestamp_and_gets_the_latest_message() -> None:
    again, new = obstacle(said="and\n  again", since=9), obstacle("Pod b", said="new", since=9)
    assert tracked(again, new, known=[obstacle(said="once", since=3)]) == [
        ("Pod a", "and again", 3),
        ("Pod b", "new", 9),
    ]


def test_resolved_obstacle_is_removed() -> None:
    assert tracked(known=[obstacle()]) == []


def test_duplicate_obstacle_is_kept_once() -> None:
    assert tracked(obstacle(said="first"), obstacle(said="second")) == [("Pod a", "first", 0)]


def test_obstacles_are_sorted_by_source_and_capped() -> None:
    many = [obstacle(f"Pod {number:02}") for number in range(40)]
    found = tracking.updated_obstacles([], [*many, obstacle("Pod z", SCHEDULER), obstacle("Pod z", API)])
    assert [one.source for one in found[:3]] == [API, SCHEDULER, KUBELET]
    assert len(found) == tracking.KEPT


def test_long_message_is_truncated() -> None:
    assert len(tracking.shorten("x" * 9000)) == tracking.LONGEST_MESSAGE


@pytest.mark.parametrize("message", ["it starts", ""], ids=["appended", "alone"])
def test_obstacles_are_appended_to_the_message(message: str, wording) -> None:
    reported = obstacles.add_obstacles(message, [obstacle()])
    assert reported.startswith(message)
    assert obstacles.describe_obstacles([obstacle()]) in reported
    assert reported == wording


def test_a_message_is_unchanged_without_a_new_obstacle() -> None:
    assert obstacles.add_obstacles("it starts", []) == "it starts"
    message = "a waits: no such image"
    assert obstacles.add_obstacles(message, [obstacle(said="no such image")]) == message


def test_each_cause_is_named_with_its_objects_and_only_the_first_two_are_quoted(wording) -> None:
    standing = [obstacle("Pod a"), obstacle("Pod b"), obstacle("Pod c"), obstacle(reason="X"), obstacle(reason="Y")]
    described = obstacles.describe_obstacles(standing)
    assert (described.count("Obstacle"), described.count(":")) == (3, 2)
    assert "Pods a, b, c" in described
    assert described == wording


def test_messages_that_name_their_own_disks_are_quoted_once_and_attributed() -> None:
    standing = [obstacle(f"Pod {name}", said=f"vol-{name} is denied.") for name in "abc"]
    described = obstacles.add_obstacles("", standing)
    assert described == (
        "Obstacle FailedMount affects Pods a, b, c, and the messages differ. For a, it reports: vol-a is denied. "
        "See status.obstacles for details."
    )
    assert obstacles.add_obstacles(described, standing) == described


@pytest.mark.parametrize(
    ("source", "reason", "first", "second"),
    [
        (API, "WebhookFailed", {"message": 'webhook "one" is down'}, {"message": 'webhook "two" is down'}),
        (STORAGE, "FailedAttachVolume", {"message": "Volume is already "}, {"message": "denied"}),
        (STORAGE, "VolumeTooFull", {"expansion": ExpansionState.NOT_ALLOWED}, {}),
        (SCHEDULER, "Cordoned", {"culprit": "m0"}, {"culprit": "m1"}),
        (SCHEDULER, "Unschedulable", {"culprit": "m0"}, {}),
    ],
)
def test_obstacles_that_need_different_repairs_are_different_causes(source, reason, first, second) -> None:
    one, other = (obstacle(about, source, reason) for about in ("Pod a", "Pod b"))
    assert len(by_cause([one.model_copy(update=first), other.model_copy(update=second)])) == 2


def test_advice_addresses_the_first_obstacle() -> None:
    step = obstacles.advise_on_obstacles([obstacle(), obstacle("Pod b")], "bank")
    assert step is not None
    assert "kubectl -n bank describe pod a" in step.next_step
    assert step.required == RequiredAction(actor=Actor.PERSON, kind=ActionKind.REMOVE_OBSTACLE, targets=["Pod a"])
    assert obstacles.advise_on_obstacles([], "bank") is None


def test_obstacles_appear_in_the_attempt_message_and_candidate_details() -> None:
    result = given.candidate("b", result=CandidateResult.EMPTY, detail="the volume holds no ledger")
    attempt = given.attempt(given.candidate("a"), result, message="waiting")
    attempt = obstacles.attempt_with_obstacles(attempt, [obstacle("Pod r-a")])
    described = obstacles.describe_obstacles([obstacle("Pod r-a")])
    assert all(data in described for data in ("Pod r-a", "FailedMount"))
    assert attempt.message == obstacles.add_obstacles("waiting", [obstacle("Pod r-a")])
    assert [c.detail for c in attempt.candidates] == [described, "the volume holds no ledger"]

    attempt = obstacles.attempt_with_obstacles(attempt, [])
    assert [c.detail for c in attempt.candidates] == [None, "the volume holds no ledger"]
