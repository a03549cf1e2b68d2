"""The classifier and the lifecycle that all helper pods share."""

from dataclasses import replace

import pytest

from ccf_operator.domain.effects import DeletePod, ProbeImage
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes
from ccf_operator.domain.helper_pods.outcome import Cause, State, classify
from ccf_operator.domain.helper_pods.policy import KIND_BY_TASK, MIN_BYTES_PER_HOUR, POLICIES, Kind, kind_of
from ccf_operator.domain.observation import ContainerView, Terminated
from ccf_operator.model import names
from ccf_operator.model.labels import ARCHIVE_TASK, READERS, ROLE, Role
from support.domain.given import at, claim, observation, pod, spec, status

SPEC = spec(recovery={"startDeadline": "3m"})
WAITING, RUNNING = ContainerView(), ContainerView(running=True)
CREATE = ProbeImage("any")
NEVER = 10**7
ROLES = {
    Kind.SCANNER: Role.SCANNER,
    Kind.IMAGE_PROBE: Role.PROBE,
    Kind.SEARCHER: Role.VERIFIER,
    Kind.RESTORER: Role.RESTORER,
    Kind.HISTORY_SENDER: Role.SENDER,
    Kind.BACKFILL: Role.BACKFILL,
    Kind.COMPARER: Role.COMPARER,
    Kind.SCRUBBER: Role.SCRUBBER,
    Kind.SPARE_SCRUBBER: Role.SCRUBBER,
    Kind.WRITE_CHECKER: Role.SCRUBBER,
    Kind.COPIER: Role.COPIER,
    Kind.VERIFIER: Role.VERIFIER,
    **dict.fromkeys((Kind.ARCHIVER, Kind.HANDOVER, Kind.ARCHIVE_CLAIMER), Role.COPIER),
    Kind.FOLLOWER: Role.RESTORER,
}
WITH_CONTAINER = [kind for kind in Kind if kind is not Kind.HISTORY_SENDER]


def exited(code, finished=100):
    return ContainerView(terminated=Terminated(code, finished_at=at(finished)))


def helper(kind, container=WAITING, **fields):
    name = names.spare_scrubber("v", 2) if kind is Kind.SPARE_SCRUBBER else names.scrubber("bank-gen-1-0a1b2-3")
    name = names.write_checker("a") if kind is Kind.WRITE_CHECKER else name
    name = names.searcher("bank", "0") if kind is Kind.SEARCHER else name
    containers = {"stage": WAITING, "ccf": WAITING, "ccf" if kind is Kind.IMAGE_PROBE else "scanner": container}
    task = next(({ARCHIVE_TASK: task} for task, of in KIND_BY_TASK.items() if of is kind), {})
    return pod(name, **{"labels": {ROLE: ROLES[kind].value, **task}, "phase": "Pending", **containers, **fields})


def outcome_of(of, after=0, ledger_bytes=0):
    kind = kind_of(of)
    assert kind is not None
    outcome = classify(kind, of, at(after), SPEC.recovery, ledger_bytes)
    return outcome.cause or outcome.state


def changes(kind, wanted, *pods, after=0, **fields):
    observed = observation(status(), after=after, spec=SPEC, pods={one.name: one for one in pods}, **fields)
    return list(helper_pod_changes(observed, wanted, kind))


def test_every_role_of_a_helper_pod_has_a_kind_and_a_policy():
    assert [kind_of(helper(kind)) for kind in Kind] == list(Kind)
    assert set(POLICIES) == set(Kind)
    assert {role for role in (*Role, *READERS) if kind_of(pod("a", labels={ROLE: role})) is not None} == READERS


@pytest.mark.parametrize("kind", WITH_CONTAINER)
@pytest.mark.parametrize(
    ("container", "phase", "expected"),
    [
        (WAITING, "Pending", State.PENDING),
        (WAITING, "Running", State.PENDING),
        (RUNNING, "Running", State.RUNNING),
        (exited(0), "Succeeded", State.SUCCEEDED),
        (exited(0), "Running", State.SUCCEEDED),
        (exited(1), "Failed", Cause.EXITED),
        (exited(137), "Failed", Cause.KILLED),
        (exited(143), "Failed", Cause.KILLED),
        (WAITING, "Failed", Cause.REJECTED),
        (RUNNING, "Failed", Cause.REJECTED),
        (WAITING, "Succeeded", Cause.REJECTED),
    ],
)
def test_the_container_and_the_phase_give_the_outcome(kind, container, phase, expected):
    assert outcome_of(helper(kind, container, phase=phase)) is expected


@pytest.mark.parametrize(
    ("phase", "expected"),
    [
        ("Pending", State.PENDING),
        ("Running", State.RUNNING),
        ("Succeeded", State.SUCCEEDED),
        ("Failed", Cause.REJECTED),
    ],
)
def test_the_phase_gives_the_outcome_of_a_sender(phase, expected):
    assert outcome_of(helper(Kind.HISTORY_SENDER, phase=phase), NEVER) is expected


@pytest.mark.parametrize(
    ("kind", "to_start", "to_schedule", "to_run"),
    [
        (Kind.SCANNER, 180, None, None),
        (Kind.IMAGE_PROBE, None, None, None),
        (Kind.RESTORER, 180, 180, None),
        (Kind.HISTORY_SENDER, None, None, None),
        (Kind.BACKFILL, 180, 180, None),
        (Kind.COMPARER, 180, 10, None),
        (Kind.SCRUBBER, 180, 180, 180 + 3 * 3600),
        (Kind.SPARE_SCRUBBER, 180, 60, 180 + 3 * 3600),
        (Kind.COPIER, 600, 600, None),
        (Kind.VERIFIER, 600, 600, None),
    ],
)
def test_helper_pod_fails_only_after_its_start_scheduling_or_run_deadline(kind, to_start, to_schedule, to_run):
    unscheduled = Cause.NOT_STARTED if to_schedule == to_start else Cause.UNSCHEDULABLE
    for of, limit, before, cause in (
        (helper(kind), to_start, State.PENDING, Cause.NOT_STARTED),
        (helper(kind, unschedulable="full", machine=None), to_schedule, State.PENDING, unscheduled),
        (helper(kind, RUNNING, phase="Running"), to_run, State.RUNNING, Cause.TIMED_OUT),
    ):
        assert outcome_of(of, limit or NEVER, 2 * MIN_BYTES_PER_HOUR) is before
        assert limit is None or outcome_of(of, limit + 1, 2 * MIN_BYTES_PER_HOUR) is cause


def test_only_pods_that_check_a_ledger_fail_when_they_are_deleted():
    failing = {kind for kind in Kind if outcome_of(helper(kind, RUNNING, deleting=True)) is Cause.DELETED}
    assert failing == {Kind.COMPARER, Kind.WRITE_CHECKER, Kind.VERIFIER}
    assert outcome_of(helper(Kind.COMPARER, exited(0), deleting=True)) is State.SUCCEEDED


@pytest.mark.parametrize("kind", Kind)
def test_missing_pods_are_created_and_unwanted_pods_are_deleted(kind):
    of = helper(kind, RUNNING)
    is_immediate = kind in (Kind.SPARE_SCRUBBER, Kind.ARCHIVER, Kind.HANDOVER, Kind.ARCHIVE_CLAIMER)
    deletion = DeletePod(of.name, of.uid, 0 if is_immediate else None)
    assert changes(kind, [WantedPod(of.name, CREATE)]) == [CREATE]
    assert changes(kind, [WantedPod(of.name)]) == []
    assert changes(kind, [WantedPod(of.name, CREATE)], of) == []
    assert changes(kind, [WantedPod(of.name, CREATE)], replace(of, deleting=True)) == []
    assert changes(kind, [WantedPod(of.name, CREATE, keep=True, outdated=True)], of) == [deletion]
    assert changes(kind, [], of) == [deletion]
    others = [replace(helper(other), name=other.name) for other in Kind if ROLES[other] is not ROLES[kind]]
    for untouched in (replace(of, deleting=True), replace(of, owner_uid="another"), pod("node"), *others):
        assert changes(kind, [], untouched) == []


@pytest.mark.parametrize(
    ("kind", "container", "phase", "stays_until"),
    [
        (Kind.SCANNER, exited(1), "Failed", 280),
        (Kind.SCANNER, exited(255), "Failed", 160),
        (Kind.SCANNER, WAITING, "Pending", 180),
        (Kind.IMAGE_PROBE, exited(137), "Failed", 110),
        (Kind.IMAGE_PROBE, WAITING, "Failed", 10),
        (Kind.RESTORER, exited(1), "Failed", 160),
        (Kind.RESTORER, exited(1, finished=1000), "Failed", 1060),
        (Kind.RESTORER, WAITING, "Failed", 60),
        (Kind.RESTORER, WAITING, "Pending", 180),
    ],
)
def test_a_pod_without_a_result_is_replaced_after_a_pause(kind, container, phase, stays_until):
    of = helper(kind, container, phase=phase)
    assert changes(kind, [WantedPod(of.name, CREATE)], of, after=stays_until) == []
    assert changes(kind, [WantedPod(of.name, CREATE)], of, after=stays_until + 1) == [DeletePod(of.name, of.uid)]
    assert changes(kind, [WantedPod(of.name, CREATE, keep=True)], of, after=NEVER) == []


def test_a_finished_sender_is_replaced_immediately_even_if_clocks_differ():
    of = helper(Kind.HISTORY_SENDER, phase="Succeeded", created_at=at(500))
    assert changes(Kind.HISTORY_SENDER, [WantedPod(of.name, CREATE)], of) == [DeletePod(of.name, of.uid)]


@pytest.mark.parametrize("kind", Kind)
def test_only_scanners_and_long_running_readers_stay_to_hold_a_terminating_pvc(kind):
    claims = {"v": claim("v", deleting=True)}
    stays = changes(kind, [], helper(kind, claim="v"), claims=claims) == []
    assert stays is (kind in (Kind.SCANNER, Kind.SCRUBBER, Kind.ARCHIVER, Kind.HANDOVER))
    stays_unscheduled = changes(kind, [], helper(kind, claim="v", machine=None), claims=claims) == []
    assert stays_unscheduled is (kind is Kind.SCANNER)
