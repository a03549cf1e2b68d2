"""The step that sees to it that no event is lost."""

from __future__ import annotations

from typing import TypedDict

from ccf_operator.api.status import PendingEvent
from ccf_operator.domain.changes import Update
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.pending_events import publication, still_pending


class PendingEvents(TypedDict):
    """The events that are yet to be published."""

    pending_events: list[PendingEvent]


def publish_pending_events(context: ReadOnlyContext) -> Update[PendingEvents]:
    """Ask for the events again that earlier passes have asked for, and that are not known to be published."""
    pending = still_pending(context.status.pending_events, context.observation.published, context.now)
    return Update(PendingEvents(pending_events=pending), [publication(event) for event in pending])
