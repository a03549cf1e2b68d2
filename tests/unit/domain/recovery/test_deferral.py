"""Older files are compared after the opening only with a recent verification and a second copy."""

from typing import Any

import pytest

from ccf_operator.api.attempt_status import Candidate, Deferral
from ccf_operator.api.status import JoinFailures
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.membership.ledger_history import history_source
from ccf_operator.domain.recovery.deferral import judge_deferral
from ccf_operator.domain.recovery.fencing import history_for_candidate
from support.domain.given import (
    NEW,
    START,
    answers,
    attempt,
    candidate,
    claim,
    context,
    record,
    spec,
    status,
    survey,
    volume,
)


def staged(name: str, end: str = "3.20", snapshot: int | None = 10, **found: Any) -> Candidate:
    fields = {"uncompared_bytes": 1000, "deferrable": True, **found}
    return candidate(name, snapshot=snapshot, survey=survey(end).model_copy(update=fields))


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        pytest.param(staged("b"), Deferral.DEFERRED, id="verified"),
        pytest.param(staged("b", deferrable=None, uncompared_bytes=None), Deferral.DEFERRED, id="compared"),
        pytest.param(candidate("b", stage="Staging"), Deferral.AWAITING_SECOND_COPY, id="starting"),
        pytest.param(candidate("b", stage="Unscheduled"), Deferral.NO_SECOND_COPY, id="no host"),
        pytest.param(candidate("b", result="Empty"), Deferral.NO_SECOND_COPY, id="empty"),
        pytest.param(staged("b", deferrable=None), Deferral.NO_SECOND_COPY, id="old verification"),
        pytest.param(staged("b", sound=False), Deferral.NO_SECOND_COPY, id="damaged"),
        pytest.param(staged("b", service_key=NEW), Deferral.NO_SECOND_COPY, id="other service"),
        pytest.param(staged("b", "3.9", snapshot=5), Deferral.NO_SECOND_COPY, id="too short"),
        pytest.param(staged("b", "2.30", snapshot=5), Deferral.NO_SECOND_COPY, id="other branch"),
    ],
)
def test_deferral_needs_a_second_copy(other: Candidate, expected: Deferral) -> None:
    assert judge_deferral(context(status(attempt=attempt(staged("a"), other))), staged("a")) is expected


def test_volume_whose_comparison_failed_is_not_verified_by_its_earlier_survey() -> None:
    failed = staged("b")
    failed.compares_first = True
    ctx = context(status(attempt=attempt(staged("a"), failed)))
    assert judge_deferral(ctx, staged("a")) is Deferral.NO_SECOND_COPY


def test_running_comparison_continues_when_another_candidate_starts() -> None:
    comparing = staged("a")
    comparing.deferral = Deferral.NO_SECOND_COPY
    ctx = context(status(attempt=attempt(comparing, candidate("b", stage="Staging"))))
    assert judge_deferral(ctx, comparing) is Deferral.NO_SECOND_COPY


@pytest.mark.parametrize(
    ("own", "damaged", "expected"),
    [
        (staged("a", snapshot=None), "v-c", Deferral.NO_SNAPSHOT),
        (staged("a", deferrable=None), "v-c", Deferral.NOT_VERIFIED),
        (staged("a"), "v-a", Deferral.NOT_VERIFIED),
        (staged("a"), "v-b", Deferral.NO_SECOND_COPY),
    ],
)
def test_status_shows_why_files_are_compared_first(own: Candidate, damaged: str, expected: Deferral) -> None:
    volumes = [volume(damaged, check=LedgerCheck(at=START, generation=0, damage="A bit has changed."))]
    assert judge_deferral(context(status(attempt=attempt(own, staged("b")), volumes=volumes)), own) is expected


@pytest.mark.parametrize(
    ("settings", "expected", "compare_ms"),
    [
        ({"recovery": {"compareBeforeStart": "3s"}}, Deferral.DEFERRED, 0),
        ({"recovery": {"deferComparison": False}}, Deferral.DISABLED, 3000),
        ({"recovery": {"compareBeforeStart": "1m"}}, Deferral.DISABLED, 60_000),
        ({"recovery": {"compareBeforeStart": "1m", "deferComparison": True}}, Deferral.DEFERRED, 0),
        ({"storage": {"scrubInterval": "0s"}}, Deferral.NOT_SCRUBBED, 3000),
        ({"storage": {"accessMode": "ReadWriteOncePod"}}, Deferral.NOT_SCRUBBED, None),
    ],
)
def test_spec_controls_the_deferral(settings: dict[str, Any], expected: Deferral, compare_ms: int | None) -> None:
    volumes = [volume(name, check=LedgerCheck(at=START, generation=0, newest_snapshot=10)) for name in ("v-a", "v-b")]
    ctx = context(status(attempt=attempt(staged("a"), staged("b")), volumes=volumes), spec=spec(**settings))
    assert judge_deferral(ctx, staged("a")) is expected
    assert history_for_candidate(ctx.status, ctx.attempt, ctx.spec, staged("a")).compare_ms == compare_ms


def test_history_does_not_come_from_a_damaged_primary() -> None:
    known = status(record("a", serving=True), record("b", serving=True))
    known.volume("v-a").check = LedgerCheck(at=START, generation=0, damage="A bit has changed.")
    ctx = context(known, claims={"v-b": claim("v-b")}, answers={"b": answers("b")})
    assert history_source(ctx, record("j", join_target="a"), None).name == "b"


def test_another_joiner_sends_the_history_after_that_of_the_winner_was_refused() -> None:
    failures = JoinFailures(count=1, last_at=START, no_snapshot=True)
    joined = record("b", join_target="a", joined_at=START)
    ctx = context(status(record("a"), joined, attempt=attempt(staged("a")), join_failures=failures))
    assert history_source(ctx, record("j", join_target="a", generation=1), None).name == "b"
