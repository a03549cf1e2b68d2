"""Formats values that a service reported, so that they are safe in a finding's message."""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.model.text import printable_line

_MOST_LISTED = 5


def short(identifier: str) -> str:
    """Return the start of a key fingerprint, or of the ID of a node, member or proposal."""
    return printable_line(identifier, 9)


def listed(values: Iterable[str], separator: str = ", ") -> str:
    """Return the first few values in sorted order, and the number of the others."""
    ordered = sorted(values)
    shown = [printable_line(one, 600) for one in ordered[:_MOST_LISTED]]
    if len(ordered) > _MOST_LISTED:
        shown.append(f"({len(ordered) - _MOST_LISTED} more)")
    return separator.join(shown)
