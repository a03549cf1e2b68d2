"""Sets how long the plugin waits for an overloaded service, and what it reports meanwhile and afterwards."""

from __future__ import annotations

from ccf_operator.ccf.overload import TOO_MANY_PENDING, Patience
from ccf_operator.cli.display.terminal import not_yet_shown, note
from ccf_operator.cli.errors import Exit, Failure

MEMBER_SECONDS = 20.0
"""For how long a member command repeats one request."""


def patience(seconds: float | None = None) -> Patience:
    """Return a limit that reports a long wait. The default is the limit of the member commands."""
    return Patience(MEMBER_SECONDS if seconds is None else seconds, _report_wait)


def still_overloaded(seconds: float | None = None) -> Failure:
    """Return the failure for a request that was refused throughout `patience(seconds)`."""
    return Failure(
        Exit.REFUSED,
        f"The service refused the request for {patience(seconds).seconds:g} s with 503 {TOO_MANY_PENDING}. The request "
        "had no effect. Either clients write faster than the disks allow, or commits have stopped.",
        "Run the command again when the load is lower. If this persists, see docs/runbooks/clients-failing.md.",
    )


def _report_wait() -> None:
    for message in not_yet_shown(["The service has too many pending transactions and refused a request. Retrying."]):
        note(message)
