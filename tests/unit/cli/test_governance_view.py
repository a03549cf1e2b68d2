import re

import pytest

from ccf_operator.cli.views.governance_view import count_active


@pytest.mark.parametrize("threshold", [None, 1, 2])
def test_member_summary_shows_the_counts_and_the_threshold(threshold: int | None, wording) -> None:
    summary = count_active(2, 3, threshold)
    assert sorted(int(word) for word in re.findall(r"\d+", summary)) == sorted(filter(None, [2, 3, threshold]))
    assert summary == wording
