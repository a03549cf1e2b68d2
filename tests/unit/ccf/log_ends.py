"""The termination messages of real CCF 7.0.34 nodes, and the same output in other forms."""

import json
from pathlib import Path

from ccf_operator.ccf.failure_log import parse_record
from ccf_operator.ccf.startup_log import termination_message_without_environment

KUBELET_LIMIT = 2048
NO_SPACE = (
    "Ledger operations task failed with exception: Failed to seek ledger file /ledger/current/ledger_11 to offset "
    "159993 (whence 0): No space left on device (errno 28)"
)


def recorded(name: str) -> str:
    """Return the last 2,048 bytes of a node's log. The name gives the true cause."""
    return (Path(__file__).parents[2] / "fixtures" / "log_ends" / f"{name}.txt").read_text()


def reported(log: str) -> str:
    """Return what the operator observes of a log: the kubelet's part of it, without the environment."""
    return termination_message_without_environment(log[-KUBELET_LIMIT:])


def in_json(log: str) -> str:
    """Return a log of one-line records as CCF writes it in the JSON format."""
    lines = []
    for line in log.split("\n"):
        if (record := parse_record(line)) is not None:
            fields = {"h_ts": line.split()[0], "thread_id": "1", "level": record.level, "msg": record.text}
            lines.append(json.dumps(fields, separators=(",", ":")))
        else:
            lines.append(line)
    return "\n".join(lines)


def log_of_busy_primary() -> str:
    """Return the lines before a recorded end: the record of the failed write, between those of many requests."""
    failure = next(line for line in recorded("full-disk-backup").splitlines(keepends=True) if NO_SPACE in line)
    request = recorded("full-disk-primary").splitlines(keepends=True)[1]
    return request * 500 + failure + request * 500


def refusal(why: str) -> str:
    """Return the end of the log of a joiner that was refused with this text. CCF 7.0.24 writes the same lines."""
    return recorded("joiner-unknown-host-data").replace("Quote host data is not authorised", why)


def refusal_of_ccf_6(why: str) -> str:
    """Return the lines that the source of CCF 6.0.28 writes for a refusal."""
    body = json.dumps({"error": {"code": "InvalidQuote", "message": why}}, separators=(",", ":"))
    error = f"Join request to 127.77.4.1:8444 returned 401 Bad Request: {body}. Shutting down node gracefully."
    start = "2027-01-08T12:38:35.343311Z        0   [fail ] CCF/src/node/node_state.h:721 | "
    return (
        f"{start}{error}\n{start}An error occurred while parsing the join network response\n{error}\n"
        f"{start}Exception while processing message <AdminMessage::fatal_error_msg:1968599046> of size 258\n"
        "terminate called after throwing an instance of 'std::exception'\n  what():  std::exception\n"
    )
