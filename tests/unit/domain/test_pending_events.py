from datetime import UTC, datetime, timedelta

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.status import PendingEvent
from ccf_operator.domain.pending_events import FORGOTTEN_AFTER, KEPT, Event, pending_event, publication, still_pending

NOW = datetime(2026, 1, 1, tzinfo=UTC)


def events(*reasons: str) -> list[PendingEvent]:
    made: list[PendingEvent] = []
    for reason in reasons:
        made.append(pending_event(made, Event(EventReason(reason), ""), NOW))
    return made


def test_events_of_one_reconcile_are_ordered_and_distinct() -> None:
    reported = events("QuorumLost", "QuorumLost", "RecoveryStarted")
    assert sorted(event.at for event in reported) == [event.at for event in reported]
    assert len({publication(event) for event in reported}) == 3


def test_event_keeps_its_identity_after_serialization() -> None:
    [event] = events("QuorumLost")
    stored = PendingEvent.model_validate_json(event.model_dump_json(by_alias=True))
    assert publication(stored) == publication(event)


def test_only_unpublished_events_stay_pending() -> None:
    lost, started = events("QuorumLost", "RecoveryStarted")
    assert still_pending([lost, started], frozenset({publication(lost)}), NOW) == [started]


def test_unpublished_events_expire() -> None:
    reported = events("QuorumLost")
    assert still_pending(reported, frozenset(), NOW + FORGOTTEN_AFTER - timedelta(seconds=1)) == reported
    assert still_pending(reported, frozenset(), NOW + FORGOTTEN_AFTER + timedelta(seconds=1)) == []


def test_oldest_events_are_dropped_above_the_limit() -> None:
    many = events(*["QuorumLost"] * (KEPT + 5))
    assert still_pending(many, frozenset(), NOW) == many[5:]
