"""Removes the arguments and the environment that CCF logs at startup, because they can contain Secrets.

CCF logs both at every log level (`src/host/run.cpp`). In the text format, each variable has a line of its own. In the
JSON format, the whole environment is on one line. A rotated log or a termination message can start at any byte.
"""

from __future__ import annotations

import re

from ccf_operator.ccf.failure_log import refused_attestation, suggests_full_disk

REMOVED = "[removed]"

_MAYBE_TRUNCATED = 1024
"""The kubelet reports the last 2048 bytes of a log, or only the first of those in a pod with over six containers."""

_PREFIX = r"(?:\[pod/\S+ )?(?:\d{4}-\S+ )?"
"""What `kubectl logs` adds with --prefix and --timestamps."""
_RECORD = re.compile(_PREFIX + r'(?:\S+Z [^["]*\[\w+ *\]|\{"(?:h_ts|level)":)')
_VARIABLE = re.compile(_PREFIX + r'  ".*": "')
_CLOSING_BRACE = re.compile(_PREFIX + r"\}\s*$")
_HEADING = re.compile(r'Environment: (?=\{)|CLI args: (?=\\?")')
_VALUE_ENDINGS = ('"', '",', '"}')
_END_OF_ARGUMENTS = re.compile(r'" \\?"--config\\?"')
_END_OF_JSON_VARIABLE = re.compile(r'\\"(?:,\\n  \\"|\\n\})')


def without_environment(log: str) -> str:
    """Return a part of a node's log without CCF's arguments and environment."""
    kept = []
    in_arguments = False
    in_environment = True  # Its heading may have been cut off.
    for line in _without_cut_value(log.split("\n")):
        if _RECORD.match(line):
            in_arguments = in_environment = False
        if in_arguments:  # An argument can contain line breaks.
            in_arguments = not _END_OF_ARGUMENTS.search(line)
        elif in_environment and _VARIABLE.match(line):
            continue
        elif heading := _HEADING.search(line):
            in_environment = heading[0].startswith("Environment")
            in_arguments = not in_environment and _arguments_continue(line, log)
            start = line[: heading.end()]
            kept.append(start + REMOVED + ('"}' if '"msg":' in start else ""))
        else:
            kept.append(line)
    return "\n".join(kept)


def termination_message_without_environment(message: str) -> str:
    """Like `without_environment`, for a message that the kubelet may have cut at both ends."""
    first, line_break, rest = message.partition("\n")
    starts_mid_line = len(message.encode()) >= _MAYBE_TRUNCATED and not _RECORD.match(first)
    is_one_long_error = line_break and not rest and not first.endswith(_VALUE_ENDINGS)
    is_known_failure = suggests_full_disk(first) or refused_attestation(first) is not None
    if starts_mid_line and not (is_one_long_error or is_known_failure):
        return without_environment(rest)
    return without_environment(message)


def _arguments_continue(line: str, log: str) -> bool:
    """Return whether the arguments continue after their first line. The operator's `--config` follows the user's."""
    if _END_OF_ARGUMENTS.search(log):
        return not _END_OF_ARGUMENTS.search(line)
    return not line.endswith(_VALUE_ENDINGS)


def _without_cut_value(lines: list[str]) -> list[str]:
    """Drop the first lines if they are the end of the arguments or of a variable."""
    for index, line in enumerate(lines):
        if _RECORD.match(line) or (_HEADING.search(line) and line.endswith("{")):
            break
        if _END_OF_ARGUMENTS.search(line) or _END_OF_JSON_VARIABLE.search(line):
            return lines[index + 1 :]
        if _VARIABLE.match(line) or _CLOSING_BRACE.match(line):
            return lines[1:] if lines[0].rstrip().endswith(_VALUE_ENDINGS) else lines
    return lines
