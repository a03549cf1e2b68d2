"""Decides for which nodes that were seen alive the status and the plan advise an Abort that names them.

That decision aborts the attempt, so it is advised only if the recovery cannot continue without it. This changes no
evidence, and the operator accepts the decision for any node that was seen alive.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import Attempt, CandidateResult
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.nodes.signs_of_life import nodes_seen_alive
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.recovery.recovered_network import losers


def nodes_to_confirm(status: NetworkStatus) -> list[NodeRecord]:
    """Return the nodes that were seen alive, and whose termination the operator is waiting for."""
    alive, attempt = nodes_seen_alive(status), status.attempt
    if status.outdated is not None:  # Each of them prevents an adoption.
        return alive
    if attempt is None or attempt.to_site is not None:
        # The decision aborts nothing. Each of these nodes can prevent the proof of a quorum loss, or a handover.
        return [record for record in alive if not status.is_removed(record)]
    return [
        record
        for record in alive
        if _prevents_proof_of_loss(status, attempt, record)
        or _is_awaited_loser(status, attempt, record)
        or _holds_needed_volume(attempt, record)
    ]


def _prevents_proof_of_loss(status: NetworkStatus, attempt: Attempt, record: NodeRecord) -> bool:
    if status.is_removed(record):
        return False
    if attempt.reason is Reason.LOSS_DOUBTED:
        return True
    if attempt.winner is not None:
        return False
    # The verdict follows new evidence only in a later reconcile.
    running = sum(other.node_id in attempt.configuration for other in status.live_nodes())
    return status.quorum.verdict is not Verdict.LOST or running >= majority(len(attempt.configuration))


def _is_awaited_loser(status: NetworkStatus, attempt: Attempt, record: NodeRecord) -> bool:
    return attempt.winner is not None and record in losers(status, attempt, attempt.winner)


def _holds_needed_volume(attempt: Attempt, record: NodeRecord) -> bool:
    """Return whether the attempt is blocked for a lack of ledgers, and cannot read the volume of this node."""
    may_lose_data = attempt.reason is Reason.APPROVAL_REQUIRED and bool(attempt.possible_loss)
    lacks_ledger = attempt.reason in (Reason.NOTHING_RECOVERED, Reason.MAY_HAVE_OPENED, Reason.LEDGER_UNDECRYPTABLE)
    if not may_lose_data and not lacks_ledger:
        return False
    settled = (CandidateResult.RECOVERED, CandidateResult.EXCLUDED)
    return any(one.volume == record.volume and one.result not in settled for one in attempt.candidates)
