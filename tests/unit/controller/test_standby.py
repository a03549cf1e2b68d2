from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ccf_operator.controller.replicas.standby import Standby


def test_who_takes_over_sees_what_exists_as_it_is_by_then_and_all_that_follows() -> None:
    standby, seen = Standby(), []

    def handler(event: Mapping[str, Any]) -> None:
        seen.append(event["object"]["says"])

    def deliver(kind: str | None, uid: str, **content: str) -> None:
        standby.deliver({"type": kind, "object": {"metadata": {"uid": uid}, **content}}, handler)

    deliver(None, "unreadable")
    deliver(None, "a", says="old")
    deliver("ADDED", "b", says="short-lived")
    deliver("MODIFIED", "a", says="new")
    deliver("DELETED", "b", says="short-lived")
    assert seen == []
    standby.take_over()
    assert seen == ["new"]
    deliver("DELETED", "a", says="gone")
    assert seen == ["new", "gone"]
