"""What an operator has seen while another holds the Lease: it takes over without listing anything."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from typing import Any

from ccf_operator.model import logs

_log = logs.get(__name__)

Handler = Callable[[Mapping[str, Any]], None]
"""Given an event of a watch: its `type` and its `object`."""


class Standby:
    """Keeps the last event of each object that exists, until it takes over; from then on it keeps nothing."""

    def __init__(self) -> None:
        self._kept: dict[str, tuple[Handler, str]] | None = {}

    def deliver(self, event: Mapping[str, Any], handler: Handler) -> None:
        """Have the one handler of an object's kind see an event, now or at the take-over."""
        uid = event["object"]["metadata"]["uid"]
        if self._kept is None:
            handler(event)
        elif event["type"] == "DELETED":
            self._kept.pop(uid, None)
        else:
            self._kept[uid] = handler, json.dumps(event)  # text takes a fraction of the memory

    def take_over(self) -> None:
        """Deliver what was kept. An object that its handler fails on keeps no other from being seen."""
        kept, self._kept = self._kept or {}, None
        for uid, (handler, event) in kept.items():
            try:
                handler(json.loads(event))
            except Exception:
                _log.exception("an object is not understood", uid=uid)
