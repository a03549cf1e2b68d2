"""The attempt history can prove that the service continues a volume for which release 0.3.0 did not record that."""

import pytest

from ccf_operator.api.attempt_status import Approval, AttemptResult, AttemptSummary, CandidateOutcome, CandidateResult
from ccf_operator.contract.volume_annotation import VolumeAnnotation, write_annotation
from ccf_operator.domain.volumes.redundancy import updated_continuation
from ccf_operator.model.labels import VOLUME_ANNOTATION
from support.domain.given import OLD, START, at, claim, context, service, status, volume

LOSS = Approval(decision="approve", uid="uid", token="token", at=START, possible_loss=["v-s"])


def recovery(candidate=CandidateResult.SURPASSED, **fields):
    """Return the attempt that opened the current service. `candidate` is the result of the volume v-s."""
    known = {"number": 1, "result": AttemptResult.SUCCEEDED, "ended_at": START}
    return AttemptSummary(**(known | fields), outcomes={"v-s": CandidateOutcome(result=candidate)})


def continuation(past, *, missed_recoveries=1, has_pvc=True):
    spare = volume("v-s", service="earlier")
    of = status(service=service(recovery_count=missed_recoveries), volumes=[spare], history=[past])
    annotation = VolumeAnnotation(lineage=[0], service_certificate="PEM", service_key="earlier", recovery_count=0)
    annotations = {VOLUME_ANNOTATION: write_annotation(annotation)}
    claims = {"v-s": claim("v-s", annotations=annotations)} if has_pvc else {}
    return updated_continuation(context(of, claims=claims), spare)


def test_service_continues_a_volume_that_its_recovery_ranked():
    assert continuation(recovery()) == OLD


@pytest.mark.parametrize(
    "past",
    [
        pytest.param(recovery(approval=LOSS), id="a loss was approved"),
        pytest.param(recovery(result=AttemptResult.ABANDONED), id="the attempt failed"),
        pytest.param(recovery(ended_at=at(-60)), id="the attempt opened another service"),
        pytest.param(recovery(CandidateResult.UNREACHABLE), id="the volume was not read"),
    ],
)
def test_other_attempts_do_not_prove_a_continuation(past):
    assert continuation(past) is None


def test_continuation_is_unproven_if_the_volume_also_missed_an_earlier_recovery():
    assert continuation(recovery(), missed_recoveries=2) is None


def test_continuation_is_unproven_without_a_pvc():
    assert continuation(recovery(), has_pvc=False) is None
