"""Steps that fence the volumes of a recovery attempt and start a candidate on each fenced volume.

`recovery/fencing.py` has the rules: which nodes may be stopped, when a volume is fenced, and when to stop waiting.
"""

from ccf_operator.api.attempt_status import Candidate, VolumeSnapshotState
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import Command, StopReason
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.image_refusals import may_start_candidate
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.recovery import fencing
from ccf_operator.domain.recovery.volume_snapshots import updated_volume_snapshot
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.steps import candidate_changes


def start_candidates(draft: Draft, loss: QuorumLoss) -> None:
    """Stop the nodes on each candidate's volume, and start the candidates whose volumes are fenced."""
    for candidate in fencing.candidates_to_fence(draft.attempt, draft.now):
        if (why := fencing.why_unusable(draft, candidate)) is not None:
            _give_up(draft, candidate, why)  # Stopping its old node would gain nothing.
            continue
        _stop_volume_users(draft, candidate, loss)
        if fencing.is_fenced(draft, candidate):
            _start_candidate(draft, candidate)
        elif (why := fencing.why_fencing_failed(draft, candidate, loss)) is not None:
            _give_up(draft, candidate, why)
    if loss.permits_fencing and not draft.observation.namespace_terminating:
        for record in fencing.bystanders(draft):
            draft.stop_node(record, StopReason.FENCED)


def _stop_volume_users(draft: Draft, candidate: Candidate, loss: QuorumLoss) -> None:
    for record in fencing.nodes_to_fence(draft, candidate, loss):
        is_running = record.ended is None
        draft.stop_node(record, StopReason.FENCED, stop_serving=is_running)
        if is_running:
            message = (
                f"Recovery attempt {draft.attempt.number} is stopping node {record.name} to free volume "
                f"{candidate.volume}."
            )
            draft.add(Event(EventReason.FENCING, message))


def _start_candidate(draft: Draft, candidate: Candidate) -> None:
    """Plan the node of a fenced candidate, after the VolumeSnapshot if the spec requests one."""
    snapshot, requests = updated_volume_snapshot(draft, candidate)
    candidate.volume_snapshot = snapshot
    draft.add(*requests)
    if snapshot is not None and snapshot.state is VolumeSnapshotState.PENDING:
        candidate_changes.await_volume_snapshot(candidate)
        return
    volume = draft.status.volume(candidate.volume)
    if volume is None or not may_start_candidate(draft):
        return
    record = new_node(draft, volume, Command.RECOVER, draft.node_spec)
    record.attempt, record.service_certificate = draft.attempt.number, draft.attempt.base_certificate
    record.history = fencing.history_for_candidate(draft.status, draft.attempt, draft.spec, candidate)
    record.tries = candidate.unstarted
    candidate_changes.attach_node(candidate, record, draft.now)
    draft.add_node(record, volume)


def skip_if_unresponsive(draft: Draft, candidate: Candidate) -> None:
    """Skip a volume that waiting cannot free. Call this only if the other candidates hold all committed data."""
    if (why := fencing.why_volume_stays_in_use(draft, candidate)) is not None:
        _give_up(draft, candidate, f"{why} The other volumes hold all committed data.")


def _give_up(draft: Draft, candidate: Candidate, why: str) -> None:
    """Mark a candidate as unreachable. Only its first result causes an event."""
    if candidate.result is None:
        draft.add(
            Event(
                EventReason.CANDIDATE_RESULT,
                join_sentences(
                    f"In recovery attempt {draft.attempt.number}, the result for volume {candidate.volume} is "
                    "Unreachable.",
                    why,
                ),
                warning=True,
            )
        )
    candidate_changes.give_up(candidate, why)
