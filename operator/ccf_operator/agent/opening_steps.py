"""Chooses the next message for a recovered service that passed every check, and when to send it.

An election can roll back a proposal, a ballot or a share, so the choice depends on what the service shows and not on
what the agent sent. CCF does not show who submitted a share, but it stores one for each member, so the agent repeats
its share until the service opens. The pause before a repetition doubles each time.
"""

from dataclasses import dataclass, replace
from enum import StrEnum

from ccf_operator.agent.memory import Attempts, Memory
from ccf_operator.ccf.states import MemberStatus, ServiceState
from ccf_operator.member.opening import opening_proposals
from ccf_operator.member.records import Governance, ServiceView
from ccf_operator.model.backoff import Backoff

# CCF does not merge equal proposals, and the agent may not withdraw one. So the members take turns to propose.
TURN_SECONDS = 0.5
# An operator member proposes about a second after the members are asked. A second proposal would stay open.
OPERATOR_TURN_SECONDS = 2.0


class ActionKind(StrEnum):
    """Lists everything that the agent can sign."""

    NOTHING = "Nothing"
    PROPOSE = "Propose"
    VOTE = "Vote"
    SUBMIT_SHARE = "SubmitShare"


# The pause before a message is repeated, in seconds.
_PAUSES = {
    ActionKind.PROPOSE: Backoff(2.0, 3600.0),
    ActionKind.VOTE: Backoff(1.0, 60.0),
    ActionKind.SUBMIT_SHARE: Backoff(2.0, 60.0),
}


@dataclass(frozen=True)
class Step:
    """One message. Only a vote has a `proposal_id`."""

    kind: ActionKind
    proposal_id: str | None = None


def missing_steps(view: ServiceView, member_id: str | None) -> list[Step]:
    """Return the messages that the service lacks from the member, with the most useful one first."""
    if view.summary.status == ServiceState.WAITING_FOR_RECOVERY_SHARES:
        holders = view.governance.share_holders
        return [Step(ActionKind.SUBMIT_SHARE)] if member_id is None or member_id in holders else []
    proposals = sorted(opening_proposals(view), key=lambda each: (-len(each.ballots), each.proposal_id))
    if not proposals:
        return [Step(ActionKind.PROPOSE)]
    # The proposals are equal. Joining each one that has a ballot means that split votes cannot block the opening.
    supported = [each for each in proposals if each.ballots] or proposals[:1]
    return [Step(ActionKind.VOTE, each.proposal_id) for each in supported if member_id not in each.ballots]


def due_at(step: Step, memory: Memory, governance: Governance, member_id: str | None) -> float:
    """Return the earliest time for the message, on the monotonic clock."""
    turn = _wait_for_turn(governance, member_id) if step.kind is ActionKind.PROPOSE else 0.0
    if (attempts := memory.attempts.get((step.kind, step.proposal_id))) is None:
        return (memory.ready_since or 0.0) + turn
    return attempts.last_at + _PAUSES[step.kind].delay(attempts.count)


def note_attempt(memory: Memory, step: Step, at: float) -> Memory:
    """Count an attempt to send the message, whether or not it will arrive."""
    key = (step.kind, step.proposal_id)
    if key not in memory.attempts:  # The other agents are likely to react, so the polls become fast again.
        return replace(memory, attempts={**memory.attempts, key: Attempts(1, at)}, situation_since=at)
    return replace(memory, attempts={**memory.attempts, key: Attempts(memory.attempts[key].count + 1, at)})


def _wait_for_turn(governance: Governance, member_id: str | None) -> float:
    """Return for how many seconds the agent lets others propose first."""
    active = [each.member_id for each in governance.members if each.status == MemberStatus.ACTIVE]
    holders = governance.share_holders
    # A member without a share is probably the operator's. It rarely runs an agent, so its agent comes last.
    has_operator = any(each not in holders for each in active)
    line = sorted(active, key=lambda each: (each not in holders, each))
    place = line.index(member_id) if member_id in line else len(line)
    return (OPERATOR_TURN_SECONDS if has_operator else 0.0) + TURN_SECONDS * place
