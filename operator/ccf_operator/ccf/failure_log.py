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

_LEDGER_FAILED = re.compile(r"Exception while processing message <(::consensus::ledger_append|ccf::node_outbound)\b")
"""The messages for which a node's host writes its ledger; a primary's does so as it reads what it sends to others."""

_LOG_LINE = re.compile(r"\S+Z [^[]*\[(?P<level>\w+) *\][^|]*\| (?P<text>.*)")
_FAILURES = frozenset({"fail", "fatal"})
_ASKED_TO_ABORT = "AdminMessage::fatal_error_msg"
"""What a host logs right after it has written the reason to standard error, as for a joiner that is refused."""

_SAYS_NOTHING = re.compile(rf"{_ASKED_TO_ABORT}|instance of 'std::exception'|what\(\): +std::exception$")
"""What follows the reason where a node asks its host to abort."""

_STANDARD_ERROR = re.compile(r"terminate called |Could not (open|read) file ")
"""How the C++ runtime and CCF (`ds/files.h`) begin what they write there."""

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
    return "\n".join(line for line in said if not _SAYS_NOTHING.search(line)) or output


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


def could_not_write_ledger(said: str) -> bool:
    """Whether these are the last words of a node whose disk is full; it says no word of space (CCF facts §14.6).

    A disk that fails ends it in the same way.
    """
    return _LEDGER_FAILED.search(said) is not None


def could_not_write(said: str) -> bool:
    """The same of any file: a node writes its certificates before its first entry (CCF facts §14.6)."""
    return could_not_write_ledger(said) or "Failed to write to file: " in said


def _logged(line: str) -> _Record | None:
    """The record that a line begins, in either format of the log; None of any other line."""
    if (found := _LOG_LINE.fullmatch(line)) is not None:
        return _Record(found["level"], found["text"])
    try:
        said = json.loads(line)
        return _Record(str(said["level"]), str(said["msg"]).rstrip())
    except (ValueError, KeyError, TypeError, RecursionError):
        return None
