import pytest

from ccf_operator.api.governance_status import SharesStatus
from ccf_operator.domain.governance.shares import update_shares
from ccf_operator.domain.observation import ShareReport
from support.domain.given import NEW, at

NAMES = {"a" * 64: "alice", "b" * 64: "bob", "c" * 64: "carol"}


def report(who: str, submitted: int, after: float, threshold: int = 3) -> ShareReport:
    return ShareReport(NEW, who * 64, submitted, threshold, at(after))


def shares(submitted: int, *who: str, after: float | None = None) -> SharesStatus:
    when = None if after is None else at(after)
    return SharesStatus(submitted=submitted, threshold=3, reported_by=list(who), at=when)


@pytest.mark.parametrize(
    ("reports", "expected"),
    [
        ([], shares(0)),
        ([report("a", 1, 5)], shares(1, "alice", after=5)),
        ([report("b", 2, 6), report("a", 1, 5)], shares(2, "alice", "bob", after=6)),
        # Two reports in the same second, which is the resolution of the API server's timestamps.
        ([report("b", 2, 5), report("a", 1, 5)], shares(2, "alice", "bob", after=5)),
        # Alice submits again after the primary has changed.
        ([report("a", 1, 5), report("a", 1, 9)], shares(1, "alice", after=9)),
        # Alice has no permission to create events. Her share counts, but her name is unknown.
        ([report("b", 2, 6)], shares(2, "bob", after=6)),
        # One share was invalid, so CCF discarded all of them.
        ([report("a", 1, 5), report("b", 2, 6), report("c", 1, 9)], shares(1, "carol", after=9)),
        # The member is not in the spec.
        ([report("d", 1, 5)], shares(1, "dddddddd…", after=5)),
    ],
)
def test_share_count_follows_the_latest_report(reports: list[ShareReport], expected: SharesStatus) -> None:
    found = update_shares(None, reports, 3, NAMES)
    assert found == expected
    assert update_shares(found, reports, 3, NAMES) == found, "nothing new is no news"


def test_share_status_is_kept_after_its_events_expire() -> None:
    known = shares(2, "alice", "bob", after=6)
    assert update_shares(known, [], 3, NAMES) == known
    assert update_shares(known, [report("a", 1, 5)], 3, NAMES) == known, "an older one than the last"
    later = [report("c", 3, 9)]
    assert update_shares(known, later, 3, NAMES) == shares(3, "alice", "bob", "carol", after=9)


def test_submitters_are_cleared_when_ccf_discards_the_shares() -> None:
    known = shares(2, "alice", "bob", after=6)
    assert update_shares(known, [report("c", 1, 9)], 3, NAMES) == shares(1, "carol", after=9)
    assert update_shares(shares(3, "alice", after=6), [report("c", 2, 9)], 3, NAMES) == shares(2, "carol", after=9)
    one = shares(1, "alice", after=6)
    assert update_shares(one, [report("c", 1, 9)], 3, NAMES) == shares(1, "carol", after=9)


def test_threshold_from_the_service_takes_precedence_over_reports() -> None:
    assert update_shares(None, [report("a", 1, 5, threshold=9)], 2, NAMES).threshold == 2
    assert update_shares(None, [report("a", 1, 5, threshold=9)], None, NAMES).threshold == 9
