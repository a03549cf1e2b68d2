import pytest

from ccf_operator.api.decision import DecisionState
from ccf_operator.api.deletion_status import DeletionReason
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import PendingEvent
from ccf_operator.contract.backup_report import Failure


@pytest.mark.parametrize(
    "derived",
    [
        [f"Quorum{verdict}" for verdict in Verdict],
        [f"Decision{state}" for state in DecisionState],
        [reason for reason in DeletionReason if reason is not DeletionReason.OTHER],
        list(Failure),
    ],
    ids=["verdicts", "decisions", "deletions", "backup failures"],
)
def test_every_reason_that_is_derived_from_another_enum_exists(derived: list[str]) -> None:
    assert set(derived) <= set(EventReason)


def test_a_stored_event_with_an_unknown_reason_loads() -> None:
    stored = {"reason": "FromAnotherRelease", "message": "m", "at": "2026-01-01T00:00:00Z"}
    assert PendingEvent.model_validate(stored).reason == "FromAnotherRelease"
