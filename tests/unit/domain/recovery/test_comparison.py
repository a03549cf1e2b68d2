"""A candidate counts as recovered only after its ledger is compared. A failed comparer only causes a retry."""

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
from support.domain.given import (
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
    machine,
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
RUNNING = ContainerView(running=True)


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
    """Return a draft in which the candidate on `v-a` reports a service created at `created` (None: no response)."""
    node = record("r-a", volume="v-a", generation=1, command=Command.RECOVER, attempt=1, state="Running", stop=stop)
    recovery: dict[str, Any] = {"key": NEW, "status": "Recovering", "state": "PartOfPublicNetwork", "recovery_count": 1}
    responses = {"r-a": answers("r-a", **recovery, previous=OLD, created=created)} if created is not None else {}
    pods = {one.name: one for one in (pod("r-a", stage=stage), *beside)}
    known = status(node, attempt=attempt(of or candidate("a", survey=UNCOMPARED)))
    return context(known, pods=pods, answers=responses, claims={"v-a": claim("v-a")}, **fields)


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
        pytest.param(
            [comparer(RUNNING)], {"after": 7200, "read": {COMPARER: ReadProgress(5, 1000)}}, id="reads for long"
        ),
        pytest.param([comparer(ended_container(0), owner_uid="another")], {}, id="not ours"),
    ],
)
def test_candidate_has_no_result_until_its_comparer_finishes(beside: list[PodView], known: dict[str, Any]) -> None:
    assert gathered(replayed(*beside, **known)).result is None


def test_candidate_is_recovered_once_its_comparer_succeeds() -> None:
    found = gathered(replayed(comparer(ended_container(0)), after=3))
    assert (found.result, found.compared_at) == (CandidateResult.RECOVERED, at(3))


RETRIED = candidate("a", survey=UNCOMPARED, tries=1)
STALLED = candidate("a", survey=UNCOMPARED, compared=StageProgress(done=5, total=1000, at=START))


@pytest.mark.parametrize(
    ("beside", "known", "data"),
    [
        ([comparer(ended_container(1, message="ledger_1-9 is not what it was"))], {}, "ledger_1-9 is not what it was"),
        ([comparer(ended_container(137))], {"of": RETRIED}, "137"),
        ([comparer(ContainerView(), phase="Failed")], {"of": RETRIED}, ""),
        ([comparer(RUNNING, deleting=True)], {"of": RETRIED}, ""),
        ([comparer(ContainerView(), unschedulable="full")], {"after": 11}, ""),
        ([comparer(ContainerView())], {"after": 601}, ""),
        ([comparer(RUNNING)], {"of": STALLED, "after": 601, "read": {COMPARER: ReadProgress(5, 1000)}}, ""),
        ([], {"refusals": (REFUSED,), "after": 10}, "Forbidden"),
        ([comparer(RUNNING)], {"created": "4.11"}, "2.10"),
    ],
    ids=["differs", "killed", "evicted", "deleted", "unschedulable", "not started", "stalled", "refused", "other TxID"],
)
def test_failed_comparison_retries_the_candidate_with_a_full_comparison_before_the_start(
    beside: list[PodView], known: dict[str, Any], data: str, wording
) -> None:
    found = gathered(ctx := replayed(*beside, **known))
    assert (found.result, found.node) == (CandidateResult.UNREACHABLE, None)
    assert data in found.detail
    assert found.detail == wording
    assert history_for_candidate(ctx.status, ctx.attempt, ctx.spec, found).compare_ms is None


def test_short_recovery_after_a_full_comparison_is_damage() -> None:
    again = candidate("a", survey=UNCOMPARED, compares_first=True)
    assert gathered(replayed(of=again, created="4.11")).result is CandidateResult.DAMAGED


def test_unresponsive_candidate_does_not_time_out_while_its_comparer_makes_progress() -> None:
    reading = replayed(comparer(RUNNING), created=None, after=7200, read={COMPARER: ReadProgress(5, 1000)})
    reading.attempt.candidates[0].started_at = START
    assert gathered(reading).result is None


@pytest.mark.parametrize(("compared_at", "is_surpassed"), [(None, False), (START, True)])
def test_choice_waits_for_the_comparison_of_a_ledger_of_equal_length(compared_at: object, is_surpassed: bool) -> None:
    slow = candidate("b", survey=UNCOMPARED, stage=CandidateStage.READING, compared_at=compared_at)
    assert bool(surpassed_candidates(attempt(recovered("a", "2.20"), slow))) is is_surpassed


def test_comparer_is_created_once() -> None:
    assert list(comparer_changes(replayed())) == [CompareLedger("r-a")]
    assert list(comparer_changes(replayed(comparer(RUNNING)))) == []


@pytest.mark.parametrize(
    "known",
    [
        pytest.param({"of": candidate("a", survey=survey("2.20"))}, id="stage has compared all"),
        pytest.param({"of": candidate("a", survey=UNCOMPARED, compared_at=START)}, id="done"),
        pytest.param({"of": candidate("a", survey=UNCOMPARED, result="Excluded")}, id="excluded"),
        pytest.param({"stage": RUNNING}, id="the survey is of an earlier node"),
        pytest.param({"stop": StopReason.ENDED}, id="its node goes"),
    ],
)
def test_unneeded_comparer_is_deleted_and_not_created(known: dict[str, Any]) -> None:
    assert list(comparer_changes(replayed(**known))) == []
    assert list(comparer_changes(replayed(comparer(RUNNING), **known))) == [DeletePod(COMPARER, f"uid-{COMPARER}")]


@pytest.mark.parametrize(
    ("wanted", "compare_ms"),
    [
        ({}, 3000),
        ({"recovery": {"compareBeforeStart": "0s"}}, 0),
        ({"storage": {"accessMode": "ReadWriteOncePod"}}, None),
    ],
)
def test_comparison_time_in_stage_follows_the_spec_and_the_access_mode(
    wanted: dict[str, Any], compare_ms: int | None
) -> None:
    ctx = replayed(spec=spec(**wanted))
    assert history_for_candidate(ctx.status, ctx.attempt, ctx.spec, candidate("a")).compare_ms == compare_ms


def test_comparer_that_a_power_cut_killed_causes_no_full_comparison() -> None:
    found = gathered(replayed(comparer(ended_container(255, "Unknown"))))
    assert (found.node, found.compares_first) == (None, None)


@pytest.mark.parametrize(("host_is_ready", "blamed"), [(True, 12), (False, None)])
def test_timeout_on_a_lost_host_is_not_blamed_on_the_snapshot(host_is_ready: bool, blamed: int | None) -> None:
    started = candidate("a", snapshot=12, started_at=START)
    machines = {"m1": machine(ready=host_is_ready)}
    ctx = replayed(of=started, created=None, stage=ContainerView(), after=601, machines=machines)
    assert gathered(ctx).failed_snapshot == blamed
