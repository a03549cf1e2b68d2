from collections.abc import Mapping
from typing import Any

from ccf_operator.controller.replicas.event_buffer import EventBuffer


def test_takeover_replays_the_latest_state_of_existing_objects_and_forwards_later_events() -> None:
    event_buffer, seen = EventBuffer(), []

    def handler(event: Mapping[str, Any]) -> None:
        seen.append(event["object"]["says"])

    def deliver(kind: str | None, uid: str, **content: str) -> None:
        event_buffer.deliver({"type": kind, "object": {"metadata": {"uid": uid}, **content}}, handler)

    deliver(None, "unreadable")
    deliver(None, "a", says="old")
    deliver("ADDED", "b", says="short-lived")
    deliver("MODIFIED", "a", says="new")
    deliver("DELETED", "b", says="short-lived")
    assert seen == []
    event_buffer.take_over()
    assert seen == ["new"]
    deliver("DELETED", "a", says="gone")
    assert seen == ["new", "gone"]
