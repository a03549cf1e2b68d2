"""Decides which of the lost service's ledgers an attempt has read, and which it has not."""

from __future__ import annotations

from ccf_operator.api.attempt_status import ArchiveClaimState, Attempt, Candidate
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.recovery.data_loss.assessment import possible_voters
from ccf_operator.domain.recovery.ranking import recovered_candidates, surpassed_candidates


def old_nodes(status: NetworkStatus, attempt: Attempt) -> list[NodeRecord]:
    """Return the records of the lost service's nodes, including joiners that may have been trusted unobserved."""
    nodes = (record for record in status.nodes if not status.is_removed(record))
    return [record for record in nodes if record.attempt in (None, attempt.base_attempt)]


def unread_archive(attempt: Attempt) -> str | None:
    """Return a warning if the attempt does not know where the network's archive ends."""
    if attempt.claim is None or attempt.claim.state not in (ArchiveClaimState.FAILED, ArchiveClaimState.WAIVED):
        return None
    return "The archive could not be read. This recovery discards any later transactions in it."


def unverified_candidates(attempt: Attempt) -> list[Candidate]:
    """Return the candidates whose volumes are not known to hold an intact ledger of the service."""
    verified = (*recovered_candidates(attempt.candidates), *surpassed_candidates(attempt))
    return [candidate for candidate in attempt.candidates if candidate not in verified]


def has_read_every_ledger(status: NetworkStatus) -> bool:
    """Return whether every possible voter's ledger was verified, so that no returning volume can add to the result."""
    attempt = status.attempt
    if attempt is None or status.adopted is not None:  # Adopted volumes are copies, and later ones may exist.
        return False
    volumes = {candidate.volume for candidate in attempt.candidates}
    voters = possible_voters(attempt)
    has_all_volumes = bool(voters) and all(attempt.node_volumes.get(node) in volumes for node in voters)
    return has_all_volumes and not unverified_candidates(attempt) and unread_archive(attempt) is None
