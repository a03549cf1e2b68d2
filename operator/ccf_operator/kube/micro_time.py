"""Formats the Kubernetes MicroTime type, which Events and Leases use: RFC 3339 in UTC, with microseconds."""

from __future__ import annotations

from datetime import UTC, datetime


def micro_time(at: datetime) -> str:
    """Format a timezone-aware time as a MicroTime."""
    return at.astimezone(UTC).isoformat(timespec="microseconds").replace("+00:00", "Z")
