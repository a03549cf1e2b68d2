"""Pods that fail before their own containers start, usually because of an injected init container."""

from datetime import timedelta

import pytest

from ccf_operator.domain.helper_pods.lifecycle import WantedPod, plan_pods
from ccf_operator.domain.helper_pods.policy import POLICIES, Kind
from ccf_operator.domain.nodes.termination import describe_termination, prove_node_termination
from ccf_operator.domain.observation import ContainerView, PodView
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.domain.recovery.candidates import retry_delay
from ccf_operator.model import labels
from support.domain import given

WAITING = ContainerView(waiting_reason="PodInitializing")
FAILED, STOPPED = given.ended_container(1, message="no route " * 100), given.ended_container(143)
STAGED = given.ended_container(0)


def failed_pod(**fields) -> PodView:
    return given.pod("a", **{"phase": "Failed", "stage": WAITING, "ccf": WAITING, "others": {"mesh": FAILED}} | fields)


def helper(kind: Kind, **fields) -> PodView:
    return failed_pod(labels={labels.ROLE: labels.Role.VERIFIER, labels.HELPER: kind}, **fields)


def terminated_node(pod: PodView):
    record = given.record("a", node_id=None)
    record.ended = prove_node_termination(record, pod, None, given.START, given.START)
    return record


@pytest.mark.parametrize("tries", [1, 4, 5, 1000])
def test_candidate_is_retried_within_five_minutes(tries: int) -> None:
    assert retry_delay(given.candidate("a", tries=tries), immediately=False) < timedelta(minutes=5)


@pytest.mark.parametrize("kind", [kind for kind, policy in POLICIES.items() if policy.retry_after is not None])
def test_helper_pod_that_failed_to_start_is_retried_within_five_minutes(kind: Kind) -> None:
    pod = helper(kind)
    assert plan_pods([WantedPod(pod.name)], [pod], given.at(300), given.spec().recovery) == ((pod,), ())


def test_termination_names_the_failed_container_and_not_a_proxy_that_stopped_with_the_pod() -> None:
    described = describe_termination(terminated_node(failed_pod(others={"a-proxy": STOPPED, "mesh": FAILED})).ended)
    assert "injected container mesh exited with code 1" in described
    assert "a-proxy" not in described


@pytest.mark.parametrize(
    ("fields", "culprits"),
    [
        pytest.param({}, ["mesh"], id="failed"),
        pytest.param({"scanner": FAILED}, [], id="the helper itself failed"),
        pytest.param({"reason": "Evicted"}, [], id="evicted"),
        pytest.param({"phase": "Pending"}, [], id="native sidecar that restarts"),
    ],
)
def test_injected_container_that_failed_a_helper_pod_is_an_obstacle(fields, culprits) -> None:
    context = given.context(given.status(), pods={"a": helper(Kind.SCANNER, **fields)})
    assert [one.culprit for one in find_obstacles(context) if one.reason == "ContainersNotInitialized"] == culprits
