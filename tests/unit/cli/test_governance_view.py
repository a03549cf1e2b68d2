from __future__ import annotations

import re

import pytest

from ccf_operator.cli.views.governance_view import count_active


@pytest.mark.parametrize("threshold", [None, 1, 2])
def test_member_and_share_counts(threshold: int | None, wording) -> None:
    said = count_active(2, 3, threshold)
    assert sorted(int(word) for word in re.findall(r"\d+", said)) == sorted(filter(None, [2, 3, threshold]))
    assert said == wording
