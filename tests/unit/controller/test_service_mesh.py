"""Tests the operator when a mesh blocks the connections of `stage`, or keeps a helper pod running."""

import asyncio

from ccf_operator.api.node_status import LedgerHistory, TerminationEvidence
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.controller.network_object import to_wire
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.decide import decide
from ccf_operator.domain.helper_pods.outcome import State, classify
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.observation import ContainerView, ReadProgress
from ccf_operator.domain.obstacles.sources import find_obstacles
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.parsing.pods import pod_view
from support.domain import given
from unit.controller.api_server import ApiServer


def test_stage_that_never_answers_is_an_obstacle_that_names_the_proxy():
    status = given.status(given.record("a", history=LedgerHistory()))
    waiting, running = ContainerView(waiting_reason="PodInitializing"), ContainerView(True, started_at=given.START)
    pods = {"a": given.pod("a", stage=running, ccf=waiting, others={"istio-proxy": waiting})}

    def obstacles(watched_since=given.START, **fields):
        return find_obstacles(given.context(status, pods=pods, watched_since=watched_since, **fields))

    [found] = obstacles(after=30)
    assert found.reason == "StageUnreachable"
    assert "istio-proxy" in found.message
    assert obstacles(after=29) == []
    assert obstacles(after=30, read={"a": ReadProgress(0, 0)}) == []
    assert obstacles(after=30, watched_since=given.at(29)) == []


def test_sender_has_failed_even_if_a_proxy_keeps_its_pod_running():
    states = {"sender": {"terminated": {"exitCode": 1}}, "istio-proxy": {"running": {}}}
    status = {"phase": "Running", "containerStatuses": [{"name": name, "state": it} for name, it in states.items()]}
    pod = pod_view({"metadata": {"name": "a", "uid": "1"}, "status": status})
    assert classify(Kind.HISTORY_SENDER, pod, pod.created_at).state is State.FAILED


async def test_operator_finds_a_live_node_that_stage_could_not_reach():
    status = given.status(
        given.record("a", ended=given.terminated(TerminationEvidence.OUT_OF_SERVICE), pod_ip="10.0.0.1"),
        given.record("b", ended=given.terminated(), pod_ip="10.0.0.2"),
        given.record("c", ended=given.terminated()),
        given.record("r", volume="v-b", generation=1, attempt=1),
        attempt=given.attempt(given.candidate("b", node="r", generation=1)),
        configuration=given.configuration("a", "b", "c"),
    )
    raw = {
        "metadata": {"namespace": "default", "name": "bank", "uid": given.UID},
        "spec": given.spec().model_dump(mode="json", by_alias=True, exclude_none=True),
        "status": to_wire(status),
    }

    async def ask(*_address, expected_node_id, **_):
        return NodeAnswers(reached=True, node_id=expected_node_id)

    gateway, woken = Gateway(ApiServer()), asyncio.Event()
    observer = Observer(gateway, member=OperatorMember(gateway.get_secret), ask=ask, notify=woken.set)
    await observer.observe(raw)
    await asyncio.wait_for(woken.wait(), 30)
    responding = (await observer.observe(raw)).responding_without_pod
    assert responding == {"a"}

    cluster = {"machines": {"m1": given.machine(out_of_service=True)}, "pods": {}}
    revoked = decide(given.observation(status, responding_without_pod=responding, **cluster)).status
    assert revoked.node("a").ended is None, revoked.message
    assert decide(given.observation(revoked, **cluster)).status.node("a").ended is None, "a later timeout is no proof"
