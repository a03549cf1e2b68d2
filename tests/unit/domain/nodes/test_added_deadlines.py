"""An admission policy can give a node's pod an `activeDeadlineSeconds`, after which the kubelet stops the node."""

from dataclasses import replace

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import StopSidecars
from ccf_operator.domain.nodes.sidecars import sidecar_changes
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.presentation.message import clock_time
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.model import labels
from support.domain import given

EXPIRED = {"phase": "Failed", "reason": "DeadlineExceeded"}


def node_pod(deadline: int, *, exits_after: int | None, name: str = "a", **status: str) -> PodView:
    state: dict[str, object] = {"running": {}}
    if exits_after is not None:
        state = {"terminated": {"exitCode": 143, "finishedAt": given.at(exits_after).isoformat()}}
    raw = {
        "metadata": {"name": name, "uid": f"uid-{name}", "annotations": {labels.SIDECARS: "agent"}},
        "spec": {"activeDeadlineSeconds": deadline, "nodeName": "m1"},
        "status": {
            "phase": "Running",
            "startTime": given.START.isoformat(),
            "containerStatuses": [{"name": "ccf", "state": state}],
            **status,
        },
    }
    return replace(pod_view(raw), owner_uid=given.UID)


def status_with(pod: PodView):
    status = given.status(*map(given.record, "abc"), configuration=given.configuration("a", "b", "c"))
    answers = given.quorum("b", "c", members="abc")
    observation = given.observation(status, after=700, answers=answers)
    return decide(replace(observation, pods={**observation.pods, "a": pod})).status


@pytest.mark.parametrize(
    ("pod", "is_blamed"),
    [
        pytest.param(node_pod(600, exits_after=601, **EXPIRED), True, id="expired"),
        pytest.param(node_pod(600, exits_after=600), True, id="exit is reported before the pod's reason"),
        pytest.param(node_pod(600, exits_after=100, **EXPIRED), False, id="CCF exited earlier"),
        pytest.param(node_pod(1, exits_after=100, **EXPIRED), False, id="the operator stopped the sidecars"),
    ],
)
def test_status_blames_a_deadline_only_if_it_stopped_the_node(pod: PodView, is_blamed: bool) -> None:
    status = status_with(pod)
    assert (status.node("a").ended.disruption == "DeadlineExceeded") == is_blamed
    assert ("activeDeadlineSeconds" in status.message) == is_blamed
    assert ("Exempt" in status.next_step) == is_blamed


def test_status_warns_of_the_deadline_of_a_running_node() -> None:
    status = status_with(node_pod(3600, exits_after=None))
    assert clock_time(given.at(3600)) in status.message
    assert "Exempt" in status.next_step


def test_candidate_that_a_deadline_stopped_is_retried_and_names_the_deadline() -> None:
    record = given.record("r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1)
    lost = [given.record(name, ended=given.terminated(), stop="Fenced", released=True) for name in "abc"]
    attempt = given.attempt(given.candidate("a"))
    status = given.status(*lost, record, attempt=attempt, configuration=given.configuration("a", "b", "c"))
    pods = {"r-a": node_pod(600, exits_after=601, name="r-a", **EXPIRED)}
    [candidate] = decide(given.observation(status, after=700, pods=pods)).status.attempt.candidates
    assert candidate.retry_at is not None
    assert "activeDeadlineSeconds" in candidate.detail


def test_sidecars_are_stopped_although_a_policy_has_set_a_deadline() -> None:
    context = given.context(given.status(given.record("a")), pods={"a": node_pod(3600, exits_after=100)})
    assert list(sidecar_changes(context)) == [StopSidecars("a", "uid-a")]
