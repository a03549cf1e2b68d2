"""The benchmark must detect `AwaitingMembers` immediately, because any delay counts against the operator."""

import pytest

from e2e.bench.by_operator import status_if_awaiting_members
from e2e.bench.recorder import WatchEvent

POD = WatchEvent(0, "pods", False, {"status": {"phase": "Running"}})
AWAITING_MEMBERS = WatchEvent(0, "ccfnetworks", False, {"status": {"phase": "AwaitingMembers"}})
RECOVERING = WatchEvent(0, "ccfnetworks", False, {"status": {"phase": "Recovering"}})


@pytest.mark.parametrize(
    ("events", "asked"),
    [
        ([], False),
        ([RECOVERING, AWAITING_MEMBERS], True),
        ([AWAITING_MEMBERS, POD], True),
        ([AWAITING_MEMBERS, RECOVERING, POD], False),
    ],
    ids=["nothing yet", "just now", "a pod has changed since", "not any more"],
)
def test_awaiting_members_is_detected_from_the_latest_network_status(events: list[WatchEvent], asked: bool) -> None:
    assert (status_if_awaiting_members(events) is not None) is asked
