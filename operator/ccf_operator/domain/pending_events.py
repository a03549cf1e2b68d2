"""Events are decided on with the status, and kept in it until they are published.

An operator that is killed in between leaves them to the next one, which publishes them under the same names.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.status import PendingEvent
from ccf_operator.domain.effects import PublishEvent

KEPT = 50
"""Events that are kept at most, the newest: where none can be published the status must not grow for ever."""
FORGOTTEN_AFTER = timedelta(hours=1)
"""How old an event is published at most: Kubernetes itself forgets events after an hour."""
LONGEST_MESSAGE = 1000
"""Characters of an event's note; the API takes 1 KiB."""

_STEP = timedelta(milliseconds=1)


@dataclass(frozen=True)
class Event:
    """What people are told of the network, once."""

    reason: EventReason
    message: str
    warning: bool = False


def pending_event(pending: Iterable[PendingEvent], event: Event, now: datetime) -> PendingEvent:
    """The event, later than all that are pending, so that those of one pass keep their order where they are shown."""
    at = now - timedelta(microseconds=now.microsecond % 1000)  # to the precision that the API server stores
    latest = max((event.at for event in pending), default=at - _STEP)
    return PendingEvent(
        reason=event.reason.value,
        message=event.message[:LONGEST_MESSAGE],
        warning=event.warning,
        at=max(at, latest + _STEP),
    )


def publication(event: PendingEvent) -> PublishEvent:
    """The effect that publishes an event."""
    return PublishEvent(reason=event.reason, message=event.message, at=event.at, warning=event.warning)


def still_pending(
    events: Iterable[PendingEvent], published: frozenset[PublishEvent], now: datetime
) -> list[PendingEvent]:
    """Events that are yet to be published."""
    return [event for event in events if publication(event) not in published and now - event.at < FORGOTTEN_AFTER][
        -KEPT:
    ]
