"""The step that sees to it that no event is lost."""

from __future__ import annotations

from ccf_operator.domain.context import Context
from ccf_operator.domain.pending_events import publication, still_pending


def publish_pending_events(context: Context) -> None:
    """Ask for the events again that earlier passes have asked for, and that are not known to be published."""
    status = context.status
    status.pending_events = still_pending(status.pending_events, context.observation.published, context.now)
    context.apply(*map(publication, status.pending_events))
