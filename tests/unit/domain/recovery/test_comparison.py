"""No candidate has recovered before its ledger is compared, and none depends on its comparer."""

from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage
from ccf_operator.api.node_status import Command, StageProgress, StopReason
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import CompareLedger, DeletePod
from ccf_operator.domain.observation import ContainerView, PodView, ReadProgress, RefusedEffect, Terminated
from ccf_operator.domain.recovery.comparison import comparer_changes
from ccf_operator.domain.recovery.fencing import history_for_candidate
from ccf_operator.domain.recovery.ranking import surpassed_candidates
from ccf_operator.domain.steps.candidates import gather_result
from ccf_operator.model import labels
from unit.domain.given import (
    NEW,
    OLD,
    START,
    answers,
    at,
    attempt,
    candidate,
    claim,
    context,
    ended_container,
    pod,
    record,
    recovered,
    spec,
    stage_message,
    status,
    survey,
)

COMPARER = "r-a-compare"
STAGED = ContainerView(terminated=Terminated(0, message=stage_message("2.20", uncomparedBytes=1000)))
UNCOMPARED = survey("2.20").model_copy(update={"uncompared_bytes": 1000, "service_key": OLD})
REFUSED = RefusedEffect(CompareLedger("r-a"), ObstacleSource.API_SERVER, "Pod r-a", "Forbidden", "no", START)
RUNS = ContainerView(running=True)


def comparer(scanner: ContainerView, **fields: Any) -> PodView:
    known = {"labels": {labels.ROLE: labels.Role.COMPARER.value}, "stage": ContainerView(), "ccf": ContainerView()}
    return pod(COMPARER, scanner=scanner, **known, **fields)


def replayed(
    *beside: PodView,
    of: Candidate | None = None,
    created: str | None = "4.21",
    stage: ContainerView = STAGED,
    stop: StopReason | None = None,
    **fields: Any,
) -> Draft:
    """The candidate of the volume `v-a` says that it has made a service at `created`; None: it says nothing."""
    node = record("r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1, state="Running", stop=stop)
    recovery: dict[str, Any] = {"key": NEW, "status": "Recovering", "state": "PartOfPublicNetwork", "recovery_count": 1}
    said = {"r-a": answers("r-a", **recovery, previous=OLD, created=created)} if created is not None else {}
    pods = {one.name: one for one in (pod("r-a", stage=stage), *beside)}
    known = status(node, attempt=attempt(of or candidate("a", survey=UNCOMPARED)))
    return context(known, pods=pods, answers=said, claims={"v-a": claim("v-a")}, **fields)


def gathered(ctx: Draft) -> Candidate:
    [found], [node] = ctx.attempt.candidates, ctx.status.nodes
    gather_result(ctx, found, node)
    return found


@pytest.mark.parametrize(
    ("beside", "known"),
    [
        pytest.param([], {}, id="not made yet"),
        pytest.param([], {"refusals": (REFUSED,), "after": 9}, id="just refused"),
        pytest.param([comparer(ContainerView(), unschedulable="full")], {"after": 9}, id="just without room"),
        pytest.param([comparer(RUNS)], {"after": 7200, "read": {COMPARER: ReadProgress(5, 1000)}}, id="reads for long"),
        pytest.param([comparer(ended_container(0), owner_uid="another")], {}, id="not ours"),
    ],
)
def test_it_has_no_result_before_its_comparer_has_ended(beside: list[PodView], known: dict[str, Any]) -> None:
    assert gathered(replayed(*beside, **known)).result is None


def test_it_has_recovered_once_its_comparer_has_ended_well() -> None:
    found = gathered(replayed(comparer(ended_container(0)), after=3))
    assert (found.result, found.compared_at) == (CandidateResult.RECOVERED, at(3))


STALLED = candidate("a", survey=UNCOMPARED, compared=StageProgress(done=5, total=1000, at=START))


@pytest.mark.parametrize(
    ("beside", "known", "data"),
    [
        ([comparer(ended_container(1, message="ledger_1-9 is not what it was"))], {}, "ledger_1-9 is not what it was"),
        ([comparer(ended_container(137))], {}, "137"),
        ([comparer(ContainerView(), phase="Failed")], {}, ""),
        ([comparer(RUNS, deleting=True)], {}, ""),
        ([comparer(ContainerView(), unschedulable="full")], {"after": 11}, ""),
        ([comparer(ContainerView())], {"after": 601}, ""),
        ([comparer(RUNS)], {"of": STALLED, "after": 601, "read": {COMPARER: ReadProgress(5, 1000)}}, ""),
        ([], {"refusals": (REFUSED,), "after": 10}, "Forbidden"),
        ([comparer(RUNS)], {"created": "4.11"}, "2.10"),
    ],
    ids=["differs", "killed", "evicted", "deleted", "unschedulable", "not started", "stalled", "refused", "other TxID"],
)
def test_else_another_node_follows_that_compares_all_first(
    beside: list[PodView], known: dict[str, Any], data: str, wording
) -> None:
    found = gathered(ctx := replayed(*beside, **known))
    assert (found.result, found.node) == (CandidateResult.UNREACHABLE, None)
    assert data in found.detail
    assert found.detail == wording
    assert history_for_candidate(ctx.status, ctx.attempt, ctx.spec, found).compare_ms is None


def test_what_that_node_finds_damaged_is() -> None:
    again = candidate("a", survey=UNCOMPARED, compares_first=True)
    assert gathered(replayed(of=again, created="4.11")).result is CandidateResult.DAMAGED


def test_a_node_that_misses_an_answer_while_its_comparer_reads_on_is_not_late() -> None:
    reading = replayed(comparer(RUNS), created=None, after=7200, read={COMPARER: ReadProgress(5, 1000)})
    reading.attempt.candidates[0].started_at = START
    assert gathered(reading).result is None


@pytest.mark.parametrize(("compared_at", "is_surpassed"), [(None, False), (START, True)])
def test_the_choice_waits_for_the_comparison_of_a_ledger_that_is_no_longer(
    compared_at: object, is_surpassed: bool
) -> None:
    slow = candidate("b", survey=UNCOMPARED, stage=CandidateStage.READING, compared_at=compared_at)
    assert bool(surpassed_candidates(attempt(recovered("a", "2.20"), slow))) is is_surpassed


def test_one_comparer_is_made() -> None:
    assert list(comparer_changes(replayed())) == [CompareLedger("r-a")]
    assert list(comparer_changes(replayed(comparer(RUNS)))) == []


@pytest.mark.parametrize(
    "known",
    [
        pytest.param({"of": candidate("a", survey=survey("2.20"))}, id="stage has compared all"),
        pytest.param({"of": candidate("a", survey=UNCOMPARED, compared_at=START)}, id="done"),
        pytest.param({"of": candidate("a", survey=UNCOMPARED, result="Excluded")}, id="excluded"),
        pytest.param({"stage": RUNS}, id="the survey is of an earlier node"),
        pytest.param({"stop": StopReason.ENDED}, id="its node goes"),
    ],
)
def test_there_is_none(known: dict[str, Any]) -> None:
    assert list(comparer_changes(replayed(**known))) == []
    assert list(comparer_changes(replayed(comparer(RUNS), **known))) == [DeletePod(COMPARER, f"uid-{COMPARER}")]


@pytest.mark.parametrize(
    ("wanted", "compare_ms"),
    [
        ({}, 3000),
        ({"recovery": {"compareBeforeStart": "0s"}}, 0),
        ({"storage": {"accessMode": "ReadWriteOncePod"}}, None),
    ],
)
def test_for_how_long_stage_compares(wanted: dict[str, Any], compare_ms: int | None) -> None:
    ctx = replayed(spec=spec(**wanted))
    assert history_for_candidate(ctx.status, ctx.attempt, ctx.spec, candidate("a")).compare_ms == compare_ms
