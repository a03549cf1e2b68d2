from typing import Any

import pytest

from ccf_operator.api.node_status import NodeRecord, PodState
from ccf_operator.api.spec import Recovery
from ccf_operator.domain.nodes.pod_progress import (
    UNTIL_IT_RUNS,
    describe_state,
    has_waited_too_long,
    may_have_started,
    pod_state,
)
from ccf_operator.domain.observation import ContainerView, PodView, ReadProgress, Terminated
from ccf_operator.domain.steps.node_records import update_progress
from support.domain.given import at, ended_container, pod, record

NOT_STARTED = ContainerView()
INITIALIZING = ContainerView(waiting_reason="PodInitializing")
DONE = ContainerView(terminated=Terminated(0))


def pending_pod(**fields: Any) -> PodView:
    """Return a pod that is scheduled but has no IP address or container status yet."""
    known: dict[str, Any] = {"phase": "Pending", "ip": None, "stage": NOT_STARTED, "ccf": NOT_STARTED}
    return pod("n", **{**known, **fields})


def waiting(reason: str) -> ContainerView:
    return ContainerView(waiting_reason=reason, waiting_message="words")


@pytest.mark.parametrize(
    ("of", "state"),
    [
        (None, PodState.NOT_CREATED),
        (pending_pod(machine=None), PodState.UNSCHEDULED),
        (pending_pod(machine=None, unschedulable="no room"), PodState.UNSCHEDULED),
        (pending_pod(), PodState.ATTACHING),
        (pending_pod(stage=INITIALIZING, ccf=INITIALIZING), PodState.ATTACHING),
        (pending_pod(stage=INITIALIZING, ccf=INITIALIZING, ip="10.0.0.1"), PodState.PULLING),
        (
            pending_pod(stage=INITIALIZING, ip="10.0.0.1", others={"mesh": ContainerView(running=True)}),
            PodState.CREATING,
        ),
        (
            pending_pod(stage=INITIALIZING, ip="10.0.0.1", others={"mesh": ContainerView(running=True, ready=True)}),
            PodState.PULLING,
        ),
        (pending_pod(stage=waiting("ImagePullBackOff"), ccf=INITIALIZING), PodState.PULLING),
        (pending_pod(stage=waiting("InvalidImageName"), ccf=INITIALIZING), PodState.PULLING),
        (pending_pod(stage=waiting("CreateContainerConfigError"), ip="10.0.0.1"), PodState.CREATING),
        (pending_pod(stage=ContainerView(running=True), ip="10.0.0.1"), PodState.STAGING),
        (pending_pod(stage=DONE, ccf=INITIALIZING, ip="10.0.0.1"), PodState.STAGED),
        (pending_pod(stage=DONE, ccf=NOT_STARTED), PodState.STAGED),
        (pending_pod(stage=DONE, ccf=waiting("ErrImagePull"), ip="10.0.0.1"), PodState.PULLING),
        (pending_pod(stage=DONE, ccf=waiting("RunContainerError"), ip="10.0.0.1"), PodState.CREATING),
        (pending_pod(stage=DONE, ccf=ContainerView(running=True), phase="Running"), PodState.RUNNING),
        (pending_pod(stage=DONE, ccf=ended_container(), phase="Failed"), PodState.ENDED),
        (pending_pod(stage=ended_container(3), phase="Failed"), PodState.ENDED),
        (pending_pod(phase="Failed"), PodState.REJECTED),
        (pending_pod(phase="Failed", machine=None), PodState.REJECTED),
        (pending_pod(phase="Failed", stage=DONE), PodState.REJECTED),
    ],
)
def test_pod_state_is_derived_from_the_phase_and_the_containers(of: PodView | None, state: PodState) -> None:
    assert pod_state(of) is state
    assert describe_state(state)


RECOVERY = Recovery(start_deadline="10m", candidate_deadline="5m")


def with_progress(
    of: NodeRecord,
    pod_view: PodView | None,
    after: float,
    read: ReadProgress | None = None,
    recovery: Recovery = RECOVERY,
) -> NodeRecord:
    update_progress(of, pod_view, read, recovery, at(after))
    return of


def test_state_timestamp_changes_only_when_the_state_changes() -> None:
    of = with_progress(record("n", pod_uid=None), None, 0)
    assert (of.state, of.state_since) == (PodState.NOT_CREATED, at(0))
    of.pod_uid = "uid-n"
    assert with_progress(of, pending_pod(), 10).state_since == at(10)
    assert with_progress(of, pending_pod(), 20).state_since == at(10)
    assert with_progress(of, pending_pod(stage=DONE), 30).state_since == at(30)


def test_state_is_kept_when_the_pod_disappears() -> None:
    of = with_progress(record("n"), pending_pod(stage=DONE), 0)
    assert with_progress(of, None, 10).state is PodState.STAGED


STAGING = pending_pod(stage=ContainerView(running=True), ip="10.0.0.1")


def test_staging_progress_is_recorded_at_intervals_and_only_when_it_advances() -> None:
    of = with_progress(record("n"), STAGING, 0)
    assert of.staged is None
    assert with_progress(of, STAGING, 1, ReadProgress(10, 100)).staged is not None

    def known() -> tuple[int, float]:
        assert of.staged is not None
        return of.staged.done, (of.staged.at - at(0)).total_seconds()

    assert known() == (10, 1)
    with_progress(of, STAGING, 2, ReadProgress(20, 100))
    assert known() == (10, 1)
    with_progress(of, STAGING, 7, ReadProgress(20, 100))
    assert known() == (20, 7)
    with_progress(of, STAGING, 60, ReadProgress(20, 100))
    with_progress(of, STAGING, 61, None)
    assert known() == (20, 7)
    assert with_progress(of, pending_pod(stage=DONE), 62).staged is None


def test_staging_progress_is_recorded_more_often_with_short_deadlines() -> None:
    hasty = Recovery(start_deadline="1s", candidate_deadline="2s")
    of = with_progress(record("n"), STAGING, 0, ReadProgress(1, 100), hasty)
    with_progress(of, STAGING, 0.5, ReadProgress(2, 100), hasty)
    assert of.staged is not None
    assert of.staged.done == 2


def is_overdue(of: NodeRecord, after: float) -> bool:
    return has_waited_too_long(of, RECOVERY, at(after))


@pytest.mark.parametrize("state", [PodState.UNSCHEDULED, *sorted(UNTIL_IT_RUNS - {PodState.STAGING})])
def test_each_state_before_the_start_has_its_own_deadline(state: PodState) -> None:
    of = record("n", state=state, state_since=at(1000))
    assert not is_overdue(of, 1600)
    assert is_overdue(of, 1601)


@pytest.mark.parametrize("state", sorted(frozenset(PodState) - UNTIL_IT_RUNS - {PodState.UNSCHEDULED}))
def test_no_deadline_applies_before_the_pod_exists_or_after_the_node_starts(state: PodState) -> None:
    assert not is_overdue(record("n", state=state, state_since=at(0)), 10**9)


@pytest.mark.parametrize(("tries", "limit"), [(0, 600), (1, 1200), (2, 2400), (3, 3600), (60, 3600)])
def test_deadline_doubles_with_each_retry_up_to_a_limit(tries: int, limit: int) -> None:
    of = record("n", state=PodState.STAGED, state_since=at(0), tries=tries)
    assert not is_overdue(of, limit)
    assert is_overdue(of, limit + 1)


def test_staging_does_not_time_out_while_it_makes_progress() -> None:
    of = with_progress(record("n"), STAGING, 0)
    for after in range(0, 10_000, 290):
        with_progress(of, STAGING, after, ReadProgress(after, 10_000))
        assert not is_overdue(of, after + 300)
    with_progress(of, STAGING, 10_000, ReadProgress(10_000, 10_000))
    assert not is_overdue(of, 10_300)
    assert is_overdue(of, 10_301)


def test_staging_without_progress_reports_has_a_longer_deadline() -> None:
    of = with_progress(record("n"), STAGING, 0)
    assert not is_overdue(of, 3600)
    assert is_overdue(of, 3601)


@pytest.mark.parametrize(
    ("of", "pod_view", "started"),
    [
        (record("n", node_id=None, pod_uid=None), None, False),
        (record("n", node_id=None), None, True),
        (record("n", node_id=None), pending_pod(), False),
        (record("n", node_id=None), pending_pod(stage=DONE), False),
        (record("n"), pending_pod(), True),
        (record("n", node_id=None, state=PodState.RUNNING), pending_pod(), True),
        (record("n", node_id=None), pending_pod(ccf=ContainerView(running=True)), True),
        (record("n", node_id=None), pending_pod(ccf=ended_container()), True),
    ],
    ids=[
        "not created", "its pod has vanished", "nothing yet", "stage has ended", "it has an id", "it ran before",
        "it runs", "it has ended",
    ],
)  # fmt: skip
def test_node_may_have_started_unless_its_record_and_pod_rule_it_out(
    of: NodeRecord, pod_view: PodView | None, started: bool
) -> None:
    assert may_have_started(of, pod_view) is started
