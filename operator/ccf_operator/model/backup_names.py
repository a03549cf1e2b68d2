"""Builds and parses the names of scheduled backups, which contain the time at which the backup was due."""

from __future__ import annotations

import re
from datetime import UTC, datetime

_TIME_IN_NAME = "%Y%m%d-%H%M"


def backup_name(schedule: str, due: datetime) -> str:
    """Return the name of the backup for a scheduled time.

    The name is deterministic, so a retry creates no duplicate. It uses UTC, in which no hour repeats.
    """
    return f"{schedule}-{due.astimezone(UTC):{_TIME_IN_NAME}}"


def scheduled_time(schedule: str, backup: str) -> datetime | None:
    """Return the time for which a schedule created the backup with this name, or None if it has another kind of name.

    A cluster restore tool resets an object's creation time and can drop its status, but it keeps the name.
    """
    if (found := re.fullmatch(rf"{re.escape(schedule)}-(\d{{8}}-\d{{4}})", backup)) is None:
        return None
    try:
        return datetime.strptime(found[1], _TIME_IN_NAME).replace(tzinfo=UTC)
    except ValueError:
        return None
