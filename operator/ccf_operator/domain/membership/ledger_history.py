"""This module plans how nodes start from a snapshot, and which node sends a joiner the ledger files that it lacks.

In an open service, a joiner gets a fresh snapshot, and uses it unless it finds little to copy. It uses an older
snapshot in only four cases: the ledger is long, the primary itself started from a snapshot and so refuses joiners that
start earlier (CCF facts §14.3), replaying an earlier service can abort the joiner (§14.7), or the joiner upgrades the
network to a CCF version that needs a snapshot (`ccf/versions/upgrades.py`).
"""

from __future__ import annotations

from collections.abc import Iterator, Set
from datetime import timedelta

from ccf_operator.api.attempt_status import Attempt, Deferral
from ccf_operator.api.node_status import Command, LedgerHistory, NodeRecord, StopReason
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import IN_A_SERVICE
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, SendHistory
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pods
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.image_versions import least_snapshot_of_joiners, safe_start_of_joiners
from ccf_operator.domain.membership.backfill import backfill_source, receiving_pod, source_in_turn
from ccf_operator.domain.membership.fresh_snapshots import fresh_snapshot_for_joiner
from ccf_operator.domain.observation import PodView, annotation_on
from ccf_operator.domain.protection.write_check import lacks_ledger
from ccf_operator.domain.quorum.service import is_pending
from ccf_operator.domain.quorum.unheard_by_primary import is_lost
from ccf_operator.domain.staging_pods import stage_report
from ccf_operator.domain.volumes.ledger_length import LedgerLength, ledger_length
from ccf_operator.domain.volumes.ledgers import damaged_volumes, is_known_damaged
from ccf_operator.domain.volumes.snapshots import least_snapshot, may_senders_fail
from ccf_operator.model import names
from ccf_operator.model.txid import TxID, recovered_tx_id

UNHEARD = timedelta(minutes=1)
"""How long the operator assumes that a joiner that has not responded yet will copy the whole ledger."""

_LACKS_ONLY_SECOND_COPY = (Deferral.AWAITING_SECOND_COPY, Deferral.NO_SECOND_COPY)


def length_at_primary(context: ReadOnlyContext, leader: NodeAnswers | None) -> LedgerLength:
    """Return the length of the ledger, including what the primary has just reported."""
    signed = leader.state.last_signed_seqno if leader is not None and leader.state is not None else 0
    return ledger_length(context.status, context.spec, signed)


def history_for_joiner(
    context: ReadOnlyContext, volume: VolumeRecord, target: NodeRecord, spec: CCFNetworkSpec
) -> LedgerHistory | None:
    """Return the history plan for a joiner of the primary `target`, or None if it copies the whole ledger."""
    planned = _plan_snapshot(context, target, spec)
    if planned is None:
        return None
    planned = _with_joined_service(context.status, volume, planned)
    if is_known_damaged(volume):
        return planned
    return _with_reused_ledger(context, volume, planned)


def _plan_snapshot(context: ReadOnlyContext, target: NodeRecord, spec: CCFNetworkSpec) -> LedgerHistory | None:
    """Return a plan that states which snapshots a joiner may start from, or None if it needs no snapshot."""
    answers, least = context.answers(target), least_snapshot(context.status, context.spec)
    if answers is None or answers.state is None:
        return None
    required = max(answers.state.startup_seqno, least_snapshot_of_joiners(spec, context.status))
    if (safe_start := safe_start_of_joiners(spec, context.status)) and least is not None:
        least = min(least, safe_start)
    # A joiner may become the primary. If it started from a snapshot, later joiners can depend on sender pods (rule 24).
    may_use_fresh = least is not None and (required > 0 or not may_senders_fail(context.status))
    fresh = fresh_snapshot_for_joiner(context, target) if may_use_fresh else None
    if required == 0 and (least is None or answers.state.last_signed_seqno < least):
        return LedgerHistory(fresh_snapshot=fresh) if fresh is not None else None
    return LedgerHistory(
        least_snapshot=required or least,
        # The primary should already have a snapshot that is at least this recent.
        recent_snapshot=max(safe_start, answers.state.last_signed_seqno - 2 * context.spec.snapshots.tx_count),
        required=required > 0,
        fresh_snapshot=fresh,
    )


def _with_joined_service(status: NetworkStatus, volume: VolumeRecord, planned: LedgerHistory) -> LedgerHistory:
    """Add the service that the node joins, and the TxID up to which the volume's ledger can be part of it."""
    winner = status.attempt.winner if status.attempt is not None else None
    if winner is not None:
        return planned.model_copy(update={"joins": winner.public_key, "until": winner.tx_id})
    until = None if _holds_current_ledger(status, volume) else _recovered_from(status.service)
    return planned.model_copy(update={"joins": status.service.public_key, "until": until})


def _with_reused_ledger(context: ReadOnlyContext, volume: VolumeRecord, planned: LedgerHistory) -> LedgerHistory:
    """Add the ledger on an undamaged volume. The plan names its service only if the joiner may rely on its files."""
    status = context.status
    planned = planned.model_copy(update={"lineage": list(volume.lineage or _annotated_lineage(context, volume))})
    if status.attempt is None and volume.continued_by == status.service.public_key and planned.until is not None:
        # This spare is scrubbed, so the joiner need not read all of it. Its snapshots belong to an earlier service.
        later = max(planned.least_snapshot or 0, planned.until.seqno + 1)
        if _is_snapshot_known(status, LedgerHistory(least_snapshot=later)):
            return planned.model_copy(update={"service": volume.service, "least_snapshot": later})
    if _holds_current_ledger(status, volume) and not _awaits_comparison(status.attempt, volume):
        return planned.model_copy(update={"service": volume.service})
    return planned


def _holds_current_ledger(status: NetworkStatus, volume: VolumeRecord) -> bool:
    """Return whether a volume holds the ledger of the running service, or of the service that is being recovered."""
    service = status.attempt.base_service if status.attempt is not None else status.service.public_key
    return service is not None and volume.service == service


def _awaits_comparison(attempt: Attempt | None, volume: VolumeRecord) -> bool:
    """Return whether this volume's candidate has not confirmed that its previously verified files are unchanged.

    A joiner must not rely on such files. An approval can choose the winner before that comparison has finished.
    A candidate that lacked only a second copy is an exception, because the winner has every file that a joiner reuses.
    """
    candidates = attempt.candidates if attempt is not None else ()
    waiting = (one for one in candidates if one.volume == volume.name and one.awaits_comparison)
    return any(one.compares_first or one.deferral not in _LACKS_ONLY_SECOND_COPY for one in waiting)


def _annotated_lineage(context: ReadOnlyContext, volume: VolumeRecord) -> list[int]:
    """Return the lineage that the PVC records. A rebuilt status has none for the spare of an earlier service."""
    claim = context.claim(volume.name)
    annotation = annotation_on(claim) if claim is not None else None
    return annotation.lineage if annotation is not None else []


def _recovered_from(service: ServiceStatus) -> TxID | None:
    """Return the last TxID that a service recovered from its predecessor, or None if there is none or it is unknown."""
    try:
        return recovered_tx_id(service.create_tx_id) if service.create_tx_id is not None else None
    except ValueError:
        return None


def file_sources(status: NetworkStatus, joiner: NodeRecord) -> list[NodeRecord]:
    """Return the nodes that a joiner may fetch files from, starting with its join target.

    Stopping nodes are included, because a losing candidate may have the only snapshot. A backfilled joiner has no
    ledger to verify a file against, so it uses only interfaces that the service has endorsed.
    """
    running = (it for it in status.current_nodes() if it.pod_ip is not None and it.absence is None)
    admitted = (it for it in running if it.command is not Command.JOIN or it.joined_at is not None)
    if joiner.backfill is not None:
        admitted = (it for it in admitted if it.join_port is not None and it.stop is not StopReason.LOSER)
    return sorted((it for it in admitted if it is not joiner), key=lambda it: it.name != joiner.join_target)


def may_fetch_snapshot(status: NetworkStatus, joiner: NodeRecord) -> bool:
    """Return whether a joiner may fetch a snapshot directly from a node, without a sender pod.

    Only a joiner that will be backfilled is restricted. A sender pod would check that the whole ledger fits on its
    volume. Without one, the joiner relies on the operator's estimate of the ledger size. That estimate is good enough
    only if it is at least the size measured by a scrub that covered 90% of the transactions.
    """
    if joiner.backfill is None:
        return True
    mark, least_bytes = status.high_water_mark, joiner.least_ledger_bytes or 0
    checks = (volume.check for volume in status.volumes if volume.check is not None)
    covered = (it.up_to.seqno for it in checks if it.up_to is not None and 0 < (it.ledger_bytes or 0) <= least_bytes)
    return mark is not None and any(10 * seqno >= 9 * mark.tx_id.seqno for seqno in covered)


def is_copying_long_ledger(context: ReadOnlyContext, target: NodeRecord) -> bool:
    """Return whether a joiner is copying a long ledger from the beginning. Other joiners wait until it has finished.

    The primary buffers in memory all entries that slow joiners have not received yet (CCF facts §14.5).
    """
    if not _must_copy_in_turn(context, context.answers(target)):
        return False
    return any(
        _copies(context, record) for record in context.status.current_nodes() if record.join_target == target.name
    )


def copying_joiners(context: ReadOnlyContext, leader: NodeAnswers, trusted: Set[str]) -> frozenset[str]:
    """Return the CCF node IDs of the joiners that copy a long ledger from the beginning, or will once they are trusted.

    This comes from the `stage` report, so a pending joiner counts even if it does not respond in this reconcile. A
    trusted joiner that does not respond to the operator or to the primary is left out, so that it blocks no other
    joiner.
    """
    if not _must_copy_in_turn(context, leader):
        return frozenset()
    if len(trusted) == 1 and length_at_primary(context, leader) is not LedgerLength.LONG:
        return frozenset()  # One disk holds every commit, so a mere doubt must not keep a second node out.
    coming = (it for it in context.status.live_nodes() if it.command is Command.JOIN and it.joined_at is None)
    acks = leader.consensus.acks if leader.consensus is not None else {}
    unheard = {node for node, ack in acks.items() if is_lost(ack)}
    staying = (it for it in coming if it.stop is None)
    counting = (
        it for it in staying if it.node_id not in trusted or (context.answers(it) and it.node_id not in unheard)
    )
    return frozenset(it.node_id for it in counting if it.node_id is not None and not _has_little_to_copy(context, it))


def _has_little_to_copy(context: ReadOnlyContext, joiner: NodeRecord) -> bool:
    """Return whether a joiner has a snapshot, or found the ledger short.

    The entries that a recovery's joiner has on its own volume do not count. The primary sends and buffers them anyway.
    """
    report = stage_report(context.pod(joiner))
    return report is not None and (report.snapshot is not None or report.short_ledger)


def _must_copy_in_turn(context: ReadOnlyContext, leader: NodeAnswers | None) -> bool:
    """Return whether the primary may lack the memory for two joiners that copy the whole ledger.

    A recovery has measured the ledger, because its candidates have read it and nothing is written before it opens.
    """
    if leader is None or leader.state is None:
        return False
    length = length_at_primary(context, leader)
    return length is LedgerLength.LONG or (length is LedgerLength.UNKNOWN and context.status.attempt is None)


def _copies(context: ReadOnlyContext, joiner: NodeRecord) -> bool:
    """Return whether a joiner is copying the whole ledger from the primary.

    A joiner that still waits to be trusted is not. One that has not responded is assumed to be copying for `UNHEARD`
    after it was planned, unless a snapshot is available to it.
    """
    if joiner.stop is not None or joiner.joined_at is not None or is_pending(context, joiner):
        return False
    if _has_little_to_copy(context, joiner):
        return False
    answers = context.answers(joiner)
    if answers is None or answers.state is None:
        finds_one = joiner.history is not None and _is_snapshot_known(context.status, joiner.history)
        return not finds_one and context.now - joiner.planned_at < UNHEARD
    return answers.state.state in IN_A_SERVICE and answers.state.startup_seqno == 0


def _is_snapshot_known(status: NetworkStatus, planned: LedgerHistory) -> bool:
    """Return whether any volume is known to have a snapshot that a joiner can start from."""
    least, attempt = planned.least_snapshot or 0, status.attempt
    scrubbed = (volume.check.newest_snapshot for volume in status.volumes if volume.check is not None)
    started_from = (candidate.snapshot for candidate in (attempt.candidates if attempt is not None else ()))
    is_promised = planned.required or planned.fresh_snapshot is not None
    return is_promised or any(seqno is not None and seqno >= least for seqno in (*scrubbed, *started_from))


def sender_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects that create and delete sender pods.

    A sender mounts the volume of another node and sends ledger files from it to a joiner's `stage` container or
    backfill pod.
    """
    observation = context.observation
    senders = own_pods(observation, Kind.HISTORY_SENDER)
    wanted: list[WantedPod[Effect]] = [WantedPod(pod.name) for pod in senders if _outlives_its_node(context, pod)]
    for transfer in _transfers(context):
        is_listening = transfer.receiver in observation.read
        wanted.append(WantedPod(names.history_sender(transfer.receiver), transfer if is_listening else None))
    return helper_pod_changes(observation, wanted, Kind.HISTORY_SENDER)


def _outlives_its_node(context: ReadOnlyContext, sender: PodView) -> bool:
    """Return whether a backfill's sender pod may keep running even if the node whose volume it reads has left.

    It may while its receiver still needs it and no new node uses that volume. The files do not change, and a
    replacement sender would take seconds to start. A sender on a lost Kubernetes node is not Ready, so it is not kept.
    """
    staying = [record for record in context.status.live_nodes() if record.stop is None]
    receivers = (receiving_pod(context.observation, record) for record in staying)
    is_awaited = any(pod is not None and names.history_sender(pod.name) == sender.name for pod in receivers)
    claim = context.claim(sender.volume or "")
    has_successor = any(it.volume == sender.volume and it.planned_at >= sender.created_at for it in staying)
    is_free = claim is not None and not claim.deleting and not has_successor
    return is_awaited and is_free and sender.ready and context.status.attempt is None


def history_source(context: ReadOnlyContext, joiner: NodeRecord, sender: PodView | None) -> NodeRecord | None:
    """Return the node that sends missing files to a joiner's `stage` container. This is normally the join target.

    Other nodes take turns as the source after a joiner has failed to get a snapshot. The joiner's
    generation number selects the source. The shared failure count would not work for that, because joiners that fail
    concurrently could get the same node every time.

    Return None if the existing `sender` reads the volume of a node that no longer serves.
    """
    target, failures = context.status.node(joiner.join_target or ""), context.status.join_failures
    if context.status.attempt is not None:
        joined = (it for it in context.status.joined_nodes() if it.join_target == joiner.join_target)
        sources = [target, *joined] if failures is not None and failures.no_snapshot else [target]
        return sources[joiner.generation % len(sources)]
    if sender is not None and target is not None and sender.volume != target.volume:
        return source_in_turn(context, joiner, sender, joiner.generation)
    is_unusable = target is not None and (lacks_ledger(target) or target.volume in damaged_volumes(context.status))
    if (failures is None or not failures.no_snapshot) and not is_unusable:
        return target
    return source_in_turn(context, joiner, sender, joiner.generation) or target


def _transfers(context: ReadOnlyContext) -> Iterator[SendHistory]:
    """Yield a transfer for each pod that reports missing files.

    A pod that has not been polled yet, as after an operator restart, also gets one because it may already be receiving
    files.
    """
    for joiner in context.status.live_nodes():
        if joiner.history is None or joiner.stop is not None:
            continue
        if (pod := context.pod(joiner)) is not None and pod.stage.running:
            source = history_source(context, joiner, context.observation.pods.get(names.history_sender(pod.name)))
        elif (pod := receiving_pod(context.observation, joiner)) is not None and pod.scanner.running:
            source = backfill_source(context, joiner, context.observation.pods.get(names.history_sender(pod.name)))
        else:
            continue
        if (read := context.observation.read.get(pod.name)) is not None and not read.awaits_history:
            continue
        if source is not None and source.ended is None and source.stop is None and source.machine is not None:
            yield SendHistory(node=joiner.name, source=source.name, receiver=pod.name)
