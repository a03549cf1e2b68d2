"""The exit codes and final output of a node process (CCF facts §10)."""

from dataclasses import dataclass
from typing import Literal

from simulator.versions import Behaviour, Build

ABORT = 134
ABORT_OF_PROCESS_1 = 139
"""Process 1 does not receive its own SIGABRT, so the C library continues into a segmentation fault."""
PID_FILE_EXISTS = 103
BAD_START = 105
CREATION_FAILED = 1
INTERNAL_ERROR = 1
UNREADABLE_FILE = 255


@dataclass(frozen=True)
class Line:
    """A log record of this level, or output on standard error."""

    level: Literal["info", "fail", "fatal", "stderr"]
    text: str

    def __str__(self) -> str:
        if self.level == "stderr":
            return self.text
        return f"2026-01-01T00:00:00.000000Z 0   [{self.level:5}] simulator | {self.text}"


class NodeExit(Exception):
    """The node exits with `code`, after it has written `lines`. By default, it writes `reason` to standard error."""

    def __init__(self, code: int, reason: str, *lines: Line) -> None:
        super().__init__(reason)
        self.code, self.reason = code, reason
        self.lines = lines or (Line("stderr", reason),)

    @property
    def output(self) -> str:
        """Both streams together, as the kubelet reports them."""
        return "\n".join(map(str, self.lines))


class Uncaught(NodeExit):
    """The exit after an exception that nothing was prepared for."""


def abort(reason: str) -> Uncaught:
    return Uncaught(ABORT, reason, _uncaught("std::logic_error", reason))


def unhandled(build: Build, reason: str) -> Uncaught:
    """Return the exit after an exception on the main thread, for example from an invalid configuration file."""
    summary = _summary(build, f"Unhandled exception in CCF node: {reason}")
    return Uncaught(INTERNAL_ERROR, reason, *summary) if summary else abort(reason)


def refusal(
    build: Build,
    code: int,
    reason: str,
) -> NodeExit:
    """Return the exit of a node that refuses to start."""
    return NodeExit(code, reason, Line("fatal", f"{reason}. Exiting."), *_summary(build, reason))


def used_ledger_directory(build: Build, directory: object) -> NodeExit:
    reason = f"On start, ledger directory should not exist or be empty ({directory})"
    return NodeExit(BAD_START, reason, Line("fatal", reason), *_summary(build, reason), _CLEANED_UP)


def peer_port_in_use(build: Build, address: object) -> NodeExit:
    cause, reason = f"uv_listen failed on {address}: address already in use", "TCP Node Server listen failed"
    return NodeExit(ABORT, reason, Line("fail", cause), Line("fatal", reason), *_summary(build, reason))


def stopped() -> NodeExit:
    """Return the exit after a termination signal."""
    return NodeExit(0, "stopped", *_SHUTDOWN, _CLEANED_UP)


def startup_failure(build: Build, reason: str) -> NodeExit:
    """Return the exit of a node that catches an exception while it is created."""
    summary = _summary(build, "Node startup failed; see stdout logs for details")
    return NodeExit(CREATION_FAILED, reason, Line("fail", f"Error starting node: {reason}"), *summary, _CLEANED_UP)


def host_failure(build: Build, reason: str) -> NodeExit:
    """Return the exit after an exception in opening the ledger, which comes before the node."""
    if not build.has(Behaviour.ERRORS_ARE_CAUGHT):
        return abort(reason)
    summary = _summary(build, "Unhandled exception while running the node; see stdout logs for details")
    return NodeExit(INTERNAL_ERROR, reason, _caught(reason), *summary, _CLEANED_UP)


def unreadable_file(build: Build, path: object) -> NodeExit:
    """Return the exit of a node that cannot open a file. It logs nothing."""
    reason = f"Could not open file {path}"
    return NodeExit(UNREADABLE_FILE, reason, *_summary(build, reason))


def fatal_error(build: Build, reason: str, summary: str | None = None) -> NodeExit:
    """Return the exit that a node requests from its host, for example because the service refused its join request.

    Newer releases repeat only the `summary` after they have logged the reason.
    """
    logged = Line("fail", reason)
    if not build.has(Behaviour.ERRORS_ARE_CAUGHT):
        asked = _failed_message("AdminMessage::fatal_error_msg:1968599046", len(reason) + 8)
        return NodeExit(ABORT, reason, logged, Line("stderr", reason), *asked)
    repeated = (summary or reason) if build.has(Behaviour.FATAL_ERRORS_ARE_SUMMARISED) else reason
    printed = _summary(build, repeated) or (Line("stderr", repeated),)
    return NodeExit(INTERNAL_ERROR, reason, logged, *printed, *_SHUTDOWN, _caught(repeated), _CLEANED_UP)


def disk_full(message: str) -> NodeExit:
    """Return the abort after a failed write while processing `message`.

    The output does not mention disk space (CCF facts §14.6).
    """
    return NodeExit(ABORT, "the host has aborted", *_failed_message(f"{message}:0", 0))


def task_failure(build: Build, task: str, error: str, thrower: str) -> NodeExit:
    """Return the abort of a node whose task threw an exception in the function `thrower`."""
    reason = f"{task} task failed with exception: {error}"
    frames = ("__cxa_throw", thrower, *(f"0x{0x5600_0000 + 64 * frame:x}" for frame in range(12)))
    trace = "Stack trace:\n" + "".join(f"  #{number}: {frame}\n" for number, frame in enumerate(frames))
    summary = _summary(build, "Task failed with an exception")
    return NodeExit(ABORT, reason, Line("fatal", reason), Line("fatal", trace), *summary)


_SHUTDOWN = (
    Line("info", "Stopping RPC transports"),
    Line("info", "Enclave stopped successfully. Stopping host..."),
    Line("info", "Host stopped successfully"),
    Line("info", "Exited event loop"),
)
_CLEANED_UP = Line("info", "Ran an extra 1 cleanup iteration(s)")


def _summary(build: Build, text: str) -> tuple[Line, ...]:
    """Return the line on standard error with which newer releases end."""
    if build.has(Behaviour.FATAL_ERRORS_ARE_SUMMARISED):
        return (Line("stderr", f"Fatal error: {text}"),)
    return ()


def _caught(reason: str) -> Line:
    return Line("fail", f"Exception in ccf::run: {reason}")


def _failed_message(message: str, size: int) -> tuple[Line, Line]:
    return (
        Line("fail", f"Exception while processing message <{message}> of size {size}"),
        _uncaught("std::exception", "std::exception"),
    )


def _uncaught(kind: str, what: str) -> Line:
    return Line("stderr", f"terminate called after throwing an instance of '{kind}'\n  what():  {what}")
