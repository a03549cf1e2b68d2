from datetime import datetime

from ccf_operator.kube.micro_time import micro_time


def test_microseconds_are_written_even_when_zero() -> None:
    assert micro_time(datetime.fromisoformat("2026-01-01T02:00:00+02:00")) == "2026-01-01T00:00:00.000000Z"
