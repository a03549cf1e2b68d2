"""Which services the PVC annotations remember as possibly opened, and what an adoption concludes from them."""

from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import AttemptResult, AttemptSummary, Timeline
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.contract.volume_annotation import (
    CompleteLedger,
    PossibleSuccessor,
    VolumeAnnotation,
    write_annotation,
)
from ccf_operator.domain.adoption.possible_successors import (
    describe_erased_openings,
    is_unknown_to,
    successors_to_annotate,
)
from ccf_operator.domain.adoption.volume_annotations import annotation_of
from ccf_operator.model.labels import VOLUME_ANNOTATION
from support.domain.given import OLD, START, claim, context, record, service, status

LATER = "1a" * 32
SUCCESSOR = PossibleSuccessor(attempt=3, service_key=LATER, recovery_count=1)
MINUTE = timedelta(minutes=1)


def annotation(*successors, **fields):
    known = {"service_certificate": "PEM", "service_key": OLD, "final": True, "possible_successors": list(successors)}
    return VolumeAnnotation(**known | fields)


def annotated_claim(name, known):
    return claim(name, annotations={VOLUME_ANNOTATION: write_annotation(known)})


def past(number, **fields):
    ended = {"result": AttemptResult.SUPERSEDED, "message": "", "timeline": Timeline(), "ended_at": START + MINUTE}
    return AttemptSummary(number=number, **ended | fields)


@pytest.mark.parametrize(
    ("fields", "is_unknown"),
    [
        pytest.param({}, True, id="no record"),
        pytest.param({"history": [past(3, service=LATER)]}, False, id="in the history"),
        pytest.param({"history": [past(3, service="another")]}, True, id="same number with another service"),
        pytest.param({"history": [past(number) for number in range(13, 3, -1)]}, False, id="has left the history"),
        pytest.param({"service": service(recovery_count=1)}, False, id="a successor has opened"),
        pytest.param(
            {"history": [past(3, service=LATER)], "service": service(opened_at=START + MINUTE)}, True, id="rebuilt"
        ),
    ],
)
def test_annotation_keeps_a_successor_that_the_status_does_not_know(fields, is_unknown):
    current = status(**fields)
    assert is_unknown_to(current, SUCCESSOR) is is_unknown
    assert successors_to_annotate(context(current), annotation(SUCCESSOR)) == ([SUCCESSOR] if is_unknown else None)


@pytest.mark.parametrize(("verdict", "kept"), [(Verdict.LOST, [SUCCESSOR]), (Verdict.HEALTHY, None)])
def test_discarded_successor_stays_until_a_service_is_open_again(verdict, kept):
    history = [past(4, discarded_service=True), past(3, service=LATER)]
    current = status(history=history, quorum=QuorumStatus(verdict=verdict))
    assert successors_to_annotate(context(current), annotation(SUCCESSOR)) == kept


def test_annotation_of_a_new_service_inherits_no_successor():
    replaced = annotation(SUCCESSOR.model_copy(update={"recovery_count": 5}), service_key="replaced")
    ctx = context(status(record("a")), claims={"v-a": annotated_claim("v-a", replaced)})
    assert annotation_of(ctx, ctx.status.volume("v-a")).possible_successors is None


@pytest.mark.parametrize(
    ("configurations", "complete", "read", "is_doubted"),
    [
        pytest.param(["abc"], "ab", "abc", False, id="a majority is complete"),
        pytest.param(["abc"], "a", "abc", True, id="a minority is complete"),
        pytest.param(["abc"], "ab", "ac", True, id="a complete ledger was not read"),
        pytest.param(["a", "abc"], "a", "abc", True, id="a pending configuration is not covered"),
        pytest.param([], "abc", "abc", True, id="no configuration is known"),
    ],
)
def test_opening_is_ruled_out_only_by_complete_ledgers_from_every_quorum(configurations, complete, read, is_doubted):
    successor = SUCCESSOR.model_copy()
    successor.configurations = [list(nodes) for nodes in configurations]
    successor.complete_ledgers = {node: CompleteLedger(claim_uid=f"uid-{node}") for node in complete}
    annotated = {name: annotation(successor, final=name in read) for name in "abc"}
    ctx = context(status(), claims={name: annotated_claim(name, known) for name, known in annotated.items()})
    assert bool(describe_erased_openings(ctx, annotated, OLD)) is is_doubted


def test_copy_of_a_complete_ledger_rules_out_no_opening():
    successor = SUCCESSOR.model_copy()
    successor.configurations, successor.complete_ledgers = [["a"]], {"a": CompleteLedger(claim_uid="the original")}
    ctx = context(status(), claims={"a": annotated_claim("a", annotation(successor))})
    assert describe_erased_openings(ctx, {"a": annotation(successor)}, OLD)


def test_adoption_of_the_successor_itself_loses_only_what_followed_it():
    next_one = PossibleSuccessor(attempt=4, service_key="2b" * 32, recovery_count=2)
    annotated = {"a": annotation(SUCCESSOR, next_one), "b": annotation(service_key=LATER, recovery_count=1)}
    [warning] = describe_erased_openings(context(status()), annotated, LATER)
    assert next_one.service_key[:8] in warning
