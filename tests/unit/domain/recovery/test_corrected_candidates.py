from __future__ import annotations

from typing import Any

import pytest

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage
from ccf_operator.api.node_status import PodState, TerminationEvidence
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.spec_digests import pod_spec_digest
from ccf_operator.domain.steps.candidates import retry_corrected_candidates
from ccf_operator.model.txid import TxID
from unit.domain.given import at, attempt, candidate, context, end, pod, record, recovered, spec, status

BEFORE, NOW = pod_spec_digest(spec(image="mistyped")), pod_spec_digest(spec())
STUCK = pod("r-a", ccf=ContainerView(), stage=ContainerView())


def corrected(of: Candidate, view: Any = STUCK, **fields: Any) -> Draft:
    node = record("r-a", **{"volume": "v-a", "node_id": None, "spec_digest": BEFORE, "attempt": 1, **fields})
    known = status(node, attempt=attempt(of))
    ctx = context(known, pods={"r-a": view} if view is not None else {}, after=100)
    assert ctx.status.attempt is not None
    retry_corrected_candidates(ctx)
    return ctx


def of_it(ctx: Draft) -> Candidate:
    assert ctx.status.attempt is not None
    return ctx.status.attempt.candidates[0]


def test_a_node_that_never_started_makes_way_for_one_of_the_corrected_spec_and_that_is_no_try() -> None:
    given_up = candidate("a", result=CandidateResult.UNREACHABLE, detail="x", tries=2, unstarted=3, spec_digest=BEFORE)
    ctx = corrected(given_up, state=PodState.PULLING)
    assert ctx.status.nodes[0].stop == "Replaced"
    found = of_it(ctx)
    assert (found.node, found.generation) == (None, None)
    assert found.result is CandidateResult.UNREACHABLE, "until the next is planned: the attempt does not go back"
    assert (found.tries, found.unstarted, found.retry_at) == (0, 0, at(100))


def test_one_that_runs_or_that_the_spec_would_make_alike_goes_on() -> None:
    for ctx in (
        corrected(candidate("a", spec_digest=BEFORE), pod("r-a"), state=PodState.RUNNING),
        corrected(candidate("a", spec_digest=NOW), spec_digest=NOW),
    ):
        assert ctx.status.nodes[0].stop is None
        assert of_it(ctx).node == "r-a"


@pytest.mark.parametrize(
    ("result", "again"),
    [
        (CandidateResult.UNREACHABLE, True),
        (CandidateResult.TIMED_OUT, True),
        (CandidateResult.EMPTY, False),
        (CandidateResult.WRONG_SERVICE, False),
        (CandidateResult.EXCLUDED, False),
        (None, False),
    ],
)
def test_a_candidate_whose_tries_are_over_is_tried_again_once_the_spec_is_corrected(
    result: CandidateResult | None, again: bool
) -> None:
    of = candidate("a", node=None, result=result, tries=4, spec_digest=BEFORE, stage=CandidateStage.DONE)
    assert (of_it(corrected(of, None, ended=end())).retry_at is not None) is again
    assert of_it(corrected(of.model_copy(update={"spec_digest": NOW}), None, ended=end())).retry_at is None
    assert of_it(corrected(of.model_copy(update={"spec_digest": None}), None, ended=end())).retry_at is None


@pytest.mark.parametrize(
    ("evidence", "code", "again"),
    [
        (TerminationEvidence.CONTAINER_TERMINATED, 1, True),
        (TerminationEvidence.CONTAINER_TERMINATED, 137, False),
        (TerminationEvidence.NEVER_STARTED, 4, False),
    ],
    ids=["it gave up", "it was killed", "stage found damage"],
)
def test_a_process_that_gave_up_may_have_done_so_over_its_image_or_its_command(
    evidence: TerminationEvidence, code: int, again: bool
) -> None:
    of = candidate("a", result=CandidateResult.DAMAGED, spec_digest=BEFORE)
    ended = end(evidence).model_copy(update={"exit_code": code})
    assert (of_it(corrected(of, None, ended=ended)).node is None) is again


def test_what_was_recovered_is_kept() -> None:
    of = recovered("a", "2.20", spec_digest=BEFORE)
    assert of_it(corrected(of, pod("r-a"), node_id="f" * 64)).tx_id == TxID(2, 20)
