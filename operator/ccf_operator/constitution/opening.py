"""The input and the result of evaluating whether the members of a service could open it after a recovery."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

OPERATOR_FLAGS = ("is_operator", "isOperator")
"""The keys in member data with which well-known constitutions mark an operator. CCF itself defines none."""
LIMIT_EXCEEDED = 70
"""The exit code of a child process that stops itself because it has used too much CPU time or memory."""
_MOST_MARKS = 10
"""Limits the searches in a constitution, which also run outside the child process."""


@dataclass(frozen=True)
class Member:
    """The public record of a member."""

    id: str
    active: bool
    certificate: str
    encryption_key: str | None = None
    recovery_role: str | None = None
    data: object = None

    @property
    def operator_marks(self) -> list[str]:
        """The keys of the data that describe the member as an operator, in any spelling. A share holder has none."""
        data = self.data if isinstance(self.data, dict) and self.encryption_key is None else {}
        return [key for key, it in data.items() if it == "operator" or (it is True and "operator" in key.lower())]


@dataclass(frozen=True)
class Consortium:
    """The members of a service. `operator` is the ID of the operator member, if there is one."""

    members: tuple[Member, ...]
    operator: str | None
    recovery_threshold: int | None = None

    @property
    def operator_member(self) -> Member | None:
        """The record of the operator member. The operator never acts as a member that holds a share."""
        return next((one for one in self.members if one.id == self.operator and one.encryption_key is None), None)


class Outcome(StrEnum):
    """Whether the other members could open a recovered service while the operator member is active."""

    POSSIBLE = "Possible"
    FRAGILE = "Fragile"
    """They need more votes because of the operator member, or they need it to make the proposal."""
    BLOCKED = "Blocked"
    """They could only if the operator member were not active."""
    IMPOSSIBLE = "Impossible"
    """They could not, even if the operator member were not active."""
    UNKNOWN = "Unknown"
    """The constitution gives no answer outside a CCF node. Another try would have the same result."""
    NOT_RUN = "NotRun"
    """The evaluation failed for a reason that may be temporary."""


@dataclass(frozen=True)
class Evaluation:
    """An outcome, its explanation, and whether the operator may activate its member."""

    outcome: Outcome
    message: str
    fix: str = ""
    may_activate: bool = True


POSSIBLE = Evaluation(Outcome.POSSIBLE, "The constitution lets the members open a recovered service.")


def not_run(why: str) -> Evaluation:
    """Return the result of an evaluation that must be repeated."""
    message = f"The constitution has not been evaluated: {why}"
    return Evaluation(Outcome.NOT_RUN, message, "Resolve this error if it persists.", may_activate=False)


def unknown(source: str, consortium: Consortium, why: str) -> Evaluation:
    """Return the result for a constitution that gives no answer. `why` can contain text from the constitution.

    A wrong activation can leave the members unable to pass the proposal that would undo it. It is therefore allowed
    only if the constitution was evidently written for this operator member: it mentions a key that marks the member.
    """
    own = consortium.operator_member
    shown = "".join(one if one.isprintable() else " " for one in why[:200]).rstrip(". ")
    return Evaluation(
        Outcome.UNKNOWN,
        f"It is unknown whether the constitution lets the members open a recovered service: {shown}.",
        "Confirm that they can pass transition_service_to_open without the vote of an operator member.",
        may_activate=own is not None and any(key in source for key in own.operator_marks[:_MOST_MARKS]),
    )
