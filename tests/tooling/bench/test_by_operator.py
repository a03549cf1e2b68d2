"""When the bench takes the members to be asked: a moment too late counts against the operator."""

from __future__ import annotations

import pytest

from e2e.bench.by_operator import status_if_awaiting_members
from e2e.bench.recorder import WatchEvent

POD = WatchEvent(0, "pods", False, {"status": {"phase": "Running"}})
ASKED = WatchEvent(0, "ccfnetworks", False, {"status": {"phase": "AwaitingMembers"}})
RECOVERING = WatchEvent(0, "ccfnetworks", False, {"status": {"phase": "Recovering"}})


@pytest.mark.parametrize(
    ("events", "asked"),
    [([], False), ([RECOVERING, ASKED], True), ([ASKED, POD], True), ([ASKED, RECOVERING, POD], False)],
    ids=["nothing yet", "just now", "a pod has changed since", "not any more"],
)
def test_the_newest_status_counts(events: list[WatchEvent], asked: bool) -> None:
    assert (status_if_awaiting_members(events) is not None) is asked
