"""Candidates whose nodes never started, or gave up, and that a corrected spec makes anew.

The volumes are read as they were: a candidate writes to a generation of its own. A corrected spec counts as no try.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.domain.changes import Change, Mutable, Stop
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.outdated_pods import has_outdated_spec
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.spec_digests import pod_spec_digest

ANEW = "its node is made anew from the corrected spec"

_MAY_BE_OF_THE_SPEC = frozenset({CandidateResult.UNREACHABLE, CandidateResult.TIMED_OUT, CandidateResult.DAMAGED})


def retry_if_corrected(context: ReadOnlyContext, candidate: Mutable[Candidate]) -> list[Change]:
    """Let go of a candidate's node that the spec would make otherwise by now, so that another is planned."""
    record = context.status.node(candidate.node) if candidate.node is not None else None
    changes: list[Change] = [Stop(record, StopReason.REPLACED)] if record is not None else []
    if record is not None and has_outdated_spec(context, record):
        changes.append(
            Event("NodeReplaced", f"{record.name} had not started and the spec was corrected: it is made anew")
        )
    elif not _is_over(context, candidate, record):
        return []
    detach_node(candidate)
    candidate.tries = candidate.unstarted = 0
    candidate.aborts = None
    candidate.retry_at = context.now
    candidate.spec_digest = None
    candidate.result, candidate.detail, candidate.stage = CandidateResult.UNREACHABLE, ANEW, CandidateStage.DONE
    return changes


def _is_over(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord | None) -> bool:
    """Whether all its nodes so far are over that were made of what has been corrected since, and another may do better:
    none got so far, or the process itself gave up, which it may have done over its image or its command."""
    if candidate.result not in _MAY_BE_OF_THE_SPEC:
        return False
    if candidate.spec_digest in (None, pod_spec_digest(context.node_spec)):
        return False
    return record is None or (record.ended is not None and describe_ccf_failure(record.ended) is not None)


def detach_node(candidate: Mutable[Candidate]) -> None:
    """Forget the node of a candidate, for another follows."""
    candidate.node = candidate.generation = None
    candidate.started_at = candidate.progress_at = candidate.silent_since = candidate.read = None
    candidate.progress = 0
