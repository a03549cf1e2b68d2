import json
from typing import Any

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.node_status import Command, NodeRecord, TerminationEvidence
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.decide import Plan, decide
from ccf_operator.domain.observation import ContainerView
from support.domain.given import (
    START,
    attempt,
    candidate,
    configuration,
    ended_container,
    host_record,
    machine,
    observation,
    pod,
    record,
    status,
    terminated,
)

WRITER_REPORT = json.dumps({"version": 1, "error": "gen-0/ledger/ledger_9 went from 4 to 9 bytes", "alive": ["a"]})
M1_OUT_OF_SERVICE = {"m1": machine(out_of_service=True), "m2": machine("m2")}


def network(former: TerminationEvidence = TerminationEvidence.OUT_OF_SERVICE) -> NetworkStatus:
    """Return a status in which a and b have terminated. `former` is the evidence for a.

    The candidate on the volume of a is about to report an active writer there.
    """
    tried = record(
        "r-a",
        volume="v-a",
        generation=1,
        command=Command.RECOVER,
        attempt=1,
        node_id=None,
        machine=host_record("m2"),
    )
    trying = candidate("a", node="r-a", generation=1)
    nodes = [
        record("a", ended=terminated(former), machine=host_record()),
        record("b", ended=terminated(), machine=host_record("m2")),
        record("c", machine=host_record("m2")),
        tried,
    ]
    known = status(*nodes, attempt=attempt(trying), configuration=configuration("a", "b", "c"))
    assert known.attempt is not None
    known.attempt.timeline.proven_at = START
    return known


def reconcile(of: NetworkStatus, report: str = WRITER_REPORT, **observed: Any) -> Plan:
    pods = {"a": pod("a", machine="m1"), "c": pod("c", machine="m2")}
    observed = {"machines": M1_OUT_OF_SERVICE, "pods": pods, **observed}
    if any(one.name == "r-a" for one in of.live_nodes()):
        stage = ended_container(ExitCode.WRITTEN, message=report)
        observed["pods"]["r-a"] = pod("r-a", machine="m2", phase="Failed", stage=stage, ccf=ContainerView())
    return decide(observation(of, after=9, **observed))


def node(plan: Plan, name: str) -> NodeRecord:
    found = plan.status.node(name)
    assert found is not None
    return found


def test_active_writer_revokes_the_termination_and_blocks_candidates_on_its_volume(wording) -> None:
    first = reconcile(network())
    assert node(first, "a").ended is None
    assert "ledger_9" in (node(first, "a").alive_evidence or "")
    assert first.status.attempt is not None
    [left] = first.status.attempt.candidates
    assert (left.node, left.result, left.tries) == (None, CandidateResult.UNREACHABLE, 0)
    again = reconcile(first.status)
    assert node(again, "a").ended is None, "the same word is not taken once more"
    assert again.status.attempt is not None
    assert again.status.attempt.candidates[0].node is None
    assert again.status.required_action.kind is ActionKind.DECIDE
    assert again.status.next_step == wording


def test_kubelet_report_but_no_new_taint_proves_termination_after_a_writer_was_found() -> None:
    taken_back = reconcile(reconcile(network()).status, machines={"m1": machine(), "m2": machine("m2")})
    assert node(reconcile(taken_back.status), "a").ended is None
    unread = reconcile(reconcile(network()).status, machines=None)
    assert node(reconcile(unread.status), "a").ended is None
    pods = {"a": pod("a", ccf=ended_container(), machine="m1"), "c": pod("c", machine="m2")}
    reported = reconcile(reconcile(network()).status, pods=pods)
    assert node(reported, "a").ended is not None
    assert reported.status.attempt is not None
    assert reported.status.attempt.candidates[0].node is not None, "its volume is fenced after all"


def test_reported_termination_is_kept_and_the_candidate_is_retried_when_a_writer_is_found() -> None:
    pods = {"a": pod("a", machine="m1", ccf=ended_container()), "c": pod("c", machine="m2")}
    plan = reconcile(network(TerminationEvidence.CONTAINER_TERMINATED), pods=pods)
    assert node(plan, "a").ended is not None
    assert plan.status.attempt is not None
    [left] = plan.status.attempt.candidates
    assert (left.tries, left.result) == (1, CandidateResult.UNREACHABLE)
    assert left.retry_at is not None


def test_unparsable_writer_report_marks_the_previous_node_of_the_volume_as_alive() -> None:
    plan = reconcile(network(), report="no JSON")
    assert [r.name for r in plan.status.nodes if r.alive_evidence] == ["a"]
