"""Decides which certificate an Observe agent gives to clients, or why it gives none."""

from dataclasses import dataclass
from enum import StrEnum

from ccf_operator.agent.decide import Decision, Verdict
from ccf_operator.agent.observation import Observation
from ccf_operator.agent.settings import Mode
from ccf_operator.member.records import Identity, Witnessed


class Withheld(StrEnum):
    """Lists the reasons to serve no certificate."""

    ACT_MODE = "ActMode"
    NOT_VERIFIED = "NotVerified"
    REFUSED = "Refused"
    NOT_STORED = "NotStored"


@dataclass(frozen=True)
class Judgement:
    """The last verdict of this process on the service that it follows.

    A refusal is not stored, so a process starts without a judgement, even if its state has an open service.
    """

    key: str
    is_accepted: bool


def judge(last: Judgement | None, decision: Decision, observation: Observation) -> Judgement | None:
    """Return the judgement after a poll. An outage or the refusal of another service does not change it."""
    key = decision.state.witnessed.identity.key
    if observation.summary is not None and observation.summary.identity.key == key:
        if decision.verdict is Verdict.REFUSED:
            return Judgement(key, is_accepted=False)
        if decision.verdict is Verdict.WITNESSING and not observation.is_lagging:
            return Judgement(key, is_accepted=True)
    return last if last is not None and last.key == key else None


def served_identity(mode: Mode, judgement: Judgement | None, stored: Witnessed) -> Identity | Withheld:
    """Return the identity whose certificate clients get. `stored` is the record that is on the disk."""
    if mode is not Mode.OBSERVE:
        return Withheld.ACT_MODE  # so that a member has no reason to expose an agent that holds keys
    if judgement is None:
        return Withheld.NOT_VERIFIED
    if not judgement.is_accepted:
        return Withheld.REFUSED
    # After a restart, the agent could follow a rival of a service that it has not stored.
    if stored.identity.key != judgement.key or stored.tx_id is None:
        return Withheld.NOT_STORED
    return stored.identity
