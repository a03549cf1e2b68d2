"""Loads the JSON object that a pod leaves as its termination message."""

from __future__ import annotations

from typing import Any

from ccf_operator.model.limits import POD_REPORT, load_json

UNREADABLE = (ValueError, KeyError, TypeError, AttributeError, OverflowError)
"""What parsing raises for a report of the wrong shape."""


def load_report(text: str) -> Any:
    """Parse a report. Raise ValueError if it is not JSON or is past a limit."""
    POD_REPORT.check(len(text), "the report")
    return load_json(text, "the report")
