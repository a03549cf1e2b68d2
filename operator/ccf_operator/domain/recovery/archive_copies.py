"""Finds the candidates whose ledger was copied from the archive instead of being written by a node."""

from __future__ import annotations

from ccf_operator.api.attempt_status import Attempt, Candidate
from ccf_operator.api.status import NetworkStatus


def archive_copies(status: NetworkStatus, attempt: Attempt) -> list[str]:
    """Return the volumes of the candidates that were fetched, followed or restored from the archive."""
    return [candidate.volume for candidate in attempt.candidates if _is_archive_copy(status, candidate)]


def _is_archive_copy(status: NetworkStatus, candidate: Candidate) -> bool:
    # The lineage changes once a node has continued the copy, or has reused the volume.
    volume = status.volume(candidate.volume)
    return volume is not None and volume.archive_lineage == candidate.lineage
