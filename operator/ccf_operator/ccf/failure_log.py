"""Why a CCF process has ended, by the end of what it has printed (CCF facts §10)."""

from __future__ import annotations

import json
import re
from collections.abc import Set
from dataclasses import dataclass, field
from itertools import takewhile, zip_longest

from ccf_operator.api.status import RefusedAttestation

_CODE_NOT_ALLOWED = re.compile(r"InvalidQuote|Join request to \S+ returned HTTP status 401")
"""What a joiner prints if the members have not allowed its code (CCF facts §7.1).

The newest source repeats only the status code when the node exits, so the line with `InvalidQuote` can be cut off.
`/node/join` answers 401 only for an attestation that it rejects.
"""

_WRITE_FAILED = re.compile(
    r"No space left on device|Disk quota exceeded|Failed to write to file|Failed to (write|flush) entry to ledger"
    r"|Exception while processing message <(::consensus::ledger_append|ccf::node_outbound)\b"
)
"""What CCF prints when a write fails. Before 7.0.19, it names only the message that its host was processing."""

_STACK_TRACE = re.compile(r"\s+#\d+: |Stack trace:$|No throw-point stack trace available$")
"""The lines that follow the reason when a task fails. They would push the reason out of the status message."""

_LOG_LINE = re.compile(r"\S+Z [^[]*\[(?P<level>\w+) *\][^|]*\| (?P<text>.*)")
_FAILURES = frozenset({"fail", "fatal"})
_ASKED_TO_ABORT = "AdminMessage::fatal_error_msg"
"""What a host logs right after it has written the reason to standard error, as for a joiner that is refused."""

_SAYS_NOTHING = re.compile(rf"{_ASKED_TO_ABORT}|instance of 'std::exception'|what\(\): +std::exception$")
"""What follows the reason where a node asks its host to abort."""

_STANDARD_ERROR = re.compile(r"terminate called |Could not (open|read) file |.* task failed with ")
"""How the C++ runtime and CCF (`ds/files.h`, and failed tasks from 7.0.24 on) begin what they write there."""

_CLOSING = re.compile(r"[}\]]$|-----END ")
"""The last line of JSON and of PEM: a node logs its configuration, its environment and certificates."""


@dataclass
class _Record:
    """A record of the log, with the lines that follow it up to the next: its own, then those of standard error."""

    level: str
    text: str
    following: list[str] = field(default_factory=list)


def failure_in(output: str) -> str:
    """The failures that it has logged, then what it wrote to standard error: so the reason comes last.

    `output` is both streams as a kubelet reports them, beginning anywhere. Where it holds neither, all of it.
    """
    records = _records(output)
    failed = {record.text.partition("\n")[0] for record in records if record.level in _FAILURES}
    failures, errors = list[str](), list[str]()
    for record, after in zip_longest(records, records[1:]):
        own = _own_lines(record, after, failed)
        errors += record.following[len(own) :]
        if record.level in _FAILURES:
            failures += [*record.text.splitlines(), *own]
    said = (*(line for line in failures if line not in errors), *errors)
    return "\n".join(line for line in said if not _SAYS_NOTHING.search(line) and not _STACK_TRACE.match(line)) or output


def _records(output: str) -> list[_Record]:
    """The first stands for the one whose beginning is cut off."""
    records = [_Record("", "")]
    for line in filter(None, output.splitlines()):
        if (record := _logged(line)) is not None:
            records.append(record)
        else:
            records[-1].following.append(line)
    return records


def _own_lines(record: _Record, after: _Record | None, failed: Set[str]) -> list[str]:
    """The later lines of a record. Nothing marks them, and a kubelet may report the two streams in any order.

    Standard error is known by its words, which may repeat a failure, or by its place: a process that goes on logging
    has not said its last words. Where it may have, a record reaches as far as JSON, PEM or indented lines do.
    """
    lines = list(takewhile(lambda line: line not in failed and not _STANDARD_ERROR.match(line), record.following))
    if after is not None and _ASKED_TO_ABORT not in after.text:
        return lines
    closed = max((number for number, line in enumerate(lines, 1) if _CLOSING.match(line)), default=0)
    return [*lines[:closed], *takewhile(lambda line: line[0].isspace(), lines[closed:])]


def refused_attestation(said: str) -> RefusedAttestation | None:
    """What the service has not allowed, by a joiner's last words; None where it has ended for another reason."""
    if _CODE_NOT_ALLOWED.search(said) is None:
        return None
    if "uvm" in said.lower():
        return RefusedAttestation.UVM_ENDORSEMENT
    return RefusedAttestation.MEASUREMENT if "measurement" in said.lower() else RefusedAttestation.OTHER


def suggests_full_disk(said: str) -> bool:
    """Return whether a node's last messages report a failed write (CCF facts §14.6).

    Use this only to word a message. The text changes between releases, and a failing disk produces it too.
    """
    return _WRITE_FAILED.search(said) is not None


def _logged(line: str) -> _Record | None:
    """The record that a line begins, in either format of the log; None of any other line."""
    if (found := _LOG_LINE.fullmatch(line)) is not None:
        return _Record(found["level"], found["text"])
    try:
        said = json.loads(line)
        return _Record(str(said["level"]), str(said["msg"]).rstrip())
    except (ValueError, KeyError, TypeError, RecursionError):
        return None
