"""This module loads the JSON object that a pod writes as its termination message."""

from __future__ import annotations

from typing import Any

from ccf_operator.inputs.limits import POD_REPORT, load_json

UNREADABLE = (ValueError, KeyError, TypeError, AttributeError, OverflowError)
"""The exceptions that parsing a malformed report can raise."""


def load_report(text: str) -> Any:
    """Parse a report. Raises ValueError if it is not JSON or exceeds a limit."""
    POD_REPORT.check(len(text), "the report")
    return load_json(text, "the report")
