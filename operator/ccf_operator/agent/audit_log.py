"""Writes and reads the audit log, which has one JSON object on each line."""

import json
import os
from contextlib import suppress
from datetime import UTC, datetime
from enum import StrEnum
from pathlib import Path
from typing import Any

from ccf_operator.inputs import limits
from ccf_operator.member.durable_files import append_line

_SEARCHED_BYTES = 4 * limits.MIB


class Event(StrEnum):
    """Lists the kinds of entries."""

    STARTED = "Started"
    DECISION = "Decision"
    SIGNING = "Signing"
    """The agent is about to use a key. No key is used unless this entry is on the disk."""
    SENT = "Sent"
    FAILED = "Failed"
    TRUSTED = "Trusted"
    SHARE_RESERVED = "ShareReserved"


def append(file: Path, event: Event, **fields: Any) -> None:
    """Add an entry durably. Raises OSError."""
    entry = {"time": datetime.now(UTC).isoformat(timespec="milliseconds"), "event": event, **fields}
    append_line(file, json.dumps(entry, separators=(",", ":")).encode())


def is_empty(file: Path) -> bool:
    """Return whether the log is missing or empty, as it is after a rotation. Raises OSError."""
    try:
        return file.stat().st_size == 0
    except FileNotFoundError:
        return True


def last_entry(file: Path, event: Event) -> dict[str, Any] | None:
    """Return the last entry of one kind near the end of the log, and skip incomplete lines. Raises OSError."""
    try:
        with file.open("rb") as log:
            log.seek(max(0, os.fstat(log.fileno()).st_size - _SEARCHED_BYTES))
            lines = log.read(_SEARCHED_BYTES).splitlines()
    except FileNotFoundError:
        return None
    for line in reversed(lines):
        with suppress(ValueError):
            entry = limits.load_json(line)
            if isinstance(entry, dict) and entry.get("event") == event:
                return entry
    return None
