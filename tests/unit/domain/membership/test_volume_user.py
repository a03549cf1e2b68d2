"""Pods run as the user that can read the volumes, even if the spec has changed."""

import pytest

from ccf_operator.domain.decide import decide
from ccf_operator.domain.membership.volume_user import with_volume_user
from ccf_operator.domain.observation import Observation
from support.domain.given import configuration, observation, pod, quorum, record, spec, status


def observation_with(*, recorded: int | None, a: int | None, b: int | None = None, leads: bool = True) -> Observation:
    """Return an observation of two nodes whose pods run as these users. `a` is the primary."""
    of = status(record("a"), record("b"), configuration=configuration("a", "b"), run_as_user=recorded)
    pods = {name: pod(name, run_as_user=user) for name, user in (("a", a), ("b", b))}
    return observation(of, pods=pods, answers=quorum("a", "b") if leads else {})


@pytest.mark.parametrize(
    ("observed", "user"),
    [
        (observation_with(recorded=None, a=1000), 1000),
        (observation_with(recorded=None, a=1000, leads=False), None),
        (observation_with(recorded=1000, a=2000, b=1000), 1000),
        (observation_with(recorded=7, a=1000, b=1000), 1000),
        (observation_with(recorded=7, a=1000, b=1000, leads=False), 7),
    ],
    ids=["the primary's", "not known yet", "the first counts", "edited", "nobody to ask"],
)
def test_volume_user_is_recorded_from_the_running_pods(observed: Observation, user: int | None) -> None:
    assert decide(observed).status.run_as_user == user


@pytest.mark.parametrize(
    ("users", "user"), [((2000, 1000, 1000), 1000), ((2000, 1000), 2000), ((2000, 2000, 1000), 2000)]
)
def test_most_common_user_is_recorded_when_pods_run_as_different_users(users: tuple[int, ...], user: int) -> None:
    """The first user is that of the primary."""
    names = ("a", "b", "c")[: len(users)]
    of = status(*(record(name) for name in names), configuration=configuration(*names))
    pods = {name: pod(name, run_as_user=runs_as) for name, runs_as in zip(names, users, strict=True)}
    assert decide(observation(of, pods=pods, answers=quorum(*names))).status.run_as_user == user


def test_recorded_user_overrides_a_changed_user_in_the_spec() -> None:
    changed = spec(pods={"runAsUser": 2000, "hostSpread": "Preferred"})
    kept = with_volume_user(changed, status(run_as_user=1000)).pods
    assert (kept.run_as_user, kept.host_spread) == (1000, changed.pods.host_spread)
    assert with_volume_user(changed, status()) == changed


def test_ignored_user_in_the_spec_is_reported_as_an_obstacle(wording) -> None:
    of = status(record("a"), run_as_user=1000)
    reported = decide(observation(of, requested_user=2000)).status.obstacles
    assert [(one.object, one.reason) for one in reported] == [("CCFNetwork bank", "OtherUser")]
    assert "2000" in reported[0].message
    assert "1000" in reported[0].message
    assert reported[0].message == wording
    assert decide(observation(of, requested_user=1000)).status.obstacles == []


PLATFORM = spec(pods={"userAssignment": "Platform"})
ASSIGNED = 1_000_680_000


def test_an_assigned_user_does_not_change_the_spec() -> None:
    assert with_volume_user(PLATFORM, status(run_as_user=ASSIGNED)) == PLATFORM


@pytest.mark.parametrize(
    ("owner", "user", "is_reported"),
    [(None, ASSIGNED, False), (ASSIGNED, ASSIGNED, False), (None, None, True), (ASSIGNED, ASSIGNED + 10_000, True)],
)
def test_a_missing_or_different_assigned_user_is_reported(owner, user, is_reported) -> None:
    of = status(record("a"), run_as_user=owner)
    observed = observation(of, spec=PLATFORM, pods={"a": pod("a", run_as_user=user)}, requested_user=1000)
    reasons = {one.reason for one in decide(observed).status.obstacles}
    assert reasons & {"UserNotAssigned", "OtherUser"} == ({"UserNotAssigned"} if is_reported else set())
