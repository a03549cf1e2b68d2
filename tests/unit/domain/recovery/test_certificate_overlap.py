from typing import Any

import pytest

from ccf_operator.domain.quorum.service import is_overlap_over
from support.domain.given import at, context, service, spec, status


def is_over(after: float, overlap: str | None, **fields: Any) -> bool:
    recovered = service(**{"previous_certificate": "OLD", "opened_at": at(0), **fields})
    ctx = context(status(service=recovered), after=after, spec=spec(serviceIdentity={"overlap": overlap}))
    return is_overlap_over(ctx.status.service, ctx.spec.service_identity, ctx.now)


@pytest.mark.parametrize(("after", "expected"), [(0, False), (3599, False), (3600, True), (90000, True)])
def test_overlap_is_measured_from_the_opening_of_the_recovered_service(after: float, expected: bool) -> None:
    assert is_over(after, "1h") == expected


@pytest.mark.parametrize("after", [-5, 0, 10**7], ids=["clock stepped back", "at the opening", "later"])
def test_replaced_service_is_not_trusted_without_an_overlap(after: float) -> None:
    assert is_over(after, None)


def test_zero_overlap_ends_immediately() -> None:
    assert is_over(0, "0s")


def test_overlap_does_not_apply_before_the_first_recovery() -> None:
    assert not is_over(10**7, "1h", previous_certificate=None)


def test_extending_the_overlap_restores_the_previous_certificate() -> None:
    assert not is_over(3600, "2h", overlap_ended=True)
