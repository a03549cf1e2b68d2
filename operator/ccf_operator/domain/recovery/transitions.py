"""Lists the allowed transitions of a recovery attempt, with their conditions and any manual action.

Every phase change and every result of an attempt is checked against this table.
"""

from __future__ import annotations

from dataclasses import dataclass

from ccf_operator.api.attempt_status import AttemptPhase, AttemptResult
from ccf_operator.api.reasons import Reason


class UnknownTransition(Exception):
    """A transition is not in the table. This is a bug in the operator, and the reconcile changes nothing."""


@dataclass(frozen=True)
class Transition:
    """One allowed transition.

    `source` is None if no attempt exists yet. `when` is the condition, and `person` is the manual action, if any. Both
    are phrases for the generated documentation.
    """

    source: AttemptPhase | None
    target: AttemptPhase | AttemptResult
    when: str
    person: str = ""


_FENCING, _RECOVERING = AttemptPhase.FENCING, AttemptPhase.RECOVERING
_APPROVAL, _JOINING, _MEMBERS = AttemptPhase.AWAITING_APPROVAL, AttemptPhase.JOINING, AttemptPhase.AWAITING_MEMBERS
_SUCCEEDED, _ABANDONED, _SUPERSEDED = AttemptResult.SUCCEEDED, AttemptResult.ABANDONED, AttemptResult.SUPERSEDED

_QUORUM_BACK = (
    "the old service regains quorum, recovery is disabled, an administrator aborts, the status is outdated, or "
    "another site takes over"
)
_NOT_VOTED = (
    "the old service regains quorum or an administrator aborts (before the members vote), an administrator chooses "
    "the old service (after they vote), the status is outdated, or another site takes over"
)
_NEVER_OPENED = (
    "the ledgers show whether the members opened an earlier attempt's service, so the next attempt recovers the last "
    "service that was open, or a switchover is aborted"
)
_FENCED_LATE = "an older volume is needed, or a skipped volume is fenced late and its VolumeSnapshot is pending"
_LOST_AGAIN = "the recovered service has provably lost its quorum, or CCF can no longer open it"

TRANSITIONS = (
    Transition(
        None,
        _FENCING,
        "quorum loss is proven",
        "mark a permanently failed Kubernetes node as out of service, or start a recovery",
    ),
    Transition(_FENCING, _RECOVERING, "every volume is fenced or skipped"),
    Transition(_RECOVERING, _FENCING, _FENCED_LATE),
    Transition(_APPROVAL, _FENCING, _FENCED_LATE),
    Transition(
        _RECOVERING,
        _APPROVAL,
        "data may be missing, nothing was recovered, a ledger failed to decrypt, the mode is Manual, or the archive is "
        "unreachable",
    ),
    Transition(
        _APPROVAL,
        _RECOVERING,
        "a candidate is added, is retried or becomes unresponsive, or the attempt waits for the archive",
        "restore the missing volumes",
    ),
    Transition(
        _RECOVERING,
        _JOINING,
        "the winner is chosen, because no data can be missing, or a standing approval or failover accepts the loss",
    ),
    Transition(
        _APPROVAL,
        _JOINING,
        "the winner is chosen",
        "approve the recovery, pin a volume, or restore the missing volumes",
    ),
    Transition(
        _JOINING, _MEMBERS, "all other candidates have terminated, and each joiner has caught up or is not awaited"
    ),
    Transition(
        _MEMBERS,
        _JOINING,
        "another candidate responds although its Kubernetes node was reported as lost, a node fails a check, or the "
        "claim on the archive expires",
    ),
    Transition(_JOINING, _SUCCEEDED, "the members open the service before they are asked to"),
    Transition(
        _MEMBERS,
        _SUCCEEDED,
        "the service is open on a quorum of nodes",
        "the members vote and then submit recovery shares",
    ),
    Transition(_FENCING, _ABANDONED, _QUORUM_BACK),
    Transition(_RECOVERING, _ABANDONED, _QUORUM_BACK),
    Transition(_APPROVAL, _ABANDONED, _QUORUM_BACK),
    Transition(_JOINING, _ABANDONED, _NOT_VOTED),
    Transition(_MEMBERS, _ABANDONED, _NOT_VOTED),
    Transition(_FENCING, _SUPERSEDED, "a switchover is aborted", "abort the switchover"),
    Transition(_RECOVERING, _SUPERSEDED, _NEVER_OPENED),
    Transition(
        _APPROVAL,
        _SUPERSEDED,
        _NEVER_OPENED,
        "approve discarding that service if there is no proof that it was never opened",
    ),
    Transition(_JOINING, _SUPERSEDED, _LOST_AGAIN),
    Transition(_MEMBERS, _SUPERSEDED, _LOST_AGAIN),
)

_KNOWN = frozenset((transition.source, transition.target) for transition in TRANSITIONS)


def check(source: AttemptPhase | None, target: AttemptPhase | AttemptResult) -> None:
    """Raise UnknownTransition if the table does not allow this transition."""
    if (source, target) not in _KNOWN:
        raise UnknownTransition(f"A recovery attempt cannot move from {source or 'its start'} to {target}.")


@dataclass(frozen=True)
class AttemptState:
    """The phase of an attempt, and what it waits for in that phase."""

    phase: AttemptPhase
    reason: Reason | None = None
    message: str = ""
    token: str | None = None
    """The token that an administrator's decision must contain, if a decision is required."""
    possible_loss: list[str] | None = None
    """The possible loss to show to the administrator. None keeps the recorded value."""
