"""Why a CCF process has ended, by the end of what it has printed (CCF facts §10)."""

from __future__ import annotations

import re

_LOG_LINE = re.compile(r"\S+Z [^[]*\[(?P<level>\w+) *\][^|]*\| (?P<text>.*)")
_FAILURES = frozenset({"fail", "fatal"})
_SAYS_NOTHING = re.compile(r"AdminMessage::fatal_error_msg|instance of 'std::exception'|what\(\): +std::exception$")
"""What follows the reason where a node asks its host to abort, as a joiner does that is refused."""


def failure_in(output: str) -> str:
    """The failures that it has logged, then what it wrote to standard error: so the reason comes last.

    `output` is both streams as a kubelet reports them, beginning anywhere. Where it holds neither, all of it.
    """
    lines = [(line, _LOG_LINE.fullmatch(line)) for line in output.splitlines()]
    if any(logged for _, logged in lines) and "| " in lines[0][0] and lines[0][1] is None:
        del lines[0]  # the rest of a line of the log
    failures = [logged["text"] for _, logged in lines if logged is not None and logged["level"] in _FAILURES]
    errors = [line for line, logged in lines if logged is None]
    said = (*(text for text in failures if text not in errors), *errors)
    return "\n".join(text for text in said if not _SAYS_NOTHING.search(text)) or output
