"""This module manages backfill: a joiner on a new volume starts from a snapshot and gets the older ledger afterward.

The time until the joiner counts toward the quorum therefore does not depend on the size of the ledger. Until the
backfill is complete, the volume cannot be used for a recovery and the node cannot produce receipts for older
transactions (CCF facts §14.3), so it receives no client traffic.
"""

from __future__ import annotations

from collections.abc import Iterator

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import Backfill, NodeRecord
from ccf_operator.contract.stage_report import ExitCode, parse_report
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import BackfillVolume, Effect
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pod
from ccf_operator.domain.helper_pods.outcome import Cause, State, classify, describe_exit
from ccf_operator.domain.helper_pods.policy import BACKFILL_BACKOFF, Kind
from ccf_operator.domain.nodes.pod_progress import has_stalled, update_reader_progress
from ccf_operator.domain.observation import Observation, PodView
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.protection.write_check import lacks_ledger
from ccf_operator.domain.staging_pods import current_pod, stage_report
from ccf_operator.domain.volumes.ledgers import damaged_volumes
from ccf_operator.model import names

MIN_COMPLETE_NODES = 2
"""How many other nodes must have the complete ledger before a joiner may be backfilled.

The joiner may replace one of them, so a second one must remain to send the ledger.
"""


def may_backfill(context: ReadOnlyContext, joiner: NodeRecord) -> bool:
    """Return whether a newly planned joiner may start before its volume has the ledger.

    Only the first node on a volume may, because later nodes reuse the existing files. Only one volume is backfilled at
    a time. There is no backfill during a recovery, when the winner may have the only remaining ledger.
    """
    if joiner.generation > 0 or context.status.attempt is not None or context.status.service.opened_at is None:
        return False
    is_backfill_running = any(record.backfill is not None for record in context.status.current_nodes())
    return not is_backfill_running and len(_sources(context)) >= MIN_COMPLETE_NODES


def updated_backfill(observation: Observation, record: NodeRecord) -> Backfill | None:
    """Return a node's backfill state, updated from its backfill pod. Return None once the ledger is complete."""
    known, pod = record.backfill, receiving_pod(observation, record)
    if known is None or _has_staged_ledger(observation, record):
        return None
    if pod is None:
        return known
    outcome = classify(Kind.BACKFILL, pod, observation.now, observation.spec.recovery)
    ended = outcome.exit
    if outcome.state is State.SUCCEEDED:
        return None
    if ended is not None and ended.exit_code == ExitCode.NO_ROOM:
        report = parse_report(ended.message)
        return Backfill(
            failures=known.failures + 1,
            failed_at=observation.now,
            message=(report.error if report is not None else None) or "The volume is full.",
            no_room=True,
            missing_bytes=report.missing_bytes if report is not None else None,
        )
    if ended is not None:
        why = describe_exit(ended, 300)
    elif outcome.cause is Cause.REJECTED:
        why = "The backfill pod was rejected or evicted."
    elif outcome.missed_deadline:
        why = "The backfill pod did not start."
    else:
        progress = observation.read.get(pod.name)
        read = update_reader_progress(known.read, pod, progress, observation.spec.recovery, observation.now)
        if has_stalled(read, pod, progress, observation.spec.recovery, observation.now):
            why = "The backfill pod stopped making progress."
            return Backfill(failures=known.failures + 1, failed_at=observation.now, message=why)
        if read is not None and read.done:  # The pod checks the disk space before it receives any data.
            known = known.model_copy(update={"no_room": None, "missing_bytes": None})
        return known.model_copy(update={"read": read})
    return Backfill(failures=known.failures + 1, failed_at=observation.now, message=why)


def _has_staged_ledger(observation: Observation, record: NodeRecord) -> bool:
    """Return whether the node's `stage` container has put the ledger before the snapshot on the volume after all."""
    report = stage_report(current_pod(record, observation.pods, observation.uid))
    return (
        report is not None and report.snapshot is not None and report.room is not None and report.room.ledger_bytes > 0
    )


def backfill_events(record: NodeRecord, now: Backfill | None) -> Iterator[Event]:
    """Yield the events for a change of a node's backfill state to `now`."""
    if record.backfill is not None and now is None:
        yield Event(EventReason.BACKFILL_COMPLETE, f"Volume {record.volume} now holds the complete ledger.")
    elif record.backfill is not None and now is not None and now.failures > record.backfill.failures:
        message = f"The backfill of volume {record.volume} failed and will be retried: {now.message}"
        yield Event(EventReason.BACKFILL_FAILED, message, warning=True)


def backfill_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects that run a backfill pod alongside each running node whose volume lacks the older ledger.

    No backfill pod runs during a recovery, which needs the disks.
    """
    wanted = []
    for record in context.status.live_nodes():
        if (known := record.backfill) is not None and _can_be_filled(context, record):
            name = names.backfill(record.name, known.failures)
            is_due = known.failed_at is None or context.now - known.failed_at >= BACKFILL_BACKOFF.delay(known.failures)
            wanted.append(WantedPod(name, BackfillVolume(node=record.name, pod=name) if is_due else None))
    return helper_pod_changes(context.observation, wanted, Kind.BACKFILL)


def receiving_pod(observation: Observation, record: NodeRecord) -> PodView | None:
    """Return a node's backfill pod, or None if it has none or the pod is being deleted.

    The exit status of a deleted pod reflects the deletion, not the result of the backfill.
    """
    if record.backfill is None:
        return None
    pod = own_pod(observation, Kind.BACKFILL, names.backfill(record.name, record.backfill.failures))
    return pod if pod is not None and not pod.deleting else None


def backfill_source(context: ReadOnlyContext, record: NodeRecord, sender: PodView | None) -> NodeRecord | None:
    """Return the node to backfill from: first the join target, then the next node after each failure.

    If a `sender` pod already exists, the node whose volume it reads remains the source.
    """
    return source_in_turn(context, record, sender, record.backfill.failures if record.backfill is not None else 0)


def source_in_turn(
    context: ReadOnlyContext, record: NodeRecord, sender: PodView | None, turn: int
) -> NodeRecord | None:
    """Return the serving node with a complete ledger that should send files to a joiner.

    If a `sender` pod exists, this is the node whose volume it reads. Otherwise `turn` selects among the responding
    nodes, and turn 0 is the join target.
    """
    sources = sorted(_sources(context), key=lambda it: (it.name != record.join_target, it.name))
    if sender is not None:
        return next((it for it in sources if it.volume == sender.volume), None)
    answering = [it for it in sources if context.answers(it) is not None]
    return answering[turn % len(answering)] if answering else None


def _sources(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the serving nodes whose ledgers are complete and not known to be damaged."""
    damaged = damaged_volumes(context.status)
    serving = (it for it in context.status.live_nodes() if it.serves_complete_ledger and it.stop is None and it.machine)
    mountable = (it for it in serving if (claim := context.claim(it.volume)) is not None and not claim.deleting)
    return [it for it in mountable if it.volume not in damaged and not lacks_ledger(it)]


def _can_be_filled(context: ReadOnlyContext, record: NodeRecord) -> bool:
    pod, status = context.pod(record), context.status
    runs = pod is not None and pod.ccf.running and record.stop is None and record.machine is not None
    return runs and status.attempt is None and status.start is None and not context.observation.namespace_terminating
