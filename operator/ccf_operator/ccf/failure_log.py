"""Extracts the reason why a CCF process exited from the end of its output (CCF facts §10)."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Set
from dataclasses import dataclass, field
from itertools import takewhile, zip_longest

from ccf_operator.api.status import RefusedAttestation

_CODE_NOT_ALLOWED = re.compile(r"InvalidQuote|Join request to \S+ returned HTTP status 401")
"""What a joiner prints if the members have not allowed its code (CCF facts §7.1).

CCF 7 repeats only the status code when the node exits, so the line with `InvalidQuote` can be cut off.
`/node/join` answers 401 only for an attestation that it rejects.
"""

_TCB_NOT_ALLOWED = re.compile("Quote CPUID is unknown|Quote TCB version is too low|Unknown quote verification error")
"""CCF names the cause with status 401. Before 6.0.24, it answers 500 for both, and the joiner keeps retrying."""

_REFUSALS = {
    RefusedAttestation.HOST_DATA: re.compile("Quote host data is not authorised"),
    RefusedAttestation.MEASUREMENT: re.compile("Quote does not contain known enclave measurement"),
    RefusedAttestation.UVM_ENDORSEMENT: re.compile("UVM endorsements are not authorised"),
    RefusedAttestation.TCB: _TCB_NOT_ALLOWED,
}
"""The refusals that the members can end by allowing a value. CCF's other texts mean that the attestation is invalid."""

_CERTIFICATE_REJECTED = re.compile(r"TLS certificate trust check failed: .*\(60\)|invalid cert on handshake")
"""What a joiner prints if it rejects the certificate of its target, with libcurl (from 7.0.8) and without it."""

_UNREADABLE_FILE = re.compile(r"(Fatal error: )?Could not (open|read) file .+")
"""What CCF writes to standard error before it exits with 255 (`ds/files.h`). It has no other use for that code."""

_PRIVATE_RECOVERY_STOPPED = re.compile(r"Private recovery did not reach public ledger seqno: (?P<replayed>\d{1,19})/\d")
"""The numbers are the last entry that the node replayed, and the end of its ledger with the new service's entries."""

_OUT_OF_SPACE = re.compile("No space left on device|Disk quota exceeded")
_DISK_ERROR = re.compile("Input/output error|Read-only file system")

_WRITE_FAILED = re.compile(
    r"Failed to write to file|Failed to (write|flush) (entry|positions table( offset)?) to ledger"
    r"|Exception while processing message <(::consensus::ledger_append|ccf::node_outbound)\b"
)
"""What CCF prints when a write fails, often without the errno. Before 7.0.19, it names only its host's message."""

_STACK_TRACE = re.compile(r"\s+#\d+: |Stack trace:$|No throw-point stack trace available$")
"""The lines that follow the reason when a task fails. They would push the reason out of the status message."""

_LOG_LINE = re.compile(r"\S+Z [^[]*\[(?P<level>\w+) *\][^|]*\| (?P<text>.*)")
_FAILURES = frozenset({"fail", "fatal"})
_ASKED_TO_ABORT = "AdminMessage::fatal_error_msg"
"""The host logs this right after it writes the reason to standard error, for example when a join is rejected."""

_NOISE = re.compile(rf"{_ASKED_TO_ABORT}|instance of 'std::exception'|what\(\): +std::exception$")
"""The uninformative lines that follow the reason when a node tells its host to abort."""

_STANDARD_ERROR = re.compile(r"terminate called |Fatal error: |Could not (open|read) file |.* task failed with ")
"""The first words that the C++ runtime and CCF write to standard error."""

_REPEATED = re.compile(r"(?:Fatal error|Exception in ccf::run): (?P<start>.+)")
"""The lines in which an exiting node can repeat a logged failure, or the start of one."""

_TASK_FAILED = re.compile(r".* task failed with ")
_TASK_SUMMARY = re.compile(r"Fatal error: Task failed with an ")

_CAUSES = {
    _TASK_SUMMARY: _TASK_FAILED,
    re.compile(r"Join request to \S+ returned HTTP status "): re.compile(r"Join request to \S+ returned \d+ Bad "),
    re.compile(r"; see stdout logs for details"): re.compile(r"Error starting node: |Exception in ccf::run: "),
}
"""The summaries with which CCF 7 exits, and for each the start of the earlier record that has the cause."""

_CLOSING = re.compile(r"[}\]]$|-----END ")
"""The last line of a JSON or PEM block. A node logs its configuration, environment and certificates this way."""


@dataclass
class Record:
    """A log record and the lines up to the next record: first its continuation lines, then any standard error lines."""

    level: str
    text: str
    following: list[str] = field(default_factory=list)


def failure_in(output: str) -> str:
    """Return the logged failures and the standard error lines, ordered so that the reason comes last.

    `output` holds both streams as the kubelet reports them, and can start in the middle of a record. If it contains no
    failures and no standard error lines, return all of it.
    """
    records = _records(output)
    failed = {record.text.partition("\n")[0] for record in records if record.level in _FAILURES}
    failures, errors = list[list[str]](), list[str]()
    for record, after in zip_longest(records, records[1:]):
        own = _continuation_lines(record, after, failed)
        errors += record.following[len(own) :]
        if record.level in _FAILURES:
            failures.append([*record.text.splitlines(), *own])
    logged = (_without_noise(line for line in lines if line not in errors) for lines in failures)
    messages = [*logged, *(_without_noise([line]) for line in errors)]
    return "\n".join(_with_causes_last([message for message in messages if message])) or output


def _without_noise(lines: Iterable[str]) -> str:
    return "\n".join(line for line in lines if not _NOISE.search(line) and not _STACK_TRACE.match(line))


def _with_causes_last(messages: list[str]) -> list[str]:
    """Drop each summary whose cause is among the messages, and move that cause to the end, which the status keeps."""
    causes = {message: cause for message in messages if (cause := _cause_of(message, messages)) is not None}
    others = [message for message in messages if message not in causes and message not in causes.values()]
    return [*others, *dict.fromkeys(causes.values())]


def _cause_of(message: str, messages: list[str]) -> str | None:
    """Return the last of the messages that `message` only summarizes or repeats, or None."""
    starts = [cause for summary, cause in _CAUSES.items() if summary.search(message)]
    if (repeated := _REPEATED.fullmatch(message)) is not None:
        starts.append(re.compile(re.escape(repeated["start"])))
    return next((one for one in reversed(messages) if any(start.match(one) for start in starts)), None)


def _records(output: str) -> list[Record]:
    """Split the output into records. The first record is a placeholder for the one whose start was cut off."""
    records = [Record("", "")]
    for line in filter(None, output.splitlines()):
        if (record := parse_record(line)) is not None:
            records.append(record)
        else:
            records[-1].following.append(line)
    return records


def _continuation_lines(record: Record, after: Record | None, failed: Set[str]) -> list[str]:
    """Return those lines after a log record that continue its message, as opposed to standard error output.

    `after` is the next record, if any. `failed` holds the first line of every logged failure.

    Nothing marks a continuation line, and the kubelet can interleave the two streams in any order, so two rules apply.
    First, the continuation ends at a line that repeats a logged failure or matches `_STANDARD_ERROR`. Second, CCF
    writes its exit reason to standard error just before it exits or logs the request to abort. After the last record
    before that point, only JSON blocks, PEM blocks and indented lines count as continuation lines.
    """
    lines = list(takewhile(lambda line: line not in failed and not _STANDARD_ERROR.match(line), record.following))
    if after is not None and _ASKED_TO_ABORT not in after.text:
        return lines
    closed = max((number for number, line in enumerate(lines, 1) if _CLOSING.match(line)), default=0)
    return [*lines[:closed], *takewhile(lambda line: line[0].isspace(), lines[closed:])]


def refused_attestation(output: str) -> RefusedAttestation | None:
    """Return which part of a joiner's attestation the service rejected, based on a part of the joiner's log.

    Return OTHER if that part names nothing that the members can allow, and None if it shows no such refusal.
    """
    if _CODE_NOT_ALLOWED.search(output) is None:
        return None
    return next((part for part, text in _REFUSALS.items() if text.search(output)), RefusedAttestation.OTHER)


def is_certificate_rejected(output: str) -> bool:
    """Return whether a joiner rejected its target's certificate. A wrong clock and a wrong certificate look alike."""
    return _CERTIFICATE_REJECTED.search(output) is not None


def ends_with_unreadable_file(failure: str) -> bool:
    """Return whether a result of `failure_in` ends with CCF's report of a file that it cannot read."""
    return _UNREADABLE_FILE.fullmatch(failure.rstrip().rpartition("\n")[2]) is not None


def undecryptable_seqno(failure: str) -> int | None:
    """Return the seqno of the entry that a node could not decrypt or read after the last recovery share, if any."""
    found = _PRIVATE_RECOVERY_STOPPED.search(failure)
    return int(found["replayed"]) + 1 if found is not None else None


def is_tcb_refused(output: str) -> bool:
    """Return whether a joiner's log shows that the service rejected its CPU model or firmware."""
    return _TCB_NOT_ALLOWED.search(output) is not None


def is_out_of_space(output: str) -> bool:
    """Return whether a node's last messages name a lack of disk space as the cause."""
    return _OUT_OF_SPACE.search(output) is not None


def is_disk_error(output: str) -> bool:
    """Return whether a node's last messages name a failed or read-only disk as the cause."""
    return _DISK_ERROR.search(output) is not None


def suggests_full_disk(output: str) -> bool:
    """Return whether a node's last messages report a failed write that a full disk can explain (CCF facts §14.6).

    Unless `is_out_of_space` holds, this is only a hint, because a failing disk produces the same text.
    """
    return is_out_of_space(output) or (_WRITE_FAILED.search(output) is not None and not is_disk_error(output))


def lacks_task_failure(output: str) -> bool:
    """Return whether a node aborted because a task failed, and the output begins after the record that says why.

    CCF logs that record, and then needs a second or more for the stack trace, while its other threads keep logging.
    The frames depend on the build, so they are no evidence of the cause.
    """
    has_failed = _TASK_SUMMARY.search(output) is not None or "Stack trace:" in output
    return has_failed and not any(_TASK_FAILED.match(line) for line in output.split("\n"))


def task_failure_in(log: str) -> str | None:
    """Return the first line of the first record of a failed task in a long part of a log, or None if it has none."""
    for line in log.split("\n"):
        record = parse_record(line) if _TASK_FAILED.match(line) else None
        if record is not None and record.level == "fatal":
            return record.text.partition("\n")[0]
    return None


def parse_record(line: str) -> Record | None:
    """Parse the record that a line starts, in either log format. Return None for any other line."""
    if (found := _LOG_LINE.fullmatch(line)) is not None:
        return Record(found["level"], found["text"])
    try:
        fields = json.loads(line)
        return Record(str(fields["level"]), str(fields["msg"]).rstrip())
    except ValueError, KeyError, TypeError, RecursionError:
        return None
