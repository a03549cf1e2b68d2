from typing import Any

import pytest

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage
from ccf_operator.api.node_status import PodState, TerminationEvidence
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.observation import ContainerView
from ccf_operator.domain.spec_digests import pod_spec_digest
from ccf_operator.domain.steps.candidates import retry_corrected_candidates
from ccf_operator.model.txid import TxID
from support.domain.given import at, attempt, candidate, context, pod, record, recovered, spec, status, terminated

OLD_DIGEST, CURRENT_DIGEST = pod_spec_digest(spec(image="mistyped")), pod_spec_digest(spec())
STUCK = pod("r-a", ccf=ContainerView(), stage=ContainerView())


def corrected(of: Candidate, view: Any = STUCK, **fields: Any) -> Draft:
    node = record("r-a", **{"volume": "v-a", "node_id": None, "spec_digest": OLD_DIGEST, "attempt": 1, **fields})
    known = status(node, attempt=attempt(of))
    ctx = context(known, pods={"r-a": view} if view is not None else {}, after=100)
    assert ctx.status.attempt is not None
    retry_corrected_candidates(ctx)
    return ctx


def candidate_of(ctx: Draft) -> Candidate:
    assert ctx.status.attempt is not None
    return ctx.status.attempt.candidates[0]


def test_corrected_spec_replaces_an_unstarted_candidate_and_resets_its_retries() -> None:
    given_up = candidate(
        "a", result=CandidateResult.UNREACHABLE, detail="x", tries=2, unstarted=3, spec_digest=OLD_DIGEST
    )
    ctx = corrected(given_up, state=PodState.PULLING)
    assert ctx.status.nodes[0].stop == "Replaced"
    found = candidate_of(ctx)
    assert (found.node, found.generation) == (None, None)
    assert found.result is CandidateResult.UNREACHABLE, "until the next is planned: the attempt does not go back"
    assert (found.tries, found.unstarted, found.retry_at) == (0, 0, at(100))


def test_running_or_up_to_date_candidate_is_not_replaced() -> None:
    for ctx in (
        corrected(candidate("a", spec_digest=OLD_DIGEST), pod("r-a"), state=PodState.RUNNING),
        corrected(candidate("a", spec_digest=CURRENT_DIGEST), spec_digest=CURRENT_DIGEST),
    ):
        assert ctx.status.nodes[0].stop is None
        assert candidate_of(ctx).node == "r-a"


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
def test_candidate_with_no_retries_left_is_retried_after_the_spec_is_corrected(
    result: CandidateResult | None, again: bool
) -> None:
    of = candidate("a", node=None, result=result, tries=4, spec_digest=OLD_DIGEST, stage=CandidateStage.DONE)
    assert (candidate_of(corrected(of, None, ended=terminated())).retry_at is not None) is again
    assert (
        candidate_of(
            corrected(of.model_copy(update={"spec_digest": CURRENT_DIGEST}), None, ended=terminated())
        ).retry_at
        is None
    )
    assert (
        candidate_of(corrected(of.model_copy(update={"spec_digest": None}), None, ended=terminated())).retry_at is None
    )


@pytest.mark.parametrize(
    ("evidence", "code", "again"),
    [
        (TerminationEvidence.CONTAINER_TERMINATED, 1, True),
        (TerminationEvidence.CONTAINER_TERMINATED, 137, False),
        (TerminationEvidence.NEVER_STARTED, 4, False),
    ],
    ids=["it gave up", "it was killed", "stage found damage"],
)
def test_damaged_candidate_is_retried_after_a_spec_change_only_if_ccf_exited_with_an_error(
    evidence: TerminationEvidence, code: int, again: bool
) -> None:
    of = candidate("a", result=CandidateResult.DAMAGED, spec_digest=OLD_DIGEST)
    ended = terminated(evidence).model_copy(update={"exit_code": code})
    assert (candidate_of(corrected(of, None, ended=ended)).node is None) is again


def test_recovered_candidate_is_kept_after_a_spec_change() -> None:
    of = recovered("a", "2.20", spec_digest=OLD_DIGEST)
    assert candidate_of(corrected(of, pod("r-a"), node_id="f" * 64)).tx_id == TxID(2, 20)
