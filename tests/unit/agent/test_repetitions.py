"""Which decisions reach the audit log while polls alternate."""

import pytest

from ccf_operator.agent.repetitions import Repetitions


def entries(decisions: list[str]) -> list[tuple[str, int]]:
    """Return each written decision with its number of omitted changes, for one poll each second."""
    log = Repetitions()
    found = [(one, log.select(one, at, is_failed_poll=one == "down")) for at, one in enumerate(decisions)]
    return [(one, omitted) for one, omitted in found if omitted is not None]


def test_occasional_changes_are_each_written_once():
    assert entries(["up"] * 200 + ["down", "up"]) == [("up", 0), ("down", 0), ("up", 0)]


@pytest.mark.parametrize("other", ["down", "refused"])
def test_flapping_is_bounded_and_counted_and_hides_no_new_decision(other):
    written = entries(["up", other] * 3600 + ["new"])
    assert len(written) <= 41
    assert written[-1][0] == "new"
    assert sum(omitted + 1 for _, omitted in written) == 7201


def test_the_last_entry_describes_the_service_until_an_outage_lasts():
    assert entries(["up", "down"] * 50)[-1][0] == "up"
    assert entries(["up", "down"] * 50 + ["down"] * 60)[-1][0] == "down"
