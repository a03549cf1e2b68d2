"""The one type for everything that the status tells users: what is wrong, what to do, and the commands for it.

A message also carries the `RequiredAction`, which is the same advice as data for programs. This module is the only
place that joins the parts of a message into text.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import NamedTuple

from ccf_operator.api.decision import Action
from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.model.command_lines import NetworkCommands


@dataclass(frozen=True)
class Step:
    """One instruction, and the command that carries it out."""

    text: str
    command: str | None = None

    def __str__(self) -> str:
        return f"{self.text}: {self.command}" if self.command else self.text


@dataclass(frozen=True)
class Message:
    """A problem and the advice for it. Either may be absent. Without `required`, the steps are optional."""

    problem: str = ""
    steps: tuple[Step, ...] = ()
    required: RequiredAction | None = None

    @property
    def next_step(self) -> str:
        """The steps as one line. A space keeps a period from becoming part of the command before it."""
        text, separator = "", ""
        for step in self.steps:
            text += f"{separator}{step}"
            separator = " . " if step.command else ". "
        return text

    def __str__(self) -> str:
        return ". ".join(filter(None, (self.problem, self.next_step)))

    def with_details(self, *details: str | None) -> Message:
        """Append the details that are not empty to the problem."""
        return replace(self, problem="; ".join([self.problem, *filter(None, details)]))

    def with_advice(self, advice: Message | None) -> Message:
        """Take the steps and the required action of `advice`, unless this message already has steps."""
        return self if self.steps or advice is None else replace(advice, problem=self.problem)

    def with_preface(self, text: str) -> Message:
        """Put text directly before the first step."""
        first, *others = self.steps
        return replace(self, steps=(Step(text + first.text, first.command), *others))

    def followed_by(self, conjunction: str, advice: Message) -> Message:
        """Append more advice. The required action of this message keeps its priority."""
        if self.steps:
            advice = advice.with_preface(f"{self.next_step} . {conjunction} ")
        return Message(self.problem, advice.steps, self.required or advice.required)


class ConditionState(NamedTuple):
    """The status, reason and message of a condition. A status of None means Unknown."""

    status: bool | None
    reason: str
    message: str = ""


def commands_for(context: ReadOnlyContext) -> NetworkCommands:
    """Return the command builder for the network."""
    return NetworkCommands(context.name, context.namespace)


def optional(*steps: Step) -> Message:
    """Return advice that requires no action."""
    return Message(steps=steps)


def for_members(kind: ActionKind, *steps: Step, targets: Iterable[str] = (), command: str | None = None) -> Message:
    """Return advice that the members must follow."""
    required = RequiredAction(actor=Actor.MEMBERS, kind=kind, targets=list(targets), command=command)
    return Message(steps=steps, required=required)


def for_person(kind: ActionKind, *steps: Step, targets: Iterable[str] = (), command: str | None = None) -> Message:
    """Return advice that an administrator must follow."""
    required = RequiredAction(actor=Actor.PERSON, kind=kind, targets=list(targets), command=command)
    return Message(steps=steps, required=required)


def for_decision(action: Action, *steps: Step) -> Message:
    """Return advice to create a CCFRecoveryDecision. The first command in the steps must be the one for `action`."""
    command = next(step.command for step in steps if step.command)
    required = RequiredAction(actor=Actor.PERSON, kind=ActionKind.DECIDE, decision=action, command=command)
    return Message(steps=steps, required=required)
