"""Builds the tokens that tie a CCFRecoveryDecision to one specific situation.

Every token depends on the UID of the CCFNetwork, so it is invalid for a network that is recreated with the same name.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.nodes.signs_of_life import nodes_seen_alive
from ccf_operator.domain.recovery.data_loss.findings import LossAssessment
from ccf_operator.domain.recovery.ranking import best_candidate, replays_undecryptable_entry
from ccf_operator.model.digests import digest


def attempt_token(uid: str, attempt: Attempt) -> str:
    """Return the token that identifies an attempt in all of its phases: `<number>-<digest>`."""
    return numbered_token(uid, attempt.number, attempt.base_service)


def numbered_token(uid: str, number: int, service: str) -> str:
    """Return the token of the attempt with this number, which may not have begun yet."""
    return f"{number}-{_digest(uid, number, service)}"


def recovery_token(uid: str, next_attempt: int, service: str) -> str:
    """Return the token that starts the next recovery of a service, and no later one: `start-<digest>`."""
    return f"start-{_digest(uid, next_attempt, service)}"


def choice_token(uid: str, attempt: Attempt, assessment: LossAssessment) -> str:
    """Return the token that covers an attempt, its best candidate, and the exact possible data loss."""
    best = best_candidate(attempt)
    what = [best.volume, best.tx_id] if best is not None else []
    if best is not None and replays_undecryptable_entry(attempt, best):
        what.append("retry")  # A candidate that restarts without its snapshot is another choice.
    return f"{attempt_token(uid, attempt)}-{_digest(what, assessment.canonical())}"


def two_services_token(uid: str, attempt: Attempt, recovered: str) -> str:
    """Return the token for the choice between the old service, which has returned, and the recovered service."""
    return f"{attempt_token(uid, attempt)}-{_digest('two services', recovered)}"


def waiver_token(uid: str, attempt: Attempt) -> str:
    """Return the token that lets an attempt continue although its latest claim on the archive has failed."""
    since = int(attempt.claim.since.timestamp()) if attempt.claim is not None else None
    return f"{attempt_token(uid, attempt)}-{_digest('unclaimed', since)}"


def pause_token(uid: str, attempt: int) -> str:
    """Return the token that resumes recovery after an administrator aborted this attempt."""
    return f"paused-{_digest(uid, attempt)}"


def stopped_nodes_token(uid: str, status: NetworkStatus) -> str:
    """Return the token that names stopped nodes: `stopped-<digest>`.

    It changes when an attempt begins or ends, and with each new sighting of a node, so it confirms no later evidence.
    No plain Abort accepts it. If an older CRD drops the names, the operator therefore refuses the decision.
    """
    attempt = status.attempt.number if status.attempt is not None else None
    sightings = sorted((record.name, record.sightings) for record in nodes_seen_alive(status))
    return f"stopped-{_digest(uid, attempt, status.counters.next_attempt, sightings)}"


def token_belongs_to_attempt(token: str, attempt: Attempt, uid: str) -> bool:
    """Return whether this attempt issued the token, in any of its phases."""
    own = attempt_token(uid, attempt)
    return token == own or token.startswith(f"{own}-")


def _digest(*parts: object) -> str:
    return digest(parts, length=8)
