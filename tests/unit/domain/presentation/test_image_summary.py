from __future__ import annotations

import pytest

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import CCFStatus
from ccf_operator.domain.presentation.image_summary import summarize_ccf
from support.domain.given import START, context, record, spec, status

ENDED = record("c", image="old", ccf_version="ccf-6.0.28", ended={"evidence": "ContainerTerminated", "at": START})


@pytest.mark.parametrize(
    ("nodes", "of_image", "expected"),
    [
        ([record("a", ccf_version="ccf-7.0.10"), record("b", ccf_version="ccf-7.0.9"), ENDED], "7.0.22", "7.0.9"),
        ([record("a"), ENDED], "7.0.22", "7.0.22"),
        ([], None, None),
    ],
)
def test_the_version_is_the_oldest_that_runs_or_else_that_of_the_image(
    nodes: list[NodeRecord], of_image: str | None, expected: str | None
) -> None:
    found = summarize_ccf(context(status(*nodes), spec=spec(ccfVersion=of_image)))
    assert found == (CCFStatus(version=expected) if expected is not None else None)
