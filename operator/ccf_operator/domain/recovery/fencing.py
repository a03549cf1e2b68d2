"""Fencing: a candidate starts on a volume only when every node that ever used it has provably ended.

A node of the old service is stopped only after it has had its chance to contradict the loss: it has reported its
consensus state, or that it is still waiting to join. An unresponsive node keeps running, and its volume is skipped.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage, VolumeSnapshotState
from ccf_operator.api.node_status import Command, LedgerHistory, NodeRecord, StopReason
from ccf_operator.api.spec import AccessMode
from ccf_operator.domain.changes import Change, Mutable, PlannedNode, Stop
from ccf_operator.domain.cluster.deletions import why_not_readable
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.membership.ledger_history import least_snapshot_of_candidates
from ccf_operator.domain.nodes.image_refusals import may_start_candidate
from ccf_operator.domain.nodes.new_records import new_node
from ccf_operator.domain.nodes.termination import prove_pod_termination
from ccf_operator.domain.nodes.unreported import unreported_state
from ccf_operator.domain.observation import only_reads
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.loss import QuorumLoss
from ccf_operator.domain.quorum.survivors import read_survivor
from ccf_operator.domain.recovery.volume_snapshots import updated_volume_snapshot
from ccf_operator.model.durations import milliseconds

STOPPING = timedelta(seconds=60)
"""How long a node that was told to stop is waited for beyond the quorum-loss window; its grace period is 30 s."""

REPORTED_WITHIN = timedelta(seconds=2)
"""How long the report of an end may be under way: a kubelet looks at its containers once a second."""

TRIES = 4
"""Nodes of one candidate that the others wait for, where something else than its ledger ends them."""


def candidates_to_fence(context: ReadOnlyContext) -> list[Candidate]:
    """Those that have no node, are not excluded, and whose next try is due."""
    return [
        candidate
        for candidate in context.attempt.candidates
        if candidate.result is not CandidateResult.EXCLUDED
        and candidate.node is None
        and (candidate.retry_at is None or context.now >= candidate.retry_at)
    ]


def stop_volume_users(context: ReadOnlyContext, candidate: Candidate, loss: QuorumLoss) -> Iterator[Change]:
    """The nodes that go to free a candidate's volume. `loss` is of the service being recovered."""
    if _why_of_no_use(context, candidate) is not None:
        return  # its old node is not ended for nothing
    for record in context.nodes_on_volume(candidate.volume):
        if record.stop is not None:
            continue
        if record.ended is not None:
            yield Stop(record, StopReason.FENCED)
        elif loss.permits_fencing and (record.attempt is not None or read_survivor(context, record) is not None):
            yield Stop(record, StopReason.FENCED, ends_serving=True)
            yield Event(
                "Fencing", f"attempt {context.attempt.number}: stopping {record.name} to free {candidate.volume}"
            )


def start_if_fenced(context: ReadOnlyContext, candidate: Mutable[Candidate], loss: QuorumLoss) -> list[Change]:
    """Plan a candidate's node if nobody can write to its volume any more; give it up if that is waited for in vain.

    The stops of `stop_volume_users` must be on record: a node that was told to stop is given longer.
    """
    if (why := _why_of_no_use(context, candidate)) is not None:
        return _give_up_candidate(candidate, why)
    running = [record for record in context.nodes_on_volume(candidate.volume) if record.ended is None]
    foreign = _foreign_pods(context, candidate.volume)
    if not running and not foreign:
        snapshot = updated_volume_snapshot(context, candidate)
        candidate.volume_snapshot = snapshot.value
        if snapshot.value is None or snapshot.value.state is not VolumeSnapshotState.PENDING:
            return [*snapshot.changes, *_plan_candidate(context, candidate)]
        # It may have been given up before it was fenced: nobody is to approve a loss that it can still prevent.
        candidate.result, candidate.detail, candidate.stage = None, None, CandidateStage.FENCING
        return [*snapshot.changes]
    if foreign and _waited(context) > context.spec.recovery.quorum_loss_window + STOPPING:
        return _give_up_candidate(candidate, f"pods that are not on record may write to it: {', '.join(foreign)}")
    if loss.proven and (hopeless := [r for r in running if is_hopeless(context, candidate, r)]):
        state = unreported_state(hopeless[0], context.pod(hopeless[0])) or "its end is not proven"
        return _give_up_candidate(candidate, f"{hopeless[0].name} may still run: {state}")
    return []


def _why_of_no_use(context: ReadOnlyContext, candidate: Candidate) -> str | None:
    return not_its_claim(context, candidate) or why_not_readable(context, candidate.volume)


def revocably_fenced(context: ReadOnlyContext) -> Iterator[NodeRecord]:
    """Nodes that are to be fenced, and whose end Kubernetes was not asked for yet: they can still be spared."""
    for record in context.live_nodes():
        pod = context.pod(record)
        if record.attempt is None and record.stop is StopReason.FENCED and pod is not None and not pod.deleting:
            yield record


def skip_if_silent(context: ReadOnlyContext, candidate: Mutable[Candidate]) -> list[Change]:
    """Give up a volume whose nodes have not answered and so were not told to stop: no longer wait can be of use.

    To be called when the other candidates show that nothing is missing without it.
    """
    if _waited(context) < REPORTED_WITHIN or candidate.result is not None or candidate.node is not None:
        return []
    why = _why_never_free(context, candidate)
    return _give_up_candidate(candidate, f"{why}, and the others hold all that was committed") if why else []


def _why_never_free(context: ReadOnlyContext, candidate: Candidate) -> str | None:
    """Why no wait frees a candidate's volume of the nodes that run on it; None: one may, or it is free."""
    running = [record for record in context.nodes_on_volume(candidate.volume) if record.ended is None]
    if not running or any(may_yet_testify(context, record) for record in running):
        return None
    if all(record.stop is None for record in running):
        return f"{running[0].name} is silent"
    stuck = all(record.stop is None or _cannot_be_stopped(context, record) for record in running)
    return f"{running[0].name} cannot be ended" if stuck else None


def may_yet_testify(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a node whose end is not proven is being asked, and may yet contradict a loss: however slow, it is heard.

    One that has had its full time and said nothing is silent, and is waited for by nobody.
    """
    answers = context.observation.answers.get(record.name)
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


def _plan_candidate(context: ReadOnlyContext, candidate: Mutable[Candidate]) -> list[Change]:
    attempt = context.attempt
    volume = context.status.volume(candidate.volume)
    if volume is None or not may_start_candidate(context):
        return []
    record = new_node(context, volume, Command.RECOVER, context.node_spec)
    record.attempt, record.service_certificate = attempt.number, attempt.base_certificate
    record.history = history_for_candidate(context, candidate)
    candidate.node, candidate.generation, candidate.snapshot = record.name, record.generation, None
    candidate.created_at, candidate.retry_at = context.now, None
    candidate.stage, candidate.read = CandidateStage.NOT_CREATED, None
    candidate.compared = candidate.compared_at = None
    candidate.spec_digest, record.tries = record.spec_digest, candidate.unstarted
    if is_next_node_awaited(candidate):
        candidate.result, candidate.detail = None, None
    return [PlannedNode(record, volume)]


def history_for_candidate(context: ReadOnlyContext, candidate: Candidate) -> LedgerHistory:
    """What is planned for the next node of a candidate: no snapshot, once it or a winner has failed with one."""
    compare_ms = _time_to_compare(context, candidate)
    if candidate.failed_snapshot is not None:
        return LedgerHistory(compare_ms=compare_ms)
    volumes = {one.volume for one in context.attempt.candidates}
    checks = (it.check for it in context.status.volumes if it.name in volumes)
    return LedgerHistory(least_snapshot=least_snapshot_of_candidates(context, checks), compare_ms=compare_ms)


def _time_to_compare(context: ReadOnlyContext, candidate: Candidate) -> int | None:
    """Milliseconds for which `stage` compares; None: to the end, for no pod beside it is to be relied on."""
    if candidate.compares_first or context.spec.storage.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        return None
    return milliseconds(context.spec.recovery.compare_before_start)


def is_hopeless(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> bool:
    """Whether a node's end is not waited for any longer; should it come, its volume is fenced after all.

    One of this attempt, in whose place another is to come, was told to stop when that was decided, and not before.
    """
    if _machine_is_down(context, record):
        return True
    patience = context.spec.recovery.quorum_loss_window + (STOPPING if record.stop is not None else timedelta())
    waited = _waited(context)
    if record.attempt == context.attempt.number and candidate.retry_at is not None:
        waited = min(waited, context.now - candidate.retry_at)
    return waited > patience and not _cannot_be_stopped(context, record)


def _cannot_be_stopped(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether the API server refuses to end its pod: then it has not been told to stop."""
    return record.stop is not None and context.refusal(DeletePod, of=record.name) is not None


def _waited(context: ReadOnlyContext) -> timedelta:
    return context.now - (context.attempt.timeline.proven_at or context.now)


def _machine_is_down(context: ReadOnlyContext, record: NodeRecord) -> bool:
    if record.machine is None or context.observation.machines is None:
        return False
    machine = context.observation.machines.get(record.machine.name)
    return machine is not None and not machine.ready


def _give_up_candidate(candidate: Mutable[Candidate], why: str) -> list[Change]:
    """People are told only the first time."""
    is_news = candidate.result is None
    candidate.result, candidate.detail, candidate.stage = CandidateResult.UNREACHABLE, why, CandidateStage.DONE
    candidate.retry_at = None
    return [Event("CandidateResult", f"{candidate.volume}: Unreachable: {why}", warning=True)] if is_news else []


def bystanders(context: ReadOnlyContext) -> Iterator[NodeRecord]:
    """Joiners of the lost service, on volumes that hold none of its ledger: they only keep machines from others."""
    volumes = {candidate.volume for candidate in context.attempt.candidates}
    for record in context.live_nodes():
        if record.attempt is None and record.volume not in volumes and context.answers(record) is not None:
            yield record
