from collections.abc import Iterable
from typing import Any

import pytest

from ccf_operator.api.status import NetworkStatus, Phase
from e2e.demo.status_watch import Follower, NeedsAdministrator, Stuck
from e2e.harness.kubectl import KubectlFailed
from tooling.demo.screens import Page, plain


class Recorded:
    """A network that returns the given statuses in order, and then repeats the last one."""

    def __init__(self, statuses: Iterable[NetworkStatus | KubectlFailed]) -> None:
        self._left = list(statuses)

    def status(self) -> dict[str, Any]:
        now = self._left.pop(0) if len(self._left) > 1 else self._left[0]
        if isinstance(now, KubectlFailed):
            raise now
        return now.model_dump(mode="json", by_alias=True, exclude_none=True)


def follower(page: Page, *statuses: NetworkStatus | KubectlFailed) -> Follower:
    return Follower(Recorded(statuses), plain(page), every=0, blocked_for=0)


RUNNING = NetworkStatus(phase=Phase.RUNNING, message="the service is open")
BLOCKED = NetworkStatus(
    phase=Phase.BLOCKED, reason="ApprovalRequired", message="a volume is missing", next_step="bring it back"
)


def test_a_blocked_network_stops_the_demo_with_the_reason() -> None:
    with pytest.raises(NeedsAdministrator, match=r"ApprovalRequired.*a volume is missing") as need:
        follower(Page(), BLOCKED).until("it runs", _runs, within=10)
    assert need.value.next_step == "bring it back"


def test_a_temporary_block_does_not_stop_the_demo() -> None:
    following = Follower(Recorded([BLOCKED, RUNNING]), plain(Page()), every=0, blocked_for=60)
    assert following.until("it runs", _runs, within=10).phase is Phase.RUNNING


def test_a_timeout_reports_the_last_status() -> None:
    degraded = NetworkStatus(phase=Phase.DEGRADED, reason="NodesEnded", message="bank-0 ended")
    following = follower(Page(), degraded)
    with pytest.raises(Stuck, match=r"it runs.*Degraded.*NodesEnded.*bank-0 ended"):
        following.until("it runs", _runs, within=0)


def test_failed_status_read_is_retried() -> None:
    found = follower(Page(), KubectlFailed("refused"), RUNNING).until("it runs", _runs, within=10)
    assert found.phase is Phase.RUNNING


def _runs(status: NetworkStatus) -> bool:
    return status.phase is Phase.RUNNING
