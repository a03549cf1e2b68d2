from typing import Any

import pytest

from ccf_operator.api.attempt_status import Attempt, CandidateResult, Timeline
from ccf_operator.api.node_status import Command, NodeRecord, StopReason
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.recovery.fencing import TRIES, revocably_fenced
from ccf_operator.domain.steps.fencing import start_candidates
from ccf_operator.model import labels
from support.domain.given import (
    START,
    answers,
    at,
    attempt,
    candidate,
    claim,
    config,
    context,
    ended_container,
    machine,
    node_id,
    pod,
    record,
    spec,
    status,
    terminated,
    volume,
)

PROVEN, DOUBTED = QuorumLoss(True, "lost"), QuorumLoss(False, "a survivor contradicts")


def unfenced(name: str = "a", **fields: Any) -> Attempt:
    known = {"node": None, "generation": None, "created_at": None, "stage": "Fencing"}
    return attempt(candidate(name, **{**known, **fields}), timeline=Timeline(proven_at=at(0)))


def fenced(
    *nodes: NodeRecord, of: Attempt | None = None, loss: QuorumLoss = PROVEN, after: float = 0, **observed: Any
) -> Draft:
    """Run the fencing step once for the volume v-a, with these additional node records."""
    running = of if of is not None else unfenced()
    ctx = context(
        status(record("a", ended=terminated(), volume="v-a"), *nodes, attempt=running), after=after, **observed
    )
    assert ctx.status.attempt is not None
    start_candidates(ctx, loss)
    return ctx


def result_of(ctx: Draft) -> CandidateResult | None:
    assert ctx.status.attempt is not None
    return ctx.status.attempt.candidates[0].result


def planned_node(ctx: Draft) -> NodeRecord | None:
    assert ctx.status.attempt is not None
    name = ctx.status.attempt.candidates[0].node
    return ctx.status.node(name) if name is not None else None


def survivor(**fields: Any) -> NodeRecord:
    return record("s", volume="v-a", **fields)


def survivor_answers(name: str = "s") -> dict[str, NodeAnswers]:
    return {name: answers(name, configs=[config(*"abs")])}


def test_fenced_volume_gets_a_candidate_in_a_new_generation() -> None:
    ctx = fenced()
    node = planned_node(ctx)
    assert node is not None
    assert (node.command, node.volume, node.generation, node.attempt) == (Command.RECOVER, "v-a", 1, 1)
    assert ctx.status.attempt is not None
    assert ctx.status.attempt.candidates[0].generation == 1
    ended = ctx.status.node("a")
    assert ended is not None
    assert ended.stop is not None, "its pod is let go, for the claim to be mounted elsewhere"


def least_snapshot_of_plan(check: LedgerCheck) -> int | None:
    of = status(record("a", ended=terminated(), volume="v-a"), volumes=[volume("v-a", check=check)], attempt=unfenced())
    ctx = context(of)
    start_candidates(ctx, PROVEN)
    node = planned_node(ctx)
    assert node is not None
    assert node.history is not None
    return node.history.least_snapshot


def test_candidates_use_no_snapshot_if_a_volume_could_not_be_scrubbed() -> None:
    assert least_snapshot_of_plan(LedgerCheck(at=START, generation=0)) == spec().snapshots.tx_count
    assert least_snapshot_of_plan(LedgerCheck(at=START, generation=0, problem="its pod did not start")) is None


def test_candidate_is_planned_only_once() -> None:
    ctx = fenced()
    count = len(ctx.status.nodes)
    assert ctx.status.attempt is not None
    start_candidates(ctx, PROVEN)
    assert len(ctx.status.nodes) == count


def test_responding_survivor_is_stopped_before_its_volume_gets_a_candidate() -> None:
    ctx = fenced(survivor(), answers=survivor_answers())
    assert planned_node(ctx) is None
    stopped = ctx.status.node("s")
    assert stopped is not None
    assert stopped.stop is not None, "it has answered, and so had its chance to contradict"


def test_no_node_is_stopped_while_the_quorum_loss_is_in_doubt() -> None:
    ctx = fenced(survivor(), answers=survivor_answers(), loss=DOUBTED)
    node = ctx.status.node("s")
    assert node is not None
    assert node.stop is None
    assert result_of(ctx) is None


@pytest.mark.parametrize(
    ("fields", "goes"),
    [
        pytest.param({}, False, id="its deletion was not asked"),
        pytest.param({"deleting": True}, True, id="it was"),
    ],
)
def test_fencing_is_revocable_until_the_pod_is_being_deleted(fields: dict[str, Any], goes: bool) -> None:
    ctx = context(status(record("a", stop=StopReason.FENCED)), pods={"a": pod("a", **fields)})
    assert list(revocably_fenced(ctx)) == ([] if goes else ctx.status.nodes)


@pytest.mark.parametrize(
    "fields", [{"stop": "RecoveryStarted"}, {"stop": "Fenced", "attempt": 1}, {"stop": "Fenced", "ended": terminated()}]
)
def test_only_fencing_of_a_live_node_of_the_old_service_is_revocable(fields: dict[str, Any]) -> None:
    ctx = context(status(record("a", **fields)), pods={"a": pod("a")})
    assert list(revocably_fenced(ctx)) == []


def test_unresponsive_node_is_not_stopped_and_its_volume_is_skipped_after_a_delay() -> None:
    ctx = fenced(survivor(), after=10)
    assert result_of(ctx) is None
    ctx = fenced(survivor(), after=31)
    node = ctx.status.node("s")
    assert node is not None
    assert node.stop is None
    assert result_of(ctx) is CandidateResult.UNREACHABLE


def test_volume_of_an_unresponsive_node_is_skipped_immediately_if_its_host_is_down() -> None:
    ctx = fenced(survivor(), after=1, machines={"m1": machine(ready=False)})
    assert result_of(ctx) is CandidateResult.UNREACHABLE


def test_node_with_an_incomplete_response_is_not_stopped() -> None:
    # The connection was verified, but the query timed out before the node reported its primary.
    half = NodeAnswers(reached=True, node_id=node_id("s"), problem="no complete answer within 2 s")
    ctx = fenced(survivor(), answers={"s": half})
    node = ctx.status.node("s")
    assert node is not None
    assert node.stop is None


def test_survivor_that_responds_late_is_still_fenced() -> None:
    given_up = unfenced(result=CandidateResult.UNREACHABLE, detail="silent")
    ctx = fenced(survivor(), of=given_up, answers=survivor_answers(), after=500)
    node = ctx.status.node("s")
    assert node is not None
    assert node.stop is not None
    ctx = fenced(survivor(ended=terminated()), of=given_up, after=510)
    assert planned_node(ctx) is not None
    assert result_of(ctx) is None


def test_stopping_node_gets_time_to_terminate_before_its_volume_is_skipped() -> None:
    ctx = fenced(survivor(stop="Fenced"), after=40)
    assert result_of(ctx) is None
    ctx = fenced(survivor(stop="Fenced"), after=120)
    assert result_of(ctx) is CandidateResult.UNREACHABLE


def test_missing_or_replaced_pvc_makes_the_candidate_unreachable() -> None:
    assert result_of(fenced(claims={})) is CandidateResult.UNREACHABLE
    assert result_of(fenced(claims={"v-a": claim("v-a", uid="another")})) is CandidateResult.UNREACHABLE


def test_pvc_that_reappears_gets_a_candidate() -> None:
    given_up = unfenced(result=CandidateResult.UNREACHABLE, detail="its claim is not there")
    assert planned_node(fenced(of=given_up)) is not None


def foreign_pod(**fields: Any) -> dict[str, Any]:
    return {"x": pod("x", labels={labels.VOLUME: "v-a"}, **fields)}


def test_unrecorded_pod_blocks_its_volume_which_is_skipped_after_a_timeout() -> None:
    ctx = fenced(pods=foreign_pod(), after=5)
    assert planned_node(ctx) is None
    assert result_of(ctx) is None
    ctx = fenced(pods=foreign_pod(), after=120)
    assert planned_node(ctx) is None
    assert result_of(ctx) is CandidateResult.UNREACHABLE
    assert planned_node(fenced(pods=foreign_pod(ccf=ended_container()))) is not None


def test_unrecorded_pod_that_never_started_does_not_block_fencing() -> None:
    never = foreign_pod(machine=None, deleting=True, ccf=ContainerView(), stage=ContainerView())
    assert planned_node(fenced(pods=never)) is not None


def test_nodes_of_an_earlier_attempt_are_stopped_whether_they_answer_or_not() -> None:
    ctx = fenced(survivor(attempt=1, command=Command.RECOVER))
    node = ctx.status.node("s")
    assert node is not None
    assert node.stop is not None


def test_retry_waits_for_its_backoff_and_stays_unreachable_after_the_retry_limit() -> None:
    waiting = unfenced(result=CandidateResult.UNREACHABLE, tries=1, retry_at=at(15))
    assert planned_node(fenced(of=waiting, after=10)) is None
    assert planned_node(fenced(of=waiting, after=15)) is not None
    spent = unfenced(result=CandidateResult.UNREACHABLE, tries=TRIES, retry_at=at(300))
    assert planned_node(fenced(of=spent, after=299)) is None
    ctx = fenced(of=spent, after=300)
    assert planned_node(ctx) is not None
    assert ctx.status.attempt is not None
    assert ctx.status.attempt.candidates[0].result is CandidateResult.UNREACHABLE


def test_nodes_of_the_lost_service_without_a_candidate_volume_are_stopped() -> None:
    bystander = record("j")
    ctx = fenced(bystander, answers=survivor_answers("j"))
    node = ctx.status.node("j")
    assert node is not None
    assert node.stop == "Fenced"


def test_scheduled_retry_is_cancelled_when_the_pvc_disappears() -> None:
    waiting = unfenced(result=CandidateResult.UNREACHABLE, tries=1, retry_at=at(5))
    ctx = fenced(of=waiting, claims={}, after=10)
    assert ctx.status.attempt is not None
    assert ctx.status.attempt.candidates[0].retry_at is None, "or a person would never be asked"


@pytest.mark.parametrize(("waited", "given_up"), [(1, False), (60, False), (100, True)])
def test_termination_timeout_of_a_replaced_candidate_counts_from_the_replacement(waited: float, given_up: bool) -> None:
    detail = "its node is made anew"
    again = unfenced(result=CandidateResult.UNREACHABLE, detail=detail, retry_at=at(1000), stage="Done")
    before = record("r", volume="v-a", attempt=1, stop="Replaced", node_id=None)
    ctx = fenced(before, of=again, after=1000 + waited, pods={"r": pod("r", deleting=True)})
    assert ctx.status.attempt is not None
    candidate_now = ctx.status.attempt.candidates[0]
    assert (candidate_now.retry_at is None, candidate_now.detail != detail) == (given_up, given_up)
