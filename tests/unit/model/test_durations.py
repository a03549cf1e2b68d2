import re
from datetime import timedelta

import pytest

from ccf_operator.model.durations import Duration, milliseconds


@pytest.mark.parametrize(
    ("text", "seconds"), [("30s", 30.0), ("10m", 600.0), ("500ms", 0.5), ("1h30m", 5400.0), ("0s", 0.0)]
)
def test_valid_duration_is_parsed(text: str, seconds: float) -> None:
    assert Duration(text) == timedelta(seconds=seconds)


@pytest.mark.parametrize("text", ["", "0", "30", "s", "1 h", "-1s", "+1s", "1d", "1mm", "30s ", "1.5s", "30s\n", "٣s"])
def test_invalid_duration_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=re.escape(repr(text))):
        Duration(text)


def test_minutes_become_milliseconds() -> None:
    assert milliseconds(Duration("2m")) == 120_000
