"""Reads a joiner's log: its node ID, which precedes its first join request, and why its requests fail."""

from __future__ import annotations

import re

from ccf_operator.ccf.failure_log import parse_record

_CREATED = re.compile(r"Created join node n\[(?P<id>[0-9a-f]{64})\]")

_JOIN_ERROR = re.compile(
    r"Transient error contacting \S+ to join: (?P<transport>[A-Za-z0-9 ,'()/]{1,80} \(\d{1,3}\))\. The join timer will"
    r"|An error occurred while joining the network: (?P<status>HTTP status \d{3})\b"
)
"""The errors after which a joiner retries. libcurl's description of an error code is a fixed text."""


def logged_node_id(output: str) -> str | None:
    """Return the node ID in the start of a joiner's log, or None if it lacks that line.

    Only the first record with exactly this text counts, because later ones can quote what a client has sent.
    """
    for line in output.split("\n"):
        record = parse_record(line) if _CREATED.search(line) else None
        if record is not None and record.level == "info" and (found := _CREATED.fullmatch(record.text)):
            return found["id"]
    return None


def last_join_error(output: str) -> str | None:
    """Return why the last join request in a part of a joiner's log failed, or None if that part shows no failure.

    The result goes into the status, so it is only libcurl's error or the HTTP status. The log also has the node's
    variables, such as a proxy's password, and the body of a response can hold anything.
    """
    for line in reversed(output.split("\n")):
        record = parse_record(line) if _JOIN_ERROR.search(line) else None
        if record is not None and (found := _JOIN_ERROR.match(record.text)):
            return found["transport"] or found["status"]
    return None
