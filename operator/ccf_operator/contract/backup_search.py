"""This module defines the termination message of the pod that searches a location for backups."""

from ccf_operator.api.restore_status import SearchResult
from ccf_operator.model.text import quoted


def dump_report(result: SearchResult, message: str) -> str:
    """Return the report, shortened to fit in a termination message."""
    return f"{result.value}: {message[:800]}"


def parse_report(text: str) -> tuple[SearchResult, str] | None:
    """Parse a report that `dump_report` wrote. Return None for any other text."""
    result, _, message = text.partition(": ")
    return (SearchResult(result), quoted(message)) if message and result in list(SearchResult) else None
