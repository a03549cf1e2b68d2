"""Formats durations, sizes and identifiers compactly for a terminal."""

from __future__ import annotations

from datetime import datetime, timedelta
from enum import StrEnum

from ccf_operator.model.identity import shorten

__all__ = ["Format", "by_number", "clock", "grouped", "lineage", "mebibytes", "shorten", "since", "span"]


def span(duration: timedelta) -> str:
    """Format a duration like a kubectl age: `12s`, `3m12s`, `4h05m`, `12d`. Short ones have a decimal: `2.4s`."""
    seconds = max(duration.total_seconds(), 0.0)
    if seconds < 10:
        return f"{seconds:.1f}s"
    rounded = round(seconds)
    if rounded < 60:
        return f"{rounded}s"
    if rounded < 3600:
        return f"{rounded // 60}m{rounded % 60:02d}s"
    if rounded < 48 * 3600:
        return f"{rounded // 3600}h{rounded % 3600 // 60:02d}m"
    return f"{rounded // 86400}d"


def since(moment: datetime | None, now: datetime) -> str:
    """Format the time since a moment, rounded to seconds. Return an empty string if the moment is None."""
    if moment is None:
        return ""
    return span(timedelta(seconds=max(round((now - moment).total_seconds()), 0))).replace(".0s", "s")


def mebibytes(count: int) -> str:
    """Format a byte count as a number of MiB. Values below 10 have one decimal."""
    found = count / 2**20
    return f"{found:.1f}" if found < 10 else f"{found:.0f}"


def clock(moment: datetime) -> str:
    """Format a UTC timestamp, without the time zone."""
    return moment.strftime("%Y-%m-%d %H:%M:%S")


def sentence(text: str) -> str:
    """Capitalize the text, unless it starts with an object name or a command."""
    first = text.partition(" ")[0]
    return text[:1].upper() + text[1:] if first.isalpha() and first not in ("kubectl", "echo") else text


def grouped(digest: str) -> str:
    """Format a 64-digit fingerprint for visual comparison, as two lines of four groups of eight digits."""
    groups = [digest[at : at + 8] for at in range(0, len(digest), 8)]
    return "\n".join(" ".join(groups[at : at + 4]) for at in range(0, len(groups), 4))


def by_number(name: str) -> tuple[int, str]:
    """Return a sort key that orders names by their numeric suffix."""
    return len(name), name


def lineage(generations: list[int]) -> str:
    """Format the generations that together hold a ledger, for example `0+1`."""
    return "+".join(map(str, generations)) if generations else "–"


class Format(StrEnum):
    """Lists the output formats."""

    TEXT = "text"
    JSON = "json"
    YAML = "yaml"
