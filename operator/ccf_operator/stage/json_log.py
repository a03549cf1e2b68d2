"""Writes the log of a helper pod, as one line of JSON for each event."""

from __future__ import annotations

import json
from datetime import UTC, datetime


def say(event: str, **fields: object) -> None:
    """Print an event with its fields and the time."""
    line = json.dumps({"time": datetime.now(UTC).isoformat(timespec="milliseconds"), "event": event, **fields})
    print(f"{line}\n", end="", flush=True)  # a single write, because several threads log
