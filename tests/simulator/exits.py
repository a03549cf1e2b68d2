"""The exit codes and final output of a node process (CCF facts §10)."""

from __future__ import annotations

ABORT = 134
ABORT_OF_PROCESS_1 = 139
"""Process 1 does not receive its own SIGABRT, so the C library continues into a segmentation fault."""
PID_FILE_EXISTS = 103
BAD_START = 105
CREATION_FAILED = 1
INTERNAL_ERROR = 1
NO_SERVICE_CERTIFICATE = 255


class NodeExit(Exception):
    """The node exits with `code`. It logs `reason`, and `stderr` is its last output."""

    def __init__(self, code: int, reason: str, stderr: str | None = None) -> None:
        super().__init__(reason)
        self.code, self.reason, self.stderr = code, reason, stderr or reason


def abort(reason: str) -> NodeExit:
    return NodeExit(ABORT, reason, _uncaught("std::logic_error", reason))


class FatalError(NodeExit):
    """A node asks its host to stop it, for example because the service refused its join request."""

    def after_shutdown(self) -> NodeExit:
        """Return how newer releases exit: they shut down in order, log the reason again, and return an error."""
        shutdown = (
            _logged("info ", "runtime_control.h:70", "Host stopped successfully"),
            _logged("info ", "run.cpp:262", "Exited event loop"),
            _logged("fail ", "run.cpp:760", f"Exception in ccf::run: {self.reason}"),
            _logged("info ", "run.cpp:778", "Ran an extra 1 cleanup iteration(s)"),
        )
        return NodeExit(INTERNAL_ERROR, self.reason, "\n".join((self.reason, *shutdown)))


def _logged(level: str, place: str, text: str) -> str:
    return f"2026-01-01T00:00:00.000000Z 0   [{level}] CCF/src/host/{place:24}| {text}"


def fatal_error(reason: str) -> NodeExit:
    """Return the abort that a node requests from its host. The uncaught exception does not include the reason."""
    return FatalError(
        ABORT, reason, f"{reason}\n{_exception_text('AdminMessage::fatal_error_msg:1968599046', len(reason) + 8)}"
    )


def disk_full(message: str) -> NodeExit:
    """Return the abort after a failed write while processing `message`.

    The output does not mention disk space (CCF facts §14.6).
    """
    return NodeExit(ABORT, "the host has aborted", _exception_text(f"{message}:0", 0))


class TaskFailure(NodeExit):
    """The abort of a node whose task threw an exception. A stack trace follows the reason."""

    STACK_TRACE = "Stack trace:\n" + "".join(f"  #{frame}: 0x{0x5600_0000 + 64 * frame:x}\n" for frame in range(16))

    def __init__(self, task: str, error: str) -> None:
        super().__init__(ABORT, f"{task} task failed with exception: {error}")


def _exception_text(message: str, size: int) -> str:
    return (
        "2026-01-01T00:00:00.000000Z 0   [fail ] CCF/src/ds/messaging.h:168           | "
        f"Exception while processing message <{message}> of size {size}\n"
        f"{_uncaught('std::exception', 'std::exception')}"
    )


def _uncaught(kind: str, what: str) -> str:
    return f"terminate called after throwing an instance of '{kind}'\n  what():  {what}"
