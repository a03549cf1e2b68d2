from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.api.attempt_status import Attempt, CandidateResult, Timeline
from ccf_operator.api.node_status import Command, NodeRecord, StopReason, TerminationEvidence
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.recovery.fencing import TRIES, revocably_fenced
from ccf_operator.domain.steps.fencing import fence_volumes
from ccf_operator.model import labels
from unit.domain.given import (
    START,
    answers,
    at,
    attempt,
    candidate,
    claim,
    config,
    context,
    end,
    ended_container,
    machine,
    node_id,
    pod,
    record,
    spec,
    status,
    volume,
)

PROVEN, DOUBTED = QuorumLoss(True, "lost"), QuorumLoss(False, "a survivor contradicts")


def unfenced(name: str = "a", **fields: Any) -> Attempt:
    known = {"node": None, "generation": None, "created_at": None, "stage": "Fencing"}
    return attempt(candidate(name, **{**known, **fields}), timeline=Timeline(proven_at=at(0)))


def fenced(
    *nodes: NodeRecord, of: Attempt | None = None, loss: QuorumLoss = PROVEN, after: float = 0, **observed: Any
) -> Draft:
    """One pass of fencing volume v-a, on which these nodes are on record."""
    running = of if of is not None else unfenced()
    ctx = context(status(record("a", ended=end(), volume="v-a"), *nodes, attempt=running), after=after, **observed)
    assert ctx.status.attempt is not None
    fence_volumes(ctx, loss)
    return ctx


def result_of(ctx: Draft) -> CandidateResult | None:
    assert ctx.status.attempt is not None
    return ctx.status.attempt.candidates[0].result


def planned(ctx: Draft) -> NodeRecord | None:
    assert ctx.status.attempt is not None
    name = ctx.status.attempt.candidates[0].node
    return ctx.status.node(name) if name is not None else None


def survivor(**fields: Any) -> NodeRecord:
    return record("s", volume="v-a", **fields)


def voice(name: str = "s") -> dict[str, NodeAnswers]:
    return {name: answers(name, configs=[config(*"abs")])}


def test_a_volume_whose_every_node_has_ended_gets_a_candidate_in_a_new_generation() -> None:
    ctx = fenced()
    node = planned(ctx)
    assert node is not None
    assert (node.command, node.volume, node.generation, node.attempt) == (Command.RECOVER, "v-a", 1, 1)
    assert ctx.status.attempt is not None
    assert ctx.status.attempt.candidates[0].generation == 1
    ended = ctx.status.node("a")
    assert ended is not None
    assert ended.stop is not None, "its pod is let go, for the claim to be mounted elsewhere"


def least_snapshot_of_plan(check: LedgerCheck) -> int | None:
    of = status(record("a", ended=end(), volume="v-a"), volumes=[volume("v-a", check=check)], attempt=unfenced())
    ctx = context(of)
    fence_volumes(ctx, PROVEN)
    node = planned(ctx)
    assert node is not None
    assert node.history is not None
    return node.history.least_snapshot


def test_candidates_read_all_where_a_volume_could_not_be_read_beside_its_node() -> None:
    assert least_snapshot_of_plan(LedgerCheck(at=START, generation=0)) == spec().snapshots.tx_count
    assert least_snapshot_of_plan(LedgerCheck(at=START, generation=0, problem="its pod did not start")) is None


def test_it_is_planned_once() -> None:
    ctx = fenced()
    count = len(ctx.status.nodes)
    assert ctx.status.attempt is not None
    fence_volumes(ctx, PROVEN)
    assert len(ctx.status.nodes) == count


def test_one_node_that_may_still_run_keeps_the_volume_unfenced() -> None:
    ctx = fenced(survivor(), answers=voice())
    assert planned(ctx) is None
    stopped = ctx.status.node("s")
    assert stopped is not None
    assert stopped.stop is not None, "it has answered, and so had its chance to contradict"


def test_nobody_is_stopped_while_the_loss_is_in_doubt() -> None:
    ctx = fenced(survivor(), answers=voice(), loss=DOUBTED)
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
def test_who_was_to_be_fenced_is_spared_as_long_as_it_can_be(fields: dict[str, Any], goes: bool) -> None:
    ctx = context(status(record("a", stop=StopReason.FENCED)), pods={"a": pod("a", **fields)})
    assert list(revocably_fenced(ctx)) == ([] if goes else ctx.status.nodes)


@pytest.mark.parametrize(
    "fields", [{"stop": "RecoveryStarted"}, {"stop": "Fenced", "attempt": 1}, {"stop": "Fenced", "ended": end()}]
)
def test_nobody_else_is_spared(fields: dict[str, Any]) -> None:
    ctx = context(status(record("a", **fields)), pods={"a": pod("a")})
    assert list(revocably_fenced(ctx)) == []


def test_a_silent_node_is_left_alone_and_its_volume_done_without_after_a_while() -> None:
    ctx = fenced(survivor(), after=10)
    assert result_of(ctx) is None
    ctx = fenced(survivor(), after=31)
    node = ctx.status.node("s")
    assert node is not None
    assert node.stop is None
    assert result_of(ctx) is CandidateResult.UNREACHABLE


def test_at_once_if_its_machine_is_down() -> None:
    ctx = fenced(survivor(), after=1, machines={"m1": machine(ready=False)})
    assert result_of(ctx) is CandidateResult.UNREACHABLE


def test_a_node_that_answers_only_half_has_had_no_chance_to_contradict() -> None:
    # A proven connection, and then time was up: it has not said who leads.
    half = NodeAnswers(reached=True, node_id=node_id("s"), problem="no complete answer within 2 s")
    ctx = fenced(survivor(), answers={"s": half})
    node = ctx.status.node("s")
    assert node is not None
    assert node.stop is None


def test_a_survivor_that_answers_late_is_fenced_after_all() -> None:
    given_up = unfenced(result=CandidateResult.UNREACHABLE, detail="silent")
    ctx = fenced(survivor(), of=given_up, answers=voice(), after=500)
    node = ctx.status.node("s")
    assert node is not None
    assert node.stop is not None
    ctx = fenced(survivor(ended=end()), of=given_up, after=510)
    assert planned(ctx) is not None
    assert result_of(ctx) is None


def test_one_that_was_told_to_stop_is_given_the_time_that_takes() -> None:
    ctx = fenced(survivor(stop="Fenced"), after=40)
    assert result_of(ctx) is None
    ctx = fenced(survivor(stop="Fenced"), after=120)
    assert result_of(ctx) is CandidateResult.UNREACHABLE


def test_a_claim_that_is_gone_or_another_is_no_volume() -> None:
    assert result_of(fenced(claims={})) is CandidateResult.UNREACHABLE
    assert result_of(fenced(claims={"v-a": claim("v-a", uid="another")})) is CandidateResult.UNREACHABLE


def test_a_claim_that_was_away_and_is_back_is_fenced() -> None:
    given_up = unfenced(result=CandidateResult.UNREACHABLE, detail="its claim is not there")
    assert planned(fenced(of=given_up)) is not None


def foreign_pod(**fields: Any) -> dict[str, Any]:
    return {"x": pod("x", labels={labels.VOLUME: "v-a"}, **fields)}


def test_a_pod_that_is_not_on_record_may_write_too_but_blocks_nobody_for_ever() -> None:
    ctx = fenced(pods=foreign_pod(), after=5)
    assert planned(ctx) is None
    assert result_of(ctx) is None
    ctx = fenced(pods=foreign_pod(), after=120)
    assert planned(ctx) is None
    assert result_of(ctx) is CandidateResult.UNREACHABLE
    assert planned(fenced(pods=foreign_pod(ccf=ended_container()))) is not None


def test_nor_does_one_that_never_started() -> None:
    never = foreign_pod(machine=None, deleting=True, ccf=ContainerView(), stage=ContainerView())
    assert planned(fenced(pods=never)) is not None


def test_nodes_of_an_earlier_attempt_are_stopped_whether_they_answer_or_not() -> None:
    ctx = fenced(survivor(attempt=1, command=Command.RECOVER))
    node = ctx.status.node("s")
    assert node is not None
    assert node.stop is not None


def test_another_try_waits_its_time_and_after_some_nobody_waits_for_it() -> None:
    waiting = unfenced(result=CandidateResult.UNREACHABLE, tries=1, retry_at=at(15))
    assert planned(fenced(of=waiting, after=10)) is None
    assert planned(fenced(of=waiting, after=15)) is not None
    spent = unfenced(result=CandidateResult.UNREACHABLE, tries=TRIES, retry_at=at(300))
    assert planned(fenced(of=spent, after=299)) is None
    ctx = fenced(of=spent, after=300)
    assert planned(ctx) is not None
    assert ctx.status.attempt is not None
    assert ctx.status.attempt.candidates[0].result is CandidateResult.UNREACHABLE


def test_bystanders_of_the_lost_service_make_room() -> None:
    bystander = record("j")
    ctx = fenced(bystander, answers=voice("j"))
    node = ctx.status.node("j")
    assert node is not None
    assert node.stop is not None
    assert TerminationEvidence.NEVER_STARTED.value == "NeverStarted"


def test_a_try_that_waits_for_its_time_is_given_up_when_the_claim_goes() -> None:
    waiting = unfenced(result=CandidateResult.UNREACHABLE, tries=1, retry_at=at(5))
    ctx = fenced(of=waiting, claims={}, after=10)
    assert ctx.status.attempt is not None
    assert ctx.status.attempt.candidates[0].retry_at is None, "or a person would never be asked"


@pytest.mark.parametrize(("waited", "given_up"), [(1, False), (60, False), (100, True)])
def test_the_end_of_a_node_in_whose_place_another_comes_is_waited_for_since_that_was_decided(
    waited: float, given_up: bool
) -> None:
    detail = "its node is made anew"
    again = unfenced(result=CandidateResult.UNREACHABLE, detail=detail, retry_at=at(1000), stage="Done")
    before = record("r", volume="v-a", attempt=1, stop="Replaced", node_id=None)
    ctx = fenced(before, of=again, after=1000 + waited, pods={"r": pod("r", deleting=True)})
    assert ctx.status.attempt is not None
    candidate_now = ctx.status.attempt.candidates[0]
    assert (candidate_now.retry_at is None, candidate_now.detail != detail) == (given_up, given_up)
