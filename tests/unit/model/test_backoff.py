from datetime import timedelta
from itertools import islice

import pytest

from ccf_operator.model.backoff import Backoff


@pytest.mark.parametrize(
    ("failures", "seconds"), [(1, 5), (2, 10), (3, 20), (6, 160), (7, 300), (8, 300), (10_000_000, 300)]
)
def test_delay_doubles_with_each_failure_up_to_the_maximum(failures: int, seconds: int) -> None:
    assert Backoff(timedelta(seconds=5), timedelta(minutes=5)).delay(failures) == timedelta(seconds=seconds)
    assert Backoff(5.0, 300.0).delay(failures) == seconds


def test_each_iteration_starts_with_the_first_delay() -> None:
    """kopf iterates over the same object for every request."""
    backoff = Backoff(1.0, 10.0)
    for _ in range(2):
        assert list(islice(backoff, 6)) == [1, 2, 4, 8, 10, 10]
