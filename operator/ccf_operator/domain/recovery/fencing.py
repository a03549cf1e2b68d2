"""Fencing: a candidate starts on a volume only when every node that ever used it has provably ended.

A node of the old service is stopped only after it has had its chance to contradict the loss: it has reported its
consensus state, or that it is still waiting to join. An unresponsive node keeps running, and its volume is skipped.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult
from ccf_operator.api.node_status import LedgerHistory, NodeRecord, StopReason
from ccf_operator.api.spec import AccessMode, CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.cluster.deletions import why_not_readable
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.membership.ledger_history import least_snapshot_of_candidates
from ccf_operator.domain.nodes.termination import prove_pod_termination
from ccf_operator.domain.nodes.unreported import unreported_state
from ccf_operator.domain.observation import MachineView, Observation, only_reads
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.quorum.survivors import read_survivor
from ccf_operator.model.durations import milliseconds

STOPPING = timedelta(seconds=60)
"""How long a node that was told to stop is waited for beyond the quorum-loss window; its grace period is 30 s."""

REPORTED_WITHIN = timedelta(seconds=2)
"""How long the report of an end may be under way: a kubelet looks at its containers once a second."""

TRIES = 4
"""Nodes of one candidate that the others wait for, where something else than its ledger ends them."""


def candidates_to_fence(attempt: Attempt, now: datetime) -> list[Candidate]:
    """Those that have no node, are not excluded, and whose next try is due."""
    return [
        candidate
        for candidate in attempt.candidates
        if candidate.result is not CandidateResult.EXCLUDED
        and candidate.node is None
        and (candidate.retry_at is None or now >= candidate.retry_at)
    ]


def why_unusable(context: ReadOnlyContext, candidate: Candidate) -> str | None:
    """Return why a candidate's volume cannot be read, even if it is fenced."""
    return not_its_claim(context, candidate) or why_not_readable(context, candidate.volume)


def nodes_to_fence(context: ReadOnlyContext, candidate: Candidate, loss: QuorumLoss) -> list[NodeRecord]:
    """Return the nodes that may be stopped now to free a candidate's volume. `loss` describes the old service."""

    def may_stop(record: NodeRecord) -> bool:
        if record.ended is not None:
            return True
        return loss.permits_fencing and (record.attempt is not None or read_survivor(context, record) is not None)

    return [
        record
        for record in context.status.nodes_on_volume(candidate.volume)
        if record.stop is None and may_stop(record)
    ]


def is_fenced(context: ReadOnlyContext, candidate: Candidate) -> bool:
    """Return whether nothing can write to a candidate's volume any more."""
    return not _running_nodes(context.status, candidate) and not _foreign_pods(context, candidate.volume)


def why_fencing_failed(context: ReadOnlyContext, candidate: Candidate, loss: QuorumLoss) -> str | None:
    """Return why the attempt no longer waits for a volume that is not fenced.

    Record the stops of `nodes_to_fence` first, because a node that was told to stop gets more time.
    """
    foreign = _foreign_pods(context, candidate.volume)
    if foreign and _waited(context.attempt, context.now) > context.spec.recovery.quorum_loss_window + STOPPING:
        return f"pods that are not on record may write to it: {', '.join(foreign)}"
    running = _running_nodes(context.status, candidate)
    if loss.proven and (hopeless := [r for r in running if is_hopeless(context, candidate, r)]):
        state = unreported_state(hopeless[0], context.pod(hopeless[0])) or "its end is not proven"
        return f"{hopeless[0].name} may still run: {state}"
    return None


def _running_nodes(status: NetworkStatus, candidate: Candidate) -> list[NodeRecord]:
    return [record for record in status.nodes_on_volume(candidate.volume) if record.ended is None]


def revocably_fenced(context: ReadOnlyContext) -> Iterator[NodeRecord]:
    """Nodes that are to be fenced, and whose end Kubernetes was not asked for yet: they can still be spared."""
    for record in context.status.live_nodes():
        pod = context.pod(record)
        if record.attempt is None and record.stop is StopReason.FENCED and pod is not None and not pod.deleting:
            yield record


def why_never_free(context: ReadOnlyContext, candidate: Candidate) -> str | None:
    """Return why waiting cannot free the volume of a candidate that has no node and no result yet."""
    waited = _waited(context.attempt, context.now)
    if waited < REPORTED_WITHIN or candidate.result is not None or candidate.node is not None:
        return None
    running = _running_nodes(context.status, candidate)
    if not running or any(may_yet_testify(context.observation, record) for record in running):
        return None
    if all(record.stop is None for record in running):
        return f"{running[0].name} is silent"
    stuck = all(record.stop is None or _cannot_be_stopped(context.observation, record) for record in running)
    return f"{running[0].name} cannot be ended" if stuck else None


def may_yet_testify(observation: Observation, record: NodeRecord) -> bool:
    """Whether a node whose end is not proven is being asked, and may yet contradict a loss: however slow, it is heard.

    One that has had its full time and said nothing is silent, and is waited for by nobody.
    """
    answers = observation.answers.get(record.name)
    return record.ended is None and answers is not None and answers.may_yet_testify


def is_spent(candidate: Candidate) -> bool:
    """Whether so many nodes of a candidate were ended that what follows is decided without the next."""
    return candidate.tries >= TRIES


def is_next_node_awaited(candidate: Candidate) -> bool:
    """Whether the others wait for a candidate once more: not after a node that never started, nor once it is spent."""
    return candidate.unstarted == 0 and not is_spent(candidate)


def not_its_claim(context: ReadOnlyContext, candidate: Candidate) -> str | None:
    """Why a candidate's claim is not the one whose ledger was to be recovered; None: it is."""
    claim = context.observation.claims.get(candidate.volume)
    if claim is None:
        return "its claim is not there"
    if claim.uid == candidate.claim_uid:
        return None
    volume = context.status.volume(candidate.volume)
    return (volume.note if volume is not None else None) or "another claim of its name is there"


def _foreign_pods(context: ReadOnlyContext, volume: str) -> list[str]:
    """Pods of this volume that the status knows nothing of and whose end is not proven."""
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
    """What is planned for the next node of a candidate: no snapshot, once it or a winner has failed with one."""
    compare_ms = _time_to_compare(spec, candidate)
    if candidate.failed_snapshot is not None:
        return LedgerHistory(compare_ms=compare_ms)
    volumes = {one.volume for one in attempt.candidates}
    checks = (it.check for it in status.volumes if it.name in volumes)
    return LedgerHistory(least_snapshot=least_snapshot_of_candidates(status, spec, checks), compare_ms=compare_ms)


def _time_to_compare(spec: CCFNetworkSpec, candidate: Candidate) -> int | None:
    """Milliseconds for which `stage` compares; None: to the end, for no pod beside it is to be relied on."""
    if candidate.compares_first or spec.storage.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        return None
    return milliseconds(spec.recovery.compare_before_start)


def is_hopeless(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> bool:
    """Whether a node's end is not waited for any longer; should it come, its volume is fenced after all.

    One of this attempt, in whose place another is to come, was told to stop when that was decided, and not before.
    """
    if _machine_is_down(context.observation.machines, record):
        return True
    patience = context.spec.recovery.quorum_loss_window + (STOPPING if record.stop is not None else timedelta())
    waited = _waited(context.attempt, context.now)
    if record.attempt == context.attempt.number and candidate.retry_at is not None:
        waited = min(waited, context.now - candidate.retry_at)
    return waited > patience and not _cannot_be_stopped(context.observation, record)


def _cannot_be_stopped(observation: Observation, record: NodeRecord) -> bool:
    """Whether the API server refuses to end its pod: then it has not been told to stop."""
    return record.stop is not None and observation.refusal(DeletePod, of=record.name) is not None


def _waited(attempt: Attempt, now: datetime) -> timedelta:
    return now - (attempt.timeline.proven_at or now)


def _machine_is_down(machines: Mapping[str, MachineView] | None, record: NodeRecord) -> bool:
    if record.machine is None or machines is None:
        return False
    machine = machines.get(record.machine.name)
    return machine is not None and not machine.ready


def bystanders(context: ReadOnlyContext) -> Iterator[NodeRecord]:
    """Joiners of the lost service, on volumes that hold none of its ledger: they only keep machines from others."""
    volumes = {candidate.volume for candidate in context.attempt.candidates}
    for record in context.status.live_nodes():
        if record.attempt is None and record.volume not in volumes and context.answers(record) is not None:
            yield record
