"""Rules for fencing. A candidate starts on a volume only after every node that used it has provably terminated.

The operator stops a node of the old service only after that node had a chance to disprove the quorum loss. The node
must have reported its consensus state, or that it is still waiting to join. An unresponsive node keeps running, and its
volume is skipped. So does a node whose sync is stuck, until terminations have proven the loss.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult
from ccf_operator.api.node_status import LedgerHistory, NodeRecord, StopReason
from ccf_operator.api.spec import AccessMode, CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import ScrubFailure
from ccf_operator.domain.cluster.deletions import why_not_readable
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.nodes.durability import is_sync_stuck
from ccf_operator.domain.nodes.termination import prove_pod_termination
from ccf_operator.domain.nodes.unreported import unreported_state
from ccf_operator.domain.observation import MachineView, Observation, only_reads
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.quorum.survivors import read_survivor
from ccf_operator.domain.recovery.deferral import expects_deferral
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.volumes.snapshots import least_snapshot_of_candidates
from ccf_operator.model.durations import milliseconds

STOPPING = timedelta(seconds=60)
"""How long to wait for a stopping node in addition to the quorum loss window. Its grace period is 30 seconds."""

REPORTED_WITHIN = timedelta(seconds=2)
"""How long a termination can take to be reported. A kubelet checks its containers once a second."""

TRIES = 4
"""How many tries of one candidate the others wait for, if it fails for reasons other than its ledger."""


def candidates_to_fence(attempt: Attempt, now: datetime) -> list[Candidate]:
    """Return the candidates that have no node, are not excluded, and are due for their next try."""
    return [
        candidate
        for candidate in attempt.candidates
        if candidate.result is not CandidateResult.EXCLUDED
        and candidate.node is None
        and (candidate.retry_at is None or now >= candidate.retry_at)
    ]


def why_unusable(context: ReadOnlyContext, candidate: Candidate) -> str | None:
    """Return why a candidate's volume cannot be read, even if it is fenced."""
    return why_claim_differs(context, candidate) or why_not_readable(context, candidate.volume)


def nodes_to_fence(context: ReadOnlyContext, candidate: Candidate, loss: QuorumLoss) -> list[NodeRecord]:
    """Return the nodes that may be stopped now to free a candidate's volume. `loss` describes the old service."""
    unmarked = (record for record in context.status.nodes_on_volume(candidate.volume) if record.stop is None)
    return [record for record in unmarked if _may_stop(context, record, loss)]


def _may_stop(context: ReadOnlyContext, record: NodeRecord, loss: QuorumLoss) -> bool:
    if record.ended is not None:
        return True  # Only its pod is left.
    if not loss.permits_fencing:
        return False  # The service may still have a quorum.
    if is_sync_stuck(context, record) and not loss.proven:
        return False  # It may never exit, so stopping it would not prove the loss.
    if record.attempt is not None:
        return True  # It belongs to a recovery attempt, so it cannot disprove the loss of the old service.
    # A node that has reported its state has had its chance to disprove the loss.
    return read_survivor(context, record) is not None


def is_fenced(context: ReadOnlyContext, candidate: Candidate) -> bool:
    """Return whether nothing can write to a candidate's volume any more."""
    return not _running_nodes(context.status, candidate) and not _foreign_pods(context, candidate.volume)


def why_fencing_failed(context: ReadOnlyContext, candidate: Candidate, loss: QuorumLoss) -> str | None:
    """Return why the attempt no longer waits for a volume to be fenced, or None while it still waits.

    Before you call this, mark the nodes from `nodes_to_fence` to be stopped, because a marked node gets more time.
    """
    foreign = _foreign_pods(context, candidate.volume)
    if foreign and _waited(context.attempt, context.now) > context.spec.recovery.quorum_loss_window + STOPPING:
        return f"Pods that are not in the status may be writing to the volume: {', '.join(foreign)}."
    if not loss.proven:
        return None  # The proof may still need the termination of these nodes.
    for record in _running_nodes(context.status, candidate):
        if is_termination_overdue(context, candidate, record):
            state = unreported_state(record, context.pod(record)) or "There is no proof that it has terminated."
            return join_sentences(f"Node {record.name} may still be running.", state)
    return None


def _running_nodes(status: NetworkStatus, candidate: Candidate) -> list[NodeRecord]:
    return [record for record in status.nodes_on_volume(candidate.volume) if record.ended is None]


def revocably_fenced(context: ReadOnlyContext) -> Iterator[NodeRecord]:
    """Yield the old service's nodes that are marked for fencing but whose pods are not being deleted yet.

    If the quorum loss is no longer certain, the operator can remove the mark and keep these nodes running.
    """
    for record in context.status.live_nodes():
        pod = context.pod(record)
        if record.attempt is None and record.stop is StopReason.FENCED and pod is not None and not pod.deleting:
            yield record


def why_volume_stays_in_use(context: ReadOnlyContext, candidate: Candidate) -> str | None:
    """Return why waiting cannot free a candidate's volume, or None if waiting may help.

    Waiting does not help if the nodes on the volume are unresponsive or wait for their disk, or if the API server
    refuses to delete their pods. The result is always None for a candidate that already has a node or a result.
    """
    waited = _waited(context.attempt, context.now)
    if waited < REPORTED_WITHIN or candidate.result is not None or candidate.node is not None:
        return None
    running = _running_nodes(context.status, candidate)
    if not running or any(may_still_answer(context.observation, record) for record in running):
        return None
    if all(is_sync_stuck(context, record) for record in running):
        return f"The disk of node {running[0].name} hangs."
    if all(record.stop is None for record in running):
        return f"Node {running[0].name} is unresponsive."
    stuck = all(record.stop is None or _cannot_be_stopped(context.observation, record) for record in running)
    return f"Node {running[0].name} cannot be stopped." if stuck else None


def may_still_answer(observation: Observation, record: NodeRecord) -> bool:
    """Return whether a query to a node is still in progress and its answer could disprove the quorum loss.

    The operator waits for a slow node. It does not wait for a node that has terminated or whose query has timed out.
    """
    answers = observation.answers.get(record.name)
    return record.ended is None and answers is not None and answers.may_still_answer


def has_exhausted_tries(candidate: Candidate) -> bool:
    """Return whether a candidate has failed so often that the attempt no longer waits for its next try."""
    return candidate.tries >= TRIES


def is_next_node_awaited(candidate: Candidate) -> bool:
    """Return whether the other candidates wait for this candidate's next try.

    They do not wait if one of its nodes never started, or if it has used up its tries.
    """
    return candidate.unstarted == 0 and not has_exhausted_tries(candidate)


def why_claim_differs(context: ReadOnlyContext, candidate: Candidate) -> str | None:
    """Return why the PVC that holds a candidate's ledger is missing or was replaced, or None if it exists."""
    claim = context.observation.claims.get(candidate.volume)
    if claim is None:
        return "The PVC does not exist."
    if claim.uid == candidate.claim_uid:
        return None
    volume = context.status.volume(candidate.volume)
    return (volume.note if volume is not None else None) or "The PVC was replaced by another PVC with the same name."


def _foreign_pods(context: ReadOnlyContext, volume: str) -> list[str]:
    """Return the pods that may write to this volume, are not in the status, and have not provably terminated."""
    known = {record.name for record in context.status.nodes}
    return sorted(
        pod.name
        for pod in context.observation.pods.values()
        if pod.volume == volume
        and not only_reads(pod)
        and pod.name not in known
        and prove_pod_termination(None, pod, context.observation.machines, context.now) is None
    )


def history_for_candidate(
    status: NetworkStatus, attempt: Attempt, spec: CCFNetworkSpec, candidate: Candidate
) -> LedgerHistory:
    """Return which snapshots a candidate's next node may use, and how long it may compare ledger files.

    The node uses no snapshot if this candidate or the winner of an earlier attempt has failed with one. Another
    volume's failed scrub counts only if its node was in the service and the cause was not that disk.
    """
    compare_ms = _time_to_compare(status, spec, candidate)
    if candidate.failed_snapshot is not None:
        return LedgerHistory(compare_ms=compare_ms)
    broken = {it.name for it in status.volumes if it.check is not None and it.check.failure is ScrubFailure.DISK_ERROR}
    peers = {it.volume for it in attempt.candidates}.intersection(attempt.node_volumes.values()) - broken
    checks = (it.check for it in status.volumes if it.name in peers or it.name == candidate.volume)
    least = least_snapshot_of_candidates(status, spec, checks)
    if least is not None and attempt.undecryptable_seqnos:  # Even an early snapshot is worth using if it skips one.
        least = min(least, *attempt.undecryptable_seqnos)
    return LedgerHistory(least_snapshot=least, compare_ms=compare_ms)


def _time_to_compare(status: NetworkStatus, spec: CCFNetworkSpec, candidate: Candidate) -> int | None:
    """Return how many milliseconds `stage` may compare files.

    None means that it compares all files, because a comparer pod has failed or cannot mount the volume.
    """
    if candidate.compares_first or spec.storage.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        return None
    return 0 if expects_deferral(status, spec, candidate) else milliseconds(spec.recovery.compare_before_start)


def is_termination_overdue(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> bool:
    """Return whether the attempt should stop waiting for the node `record` on a candidate's volume to terminate.

    It stops waiting if the Kubernetes node is not ready, or after a time limit. The limit normally counts from the
    start of the attempt. For one of the attempt's own nodes, it counts from when the candidate's next try is due. If
    the node terminates later, its volume can still be fenced and recovered.
    """
    if is_machine_down(context.observation.machines, record):
        return True
    time_limit = context.spec.recovery.quorum_loss_window + (STOPPING if record.stop is not None else timedelta())
    waited = _waited(context.attempt, context.now)
    if record.attempt == context.attempt.number and candidate.retry_at is not None:
        waited = min(waited, context.now - candidate.retry_at)
    return waited > time_limit and not _cannot_be_stopped(context.observation, record)


def _cannot_be_stopped(observation: Observation, record: NodeRecord) -> bool:
    """Return whether the API server refuses to delete a node's pod, so that the node got no signal to stop."""
    return record.stop is not None and observation.refusal(DeletePod, of=record.pod_name) is not None


def _waited(attempt: Attempt, now: datetime) -> timedelta:
    return now - (attempt.timeline.proven_at or now)


def is_machine_down(machines: Mapping[str, MachineView] | None, record: NodeRecord) -> bool:
    """Return whether the Kubernetes node of a CCF node is known not to be ready."""
    if record.machine is None or machines is None:
        return False
    machine = machines.get(record.machine.name)
    return machine is not None and not machine.ready


def bystanders(context: ReadOnlyContext) -> Iterator[NodeRecord]:
    """Yield the responding joiners of the lost service whose volumes are not candidates.

    Their volumes hold no ledger to recover, so the operator stops them only to free capacity on their Kubernetes nodes.
    """
    volumes = {candidate.volume for candidate in context.attempt.candidates}
    for record in context.status.live_nodes():
        if record.attempt is None and record.volume not in volumes and context.answers(record) is not None:
            yield record
