"""The conditions of decisions that the status alone settles. Each function returns why a decision is refused, or None.

The operator refuses a decision for these reasons, and the plugin does not offer it. The operator can still refuse a
decision that passes, because it also checks the token, the cluster and the nodes' answers.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, Start
from ccf_operator.api.decision import Action, RefusedDecision
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.nodes.signs_of_life import describe_signs_of_life, nodes_seen_alive
from ccf_operator.domain.recovery.recovered_network import allows_acceptance
from ccf_operator.domain.recovery.tokens import attempt_token
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.status_repair.stale_status import describe_evidence

NO_ATTEMPT = "No recovery attempt is in progress."
NOT_PAUSED = "Recovery is not paused."
NEVER_OPEN = "The service has never been open, so there is nothing to recover."


def refuse_if(why: str | None) -> None:
    """Raise RefusedDecision if there is a reason."""
    if why is not None:
        raise RefusedDecision(why)


def why_refused(status: NetworkStatus, network_uid: str, action: Action, now: datetime) -> str | None:
    """Return why the status rules out an action, even with the current token. An Abort here names no nodes."""
    if (why := why_not_decide(status, action)) is not None:
        return why
    attempt = status.attempt
    match action:
        case Action.START | Action.SWITCHOVER:
            return why_not_start(status)
        case Action.RESUME:
            return NOT_PAUSED if status.paused is None else None
        case Action.ABORT if status.is_standby and status.promotion is not None:
            return None  # `status.archive.abortToken` shows whether the failover can be aborted.
        case Action.ABORT if status.start is not None:
            return why_not_cancel_start(status.start)
        case Action.ABORT | Action.APPROVE | Action.EXCLUDE | Action.PIN if attempt is None:
            return NO_ATTEMPT
        case Action.ABORT if attempt is not None:
            return _why_not_abort_attempt(attempt, now)
        case Action.APPROVE if attempt is not None:
            return why_not_approve(attempt, network_uid)
        case Action.EXCLUDE | Action.PIN if attempt is not None:
            return why_choice_is_final(attempt)
        case _:
            return None


def why_not_decide(status: NetworkStatus, action: Action, *, names_nodes: bool = False) -> str | None:
    """Return why the network accepts no decision of this kind, whatever its recovery is doing.

    A decision on an outdated status may be based on wrong information. Only those that help to resolve it are allowed.
    """
    if status.restore_drill is not None:
        return "This network is a restore drill, which accepts no decisions."
    if action is Action.ADOPT and (alive := describe_signs_of_life(status)):  # An adoption discards their records.
        return join_sentences(alive, "Stop them, and name them in an Abort decision first.")
    if status.outdated is None or action in (Action.ADOPT, Action.IGNORE) or names_nodes:
        return None
    evidence = describe_evidence(status.outdated.evidence)
    return join_sentences("The operator changed no node, because the status is outdated.", evidence)


def why_not_start(status: NetworkStatus) -> str | None:
    if status.is_superseded:
        return "Another site has taken the service over, so this site cannot recover it."
    if status.attempt is not None:
        return f"Recovery attempt {status.attempt.number} is already in progress."
    if status.start is not None:
        return f"Decision {status.start.decision} has already started attempt {status.start.attempt}."
    service = status.service
    if service.opened_at is None or service.public_key is None or service.certificate is None:
        return NEVER_OPEN
    return None


def why_not_cancel_start(start: Start) -> str | None:
    if start.ending_since is None:
        return None
    return (
        f"The pods are already being deleted, and Kubernetes cannot undo that. Attempt {start.attempt} begins "
        "when the nodes have terminated. You can abort it then."
    )


def why_not_approve(attempt: Attempt, network_uid: str) -> str | None:
    if attempt.winner is not None and attempt.reason is Reason.TWO_SERVICES:
        return None
    if attempt.claim is not None and attempt.reason is Reason.ARCHIVE_UNREACHABLE:
        return None
    return why_not_approve_choice(attempt, network_uid)


def why_not_approve_choice(attempt: Attempt, network_uid: str) -> str | None:
    """Return why the attempt offers no choice of a ledger for approval."""
    if (why := why_choice_is_final(attempt)) is not None:
        return why
    if attempt.phase is not AttemptPhase.AWAITING_APPROVAL:
        return f"Attempt {attempt.number} is not waiting for approval. Its phase is {attempt.phase.value}."
    if attempt.token == attempt_token(network_uid, attempt):
        return join_sentences("There is nothing to approve.", attempt.message)
    return None


def why_choice_is_final(attempt: Attempt) -> str | None:
    if attempt.winner is not None:
        return f"Attempt {attempt.number} has already chosen volume {attempt.winner.volume}."
    if attempt.is_handing_over:
        return f"Attempt {attempt.number} is already handing its ledger over. You can only abort it."
    return None


def _why_not_abort_attempt(attempt: Attempt, now: datetime) -> str | None:
    """`leaderless_since` stands in for the primary's answer, which the operator reads when it judges the decision."""
    if attempt.winner is None or attempt.reason is Reason.TWO_SERVICES:
        return None
    is_accepted = allows_acceptance(attempt, now, has_primary=attempt.leaderless_since is None)
    return describe_acceptance(attempt) if is_accepted else None


def describe_acceptance(attempt: Attempt) -> str:
    """Return why an attempt cannot be aborted once the members may have accepted its service."""
    return (
        f"The members may already have accepted the service that attempt {attempt.number} recovered. Aborting now "
        "could destroy an open service."
    )


def why_not_name_nodes(status: NetworkStatus, names: Sequence[str]) -> str | None:
    """Return why an Abort decision cannot name these nodes as stopped."""
    if status.attempt is not None and status.attempt.reason is Reason.TWO_SERVICES:
        return "Two services may exist. Choose one with an Approve decision, or an Abort decision that names no nodes."
    alive = [record.name for record in nodes_seen_alive(status)]
    if others := [name for name in names if name not in alive]:
        choices = f"You can name only these: {', '.join(alive)}." if alive else "No node needs to be named."
        return f"The status has no aliveEvidence for these nodes: {', '.join(others)}. {choices}"
    return None
