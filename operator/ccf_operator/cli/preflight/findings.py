"""Defines the result of one check, and of a request that did not give a check what it needs."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.kube.refusal_reasons import reason_in


class Result(StrEnum):
    """The result of a check. Scripts depend on these values."""

    PASS = "pass"
    WARNING = "warning"
    FAILURE = "failure"
    SKIPPED = "skipped"


@dataclass(frozen=True)
class Finding:
    """The result of one check. Scripts depend on `id`. Every result except a pass has a `fix`."""

    id: str
    result: Result
    message: str
    fix: str | None = None
    outcome: Outcome | None = field(default=None, compare=False)
    """The parts of the message, if it reports a request. The text output combines requests that ended alike."""


@dataclass(frozen=True)
class Outcome:
    """How a request ended. `{}` in `template` stands for what was requested, and `detail` follows it unchanged."""

    template: str
    detail: str = ""
    node: str | None = None
    """The running node that the request would change, if any."""

    def about(self, what: str) -> str:
        """Return the message for one request, or for several."""
        return self.template.format(what) + self.detail

    def finding(self, check: str, what: str, result: Result, fix: str | None = None) -> Finding:
        """Return the finding for one request."""
        return Finding(check, result, self.about(what), fix, self)


@dataclass(frozen=True)
class Refused:
    """A request that failed, with the error that kubectl printed."""

    message: str
    forbidden: bool = False
    """Set if a permission is known to be missing, whatever the message is."""

    @property
    def reason(self) -> ObstacleReason | None:
        """The cause that the message shows, if any."""
        return reason_in(self.message)

    @property
    def lacks_permission(self) -> bool:
        """Whether authorization refused the request. Admission uses the same HTTP status, so only the text shows it."""
        return self.forbidden or self.reason is ObstacleReason.FORBIDDEN

    def finding(self, check: str) -> Finding:
        """Return the finding of a check that needed the response."""
        if self.lacks_permission:
            fix = "Run the check as a user who has the permission that the message names."
            return Outcome("You lack a permission: ", self.message).finding(check, "", Result.SKIPPED, fix)
        fix = "Resolve the error, and run the check again."
        return Outcome("The check could not read what it needs: ", self.message).finding(check, "", Result.FAILURE, fix)
