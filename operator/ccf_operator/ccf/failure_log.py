"""Why a CCF process has ended, by the end of what it has printed (CCF facts §10)."""

from __future__ import annotations

import json
import re

from ccf_operator.api.status import RefusedAttestation

_CODE_NOT_ALLOWED = "InvalidQuote"
"""CCF's word for a joiner whose code the members have not allowed (CCF facts §7.1)."""

_LEDGER_FAILED = re.compile(r"Exception while processing message <(::consensus::ledger_\w+|ccf::node_outbound)\b")
"""The messages for which a node's host writes its ledger; a primary's does so as it reads what it sends to others."""

_LOG_LINE = re.compile(r"\S+Z [^[]*\[(?P<level>\w+) *\][^|]*\| (?P<text>.*)")
_REST = re.compile(r'\| |"}$')
_FAILURES = frozenset({"fail", "fatal"})
_SAYS_NOTHING = re.compile(r"AdminMessage::fatal_error_msg|instance of 'std::exception'|what\(\): +std::exception$")
"""What follows the reason where a node asks its host to abort, as a joiner does that is refused."""


def failure_in(output: str) -> str:
    """The failures that it has logged, then what it wrote to standard error: so the reason comes last.

    `output` is both streams as a kubelet reports them, beginning anywhere. Where it holds neither, all of it.
    """
    lines = [(line, _logged(line)) for line in output.splitlines() if line]
    if any(logged for _, logged in lines) and _REST.search(lines[0][0]) and lines[0][1] is None:
        del lines[0]  # the rest of a line of the log
    failures = [logged["text"] for _, logged in lines if logged is not None and logged["level"] in _FAILURES]
    # Nothing that follows says more; and a young node's log ends with its environment, which passes for standard error.
    if not_written := [text for text in failures if could_not_write_ledger(text)]:
        return "\n".join(not_written)
    errors = [line for line, logged in lines if logged is None]
    said = (*(text for text in failures if text not in errors), *errors)
    return "\n".join(text for text in said if not _SAYS_NOTHING.search(text)) or output


def refused_attestation(said: str) -> RefusedAttestation | None:
    """What the service has not allowed, by a joiner's last words; None where it has ended for another reason."""
    if _CODE_NOT_ALLOWED not in said:
        return None
    if "uvm" in said.lower():
        return RefusedAttestation.UVM_ENDORSEMENT
    return RefusedAttestation.MEASUREMENT if "measurement" in said.lower() else RefusedAttestation.OTHER


def could_not_write_ledger(said: str) -> bool:
    """Whether these are the last words of a node whose disk is full; it says no word of space (CCF facts §14.6).

    A disk that fails ends it in the same way.
    """
    return _LEDGER_FAILED.search(said) is not None


def _logged(line: str) -> dict[str, str] | None:
    """`level` and `text` of a line of the log, in either of its formats; None of any other line."""
    if (found := _LOG_LINE.fullmatch(line)) is not None:
        return found.groupdict()
    try:
        said = json.loads(line)
        return {"level": str(said["level"]), "text": str(said["msg"]).rstrip()}
    except (ValueError, KeyError, TypeError, RecursionError):
        return None
