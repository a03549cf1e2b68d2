"""Checks whether the members hold enough shares, even if one is absent, and whether their agents would act."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ccf_operator.api.spec import RecoveryRole
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.cli.governance.consortium import ConsortiumMember
from ccf_operator.domain.governance.recovery_threshold import default_threshold
from ccf_operator.member.governance_checks import why_agents_refuse
from ccf_operator.model.plurals import counted

_ACKNOWLEDGE = "Ask more recovery members to acknowledge the service state with the 'ack' command."


@dataclass(frozen=True)
class Recoverability:
    """Holds the result as a message, and a terminal style that indicates its severity."""

    summary: str
    style: str
    fix: str | None = None
    agent_refusal: str | None = None
    """The part of the summary that explains why member agents refuse the threshold, if they do."""

    @property
    def words(self) -> str:
        """Return the summary and the fix."""
        return self.summary if self.fix is None else f"{self.summary} {self.fix}"

    @property
    def is_warning(self) -> bool:
        """Return whether a recovery is impossible, depends on one member, or would be refused by member agents."""
        return self.style in ("warn", "bad")


def recoverability(people: Sequence[ConsortiumMember], threshold: int | None) -> Recoverability:
    """Assess whether the members hold enough shares, and whether agents with the default policy would help."""
    if threshold is None:
        return Recoverability("The recovery threshold is unknown.", "dim")
    found = _availability(people, threshold)
    holders = [one for one in people if one.is_recovery_member]
    why = why_agents_refuse([(one.name, one.recovery) for one in holders], threshold)
    if why is None or found.style == "bad":
        return found
    refusal = f"{why} Two forks could both open, so member agents refuse a recovery by default."
    summary = f"{found.summary} {refusal}" if found.is_warning else refusal
    return Recoverability(summary, "warn", _fix_for_agents(holders), refusal)


def participants_among(people: Sequence[ConsortiumMember]) -> list[ConsortiumMember]:
    """Return the members whose shares count toward the threshold, including those that are not active yet."""
    return [one for one in people if one.recovery == RecoveryRole.PARTICIPANT]


def _fix_for_agents(holders: Sequence[ConsortiumMember]) -> str:
    if any(one.recovery == RecoveryRole.OWNER for one in holders):
        return "For an unattended recovery, replace each Owner with a Participant."
    needed = default_threshold(len(holders))
    proposal = f"set_recovery_threshold with the value {needed}."
    if sum(one.status == MemberStatus.ACTIVE for one in participants_among(holders)) < needed:
        return f"{_ACKNOWLEDGE} Then propose {proposal}"
    return f"Propose {proposal}"


def _availability(people: Sequence[ConsortiumMember], threshold: int) -> Recoverability:
    """Assess whether the active members hold enough shares, with and without any one of them.

    One recovery owner's share is sufficient. Otherwise, the number of participants must reach the threshold.
    """
    recovery_members = [one for one in people if one.recovery in (RecoveryRole.PARTICIPANT, RecoveryRole.OWNER)]
    holders = [one for one in recovery_members if one.status == MemberStatus.ACTIVE]
    if not _have_enough_shares(holders, threshold):
        words = (
            f"The service cannot be recovered. It requires {counted(threshold, 'recovery share')}, but the active "
            f"members hold {len(holders)}."
        )
        return Recoverability(words, "bad", _ACKNOWLEDGE)
    needed = [
        one.name for one in holders if not _have_enough_shares([it for it in holders if it is not one], threshold)
    ]
    if needed:
        words = f"The service cannot be recovered if {' or '.join(needed)} is unavailable."
        if len(holders) < len(recovery_members):
            return Recoverability(words, "warn", _ACKNOWLEDGE)
        if (lowest := default_threshold(len(holders))) < threshold:
            return Recoverability(words, "warn", f"Add recovery members, or propose a recovery threshold of {lowest}.")
        return Recoverability(words, "warn", "Add recovery members. Member agents refuse a lower recovery threshold.")
    # Only a recovery shows whether the shares can decrypt the ledger (CCF facts §6.6).
    return Recoverability("The members hold enough recovery shares even if any one member is unavailable.", "good")


def _have_enough_shares(holders: Sequence[ConsortiumMember], threshold: int) -> bool:
    roles = [one.recovery for one in holders]
    return RecoveryRole.OWNER in roles or roles.count(RecoveryRole.PARTICIPANT) >= threshold
