"""The operator's decisions while the API server rejects its requests."""

from typing import Any

import pytest

from ccf_operator.api.attempt_status import Attempt, CandidateResult, CandidateStage, Timeline
from ccf_operator.api.node_status import Command, Ended, TerminationEvidence
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.status import Phase
from ccf_operator.domain.adoption.volume_scan import scan_failure
from ccf_operator.domain.decide import Plan, decide
from ccf_operator.domain.effects import (
    CreateClaim,
    CreateNode,
    DeletePod,
    Effect,
    LabelPod,
    ReleasePod,
    ScanVolume,
)
from ccf_operator.domain.nodes.records import pod_changes, receives_traffic
from ccf_operator.domain.observation import RefusedEffect
from ccf_operator.domain.obstacles.sources import GRACE_PERIOD, find_obstacles, refusal_events
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.steps.joiners import stop_failed_joiners
from ccf_operator.model import labels
from support.domain import given
from support.domain.given import at

WEBHOOK_ERROR = 'Internal error occurred: failed calling webhook "check.corp.example": connection refused'


def refused(effect: Effect, about: str = "Pod r-a", since: float = 0, **fields: Any) -> RefusedEffect:
    return RefusedEffect(effect, ObstacleSource.API_SERVER, about, "WebhookFailed", WEBHOOK_ERROR, at(since), **fields)


def reconcile(of: Attempt, *refusals: RefusedEffect, after: float, pods: dict[str, Any] | None = None) -> Plan:
    """Reconcile an attempt in which the nodes a, b and c have terminated. `pods` are the candidates' pods."""
    ended = [given.record(name, ended=given.terminated(), stop="Fenced", released=True) for name in "abc"]
    nodes = [
        given.record(
            c.node, volume=c.volume, generation=1, command=Command.RECOVER, attempt=1, pod_uid=None, node_id=None
        )
        for c in of.candidates
        if c.node is not None
    ]
    status = given.status(
        *ended,
        *nodes,
        attempt=of,
        configuration=given.configuration("a", "b", "c"),
        phase=Phase.RECOVERING,
        phase_since=given.START,
    )
    return decide(given.observation(status, after=after, pods=pods or {}, refusals=refusals))


def attempt_of(plan: Plan) -> Attempt:
    assert plan.status.attempt is not None
    return plan.status.attempt


def test_candidate_with_a_rejected_pod_does_not_time_out_and_reports_the_webhook() -> None:
    plan = reconcile(given.attempt(given.candidate("a")), refused(CreateNode("r-a")), after=100_000)
    (found,) = attempt_of(plan).candidates
    assert (found.stage, found.result) == (CandidateStage.REFUSED, None)
    assert found.detail is not None
    assert "check.corp.example" in found.detail
    assert "check.corp.example" in plan.status.message
    assert "check.corp.example" in attempt_of(plan).message
    assert "check.corp.example" in plan.status.message
    assert "check.corp.example" in plan.status.next_step
    assert plan.status.reason == "Candidates"
    assert CreateNode("r-a") in plan.effects


def test_candidate_deadline_restarts_when_its_pod_is_no_longer_rejected() -> None:
    waiting = given.candidate("a", stage=CandidateStage.REFUSED)
    plan = reconcile(given.attempt(waiting), after=100_000)
    (found,) = attempt_of(plan).candidates
    assert found.result is None
    assert found.created_at == at(100_000)
    assert found.detail is None
    assert "webhook" not in plan.status.message


def test_rejected_candidate_is_skipped_after_a_delay_if_the_others_suffice() -> None:
    three = given.attempt(
        given.candidate("a", stage=CandidateStage.REFUSED),
        given.recovered("b", "2.20"),
        given.recovered("c", "2.20"),
        timeline=Timeline(proven_at=given.START),
    )
    for since, expected in ((95, None), (80, CandidateResult.UNREACHABLE)):
        ended = [given.record(name, ended=given.terminated(), stop="Fenced", released=True) for name in "abc"]
        nodes = [
            given.record(f"r-{n}", volume=f"v-{n}", generation=1, command=Command.RECOVER, attempt=1) for n in "bc"
        ]
        none = given.record(
            "r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1, pod_uid=None, node_id=None
        )
        status = given.status(*ended, *nodes, none, attempt=three, configuration=given.configuration("a", "b", "c"))
        pods = {f"r-{name}": given.pod(f"r-{name}") for name in "bc"}
        observed = given.observation(status, after=100, pods=pods, refusals=(refused(CreateNode("r-a"), since=since),))
        found = attempt_of(decide(observed)).candidates[0]
        assert found.result is expected, since
        assert (found.node is None) == (expected is not None)


def test_recovery_waits_for_a_rejected_candidate_if_the_others_do_not_suffice() -> None:
    plan = reconcile(
        given.attempt(
            given.candidate("a"), given.candidate("b", node=None, result=CandidateResult.EMPTY, stage="Done")
        ),
        refused(CreateNode("r-a")),
        after=100_000,
    )
    assert attempt_of(plan).candidates[0].result is None
    assert plan.status.reason == "Candidates"


def test_fencing_does_not_time_out_while_the_pod_deletion_is_rejected() -> None:
    running = given.record("a", stop="Fenced", attempt=None)
    others = [given.record(name, ended=given.terminated(), stop="Fenced") for name in "bc"]
    unfenced = given.candidate("a", node=None, generation=None, stage="Fencing")
    status = given.status(
        running,
        *others,
        attempt=given.attempt(unfenced, phase="Fencing", timeline=Timeline(proven_at=given.START)),
        configuration=given.configuration("a", "b", "c"),
    )
    no = refused(DeletePod("a", "uid-a"), "Pod a")
    waits = decide(given.observation(status, after=5000, refusals=(no,)))
    assert attempt_of(waits).candidates[0].result is None
    gives_up = decide(given.observation(status, after=5000))
    assert attempt_of(gives_up).candidates[0].result is CandidateResult.UNREACHABLE


@pytest.mark.parametrize("held", [True, False], ids=["its pod is held", "its pod is let go"])
def test_candidate_starts_only_after_the_pod_of_an_out_of_service_node_is_released(held: bool) -> None:
    gone = Ended(evidence=TerminationEvidence.OUT_OF_SERVICE, at=given.START)
    record = given.record("a", ended=gone, stop="Fenced")
    recovers = given.record(
        "r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1, pod_uid=None, node_id=None
    )
    pod = given.pod("a", deleting=True, finalizers=(labels.POD_FINALIZER,) if held else ())
    context = given.context(
        given.status(record, recovers, attempt=given.attempt(given.candidate("a"))), pods={"a": pod}
    )
    changes = list(pod_changes(context))
    assert (CreateNode("r-a") in changes) is not held
    assert ReleasePod("a", "uid-a") in changes


def test_pvc_that_was_never_created_is_requested_again() -> None:
    joiner = given.record("a", node_id=None)
    status = given.status(joiner, volumes=[given.volume("v-a", uid=None)])
    context = given.context(status, claims={})
    changes = list(pod_changes(context))
    assert CreateClaim("v-a") in changes
    assert CreateNode("a") not in changes


@pytest.mark.parametrize(("uid", "stop"), [(None, None), ("uid-v-a", "VolumeGone")], ids=["never made", "gone"])
def test_joiner_is_stopped_for_a_missing_pvc_only_if_the_pvc_once_existed(uid: str | None, stop: str | None) -> None:
    joiner = given.record("a", node_id=None, join_target="b")
    status = given.status(joiner, given.record("b"), volumes=[given.volume("v-a", uid=uid), given.volume("v-b")])
    context = given.context(status, claims={"v-b": given.claim("v-b")})
    stop_failed_joiners(context, [context.status.nodes[0]], ServiceView(given.OLD, {}, "b"), set())
    assert context.status.nodes[0].stop == stop


def test_scan_does_not_time_out_while_the_scanner_pod_is_rejected() -> None:
    claim = given.claim("v")
    no = refused(ScanVolume("v", claim.uid), "Pod scanner")
    assert scan_failure(given.context(given.status(), after=90_000), claim, given.START) is not None
    assert scan_failure(given.context(given.status(), after=90_000, refusals=(no,)), claim, given.START) is None


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"labels": {labels.TRAFFIC: "true"}}, True),
        ({"labels": {}}, False),
        ({"labels": {labels.TRAFFIC: "true"}, "ready": False}, False),
        ({"labels": {labels.TRAFFIC: "true"}, "deleting": True}, False),
    ],
    ids=["labelled", "the label was refused", "not Ready", "going"],
)
def test_serving_node_receives_traffic_only_if_its_pod_is_labeled_ready_and_not_deleted(
    fields: dict[str, Any], expected: bool
) -> None:
    context = given.context(given.status(given.record("a", serving=True)), pods={"a": given.pod("a", **fields)})
    assert receives_traffic(context, context.status.nodes[0]) is expected
    context.status.nodes[0].serving = False
    assert not receives_traffic(context, context.status.nodes[0])


def test_ready_condition_counts_labeled_pods_and_reports_rejected_label_updates(wording) -> None:
    status = given.status(
        *(given.record(name, serving=True, joined_at=given.START) for name in "abc"),
        configuration=given.configuration("a", "b", "c"),
        phase=Phase.RUNNING,
    )
    pods = {name: given.pod(name, labels={labels.TRAFFIC: "true"} if name == "a" else {}) for name in "abc"}
    answers = given.quorum("a", "b", "c", rows=dict.fromkeys("abc", "Trusted"))
    no = tuple(refused(LabelPod(name, f"uid-{name}", ()), f"Pod {name}") for name in "bc")
    found = decide(given.observation(status, after=60, pods=pods, answers=answers, refusals=no)).status
    assert found.ready_nodes == "1/3"
    ready = next(condition for condition in found.conditions if condition.type == "Ready")
    assert (ready.status, ready.reason) == ("False", "NodesMissing")
    assert ready.message == wording
    assert "check.corp.example" in ready.message


@pytest.mark.parametrize(
    ("passing", "age", "told"), [(False, 0, True), (True, 0, False), (True, GRACE_PERIOD.total_seconds(), True)]
)
def test_transient_rejection_is_reported_only_after_the_grace_period(passing: bool, age: float, told: bool) -> None:
    context = given.context(given.status(), after=age, refusals=(refused(CreateNode("r-a"), passing=passing),))
    assert bool(find_obstacles(context)) is told
    assert bool([*refusal_events(context)]) is told


def test_repeated_rejection_emits_one_event() -> None:
    no = refused(CreateNode("r-a"))
    first = given.context(given.status(), refusals=(no,))
    second = given.context(given.status(obstacles=find_obstacles(first)), refusals=(no,))
    assert [event.reason for event in refusal_events(first)] == ["Refused"]
    assert not [*refusal_events(second)]
