"""Buffers watch events while another replica holds the Lease, so that a takeover needs no new list requests."""

import json
from collections.abc import Callable, Mapping
from typing import Any

from ccf_operator.runtime import logs

_log = logs.get(__name__)

Handler = Callable[[Mapping[str, Any]], None]
"""Receives a watch event, which has a `type` and an `object`."""


class EventBuffer:
    """Keeps the latest event for each existing object until the takeover, and delivers events directly after it."""

    def __init__(self) -> None:
        self._kept: dict[str, tuple[Handler, str]] | None = {}

    def deliver(self, event: Mapping[str, Any], handler: Handler) -> None:
        """Pass an event to the handler for its kind, either now or at the takeover."""
        uid = event["object"]["metadata"]["uid"]
        if self._kept is None:
            handler(event)
        elif event["type"] == "DELETED":
            self._kept.pop(uid, None)
        else:
            self._kept[uid] = handler, json.dumps(event)  # JSON text needs far less memory than parsed objects.

    def take_over(self) -> None:
        """Deliver the buffered events. If a handler fails on one event, the others are still delivered."""
        kept, self._kept = self._kept or {}, None
        for uid, (handler, event) in kept.items():
            try:
                handler(json.loads(event))
            except Exception:
                _log.exception("failed to handle buffered watch event", uid=uid)
