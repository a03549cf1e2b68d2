"""The changes to a candidate's `result`, `stage` and `retry_at`. No other module assigns those fields.

Each function sets the fields that belong together. The steps that call them add the events and stop the nodes.
"""

from datetime import datetime

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage, Deferral
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.recovery.fencing import is_next_node_awaited
from ccf_operator.domain.recovery.results import Judgement


def await_volume_snapshot(candidate: Candidate) -> None:
    """Clear a result from before the volume was fenced. No one should approve a loss that this volume can prevent."""
    candidate.result, candidate.detail = None, None
    candidate.stage = CandidateStage.FENCING


def attach_node(candidate: Candidate, record: NodeRecord, now: datetime) -> None:
    """Give a candidate a newly planned node. Its earlier result stays unless the attempt waits for this node."""
    candidate.node, candidate.generation = record.name, record.generation
    candidate.spec_digest = record.spec_digest
    candidate.created_at, candidate.retry_at = now, None
    candidate.stage = CandidateStage.NOT_CREATED
    candidate.snapshot = candidate.read = candidate.compared = candidate.compared_at = None
    if is_next_node_awaited(candidate):
        candidate.result, candidate.detail = None, None


def enter_stage(candidate: Candidate, stage: CandidateStage) -> None:
    """Record how far a candidate's node has come."""
    candidate.stage = stage


def await_comparison(candidate: Candidate, now: datetime) -> None:
    """Withdraw the result of a candidate that has lost its second copy. It is judged again after its comparison."""
    candidate.deferral = Deferral.NO_SECOND_COPY
    candidate.result = None
    candidate.stage = CandidateStage.READING
    candidate.progress_at = now


def finish(candidate: Candidate, found: Judgement) -> None:
    """Record what a candidate's node has shown. This replaces all details of an earlier result."""
    _conclude(candidate, found.result, found.detail or None)
    candidate.out_of_memory, candidate.missing_bytes = found.out_of_memory, found.missing_bytes
    candidate.tx_id, candidate.create_tx_id = found.tx_id, found.create_tx_id
    candidate.service_certificate, candidate.service_key = found.service_certificate, found.service_key


def give_up(candidate: Candidate, why: str) -> None:
    """Stop waiting for a volume on which no node can start. The attempt still uses it if it is fenced later."""
    _conclude(candidate, CandidateResult.UNREACHABLE, why)
    candidate.retry_at = None


def exclude(candidate: Candidate, why: str) -> None:
    """Record that an administrator has excluded a candidate's volume."""
    _conclude(candidate, CandidateResult.EXCLUDED, why)
    candidate.retry_at = None


def detach_node(candidate: Candidate, *, retry_at: datetime | None) -> None:
    """Forget a candidate's node and its progress. The next node starts after `retry_at`, once the volume is fenced."""
    candidate.node = candidate.generation = None
    candidate.started_at = candidate.progress_at = candidate.silent_since = candidate.read = None
    candidate.progress = 0
    candidate.retry_at = retry_at


def replace_node(candidate: Candidate, now: datetime) -> None:
    """Forget a candidate's node, so that the next one starts without a delay.

    A candidate that was still awaited gets no result. Otherwise, a shorter ledger could win before this one is read.
    """
    detach_node(candidate, retry_at=now)
    candidate.stage = CandidateStage.FENCING if candidate.result is None else CandidateStage.DONE


def restart(candidate: Candidate, why: str, now: datetime) -> None:
    """Replace a candidate's node, and forget its failures."""
    replace_node(candidate, now)
    candidate.tries = candidate.unstarted = 0
    candidate.aborts = candidate.spec_digest = None
    if candidate.result is not None:
        _conclude(candidate, CandidateResult.UNREACHABLE, why)


def retry_sooner(candidate: Candidate, retry_at: datetime) -> None:
    """Move a scheduled retry to an earlier time."""
    candidate.retry_at = retry_at


def _conclude(candidate: Candidate, result: CandidateResult, detail: str | None) -> None:
    candidate.result, candidate.detail = result, detail
    candidate.stage = CandidateStage.DONE
