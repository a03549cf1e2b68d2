"""Backfill: a joiner on a new volume starts from a snapshot alone, and the ledger before that follows while it runs.

So it counts in the quorum as soon with a long ledger as with a short one. Until its volume is whole nothing can be
recovered from it, and its node proves no transaction (CCF facts §14.3): it gets no clients.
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
from ccf_operator.domain.nodes.scrubbing import damaged_volumes
from ccf_operator.domain.observation import Observation, PodView
from ccf_operator.domain.pending_events import Event
from ccf_operator.model import names

WHOLE_BESIDE = 2
"""How many other nodes must have the whole ledger: one may be retired for the joiner, and the other is its source."""


def may_backfill(context: ReadOnlyContext, joiner: NodeRecord) -> bool:
    """Whether a joiner that has just been planned may start before its volume has the ledger.

    Only the first on a volume: a later one takes over what is there. One volume at a time, and not in a recovery: there
    the winner's may be the only ledger that is left.
    """
    if joiner.generation > 0 or context.status.attempt is not None or context.status.service.opened_at is None:
        return False
    one_is_filled = any(record.backfill is not None for record in context.status.live_nodes())
    return not one_is_filled and len(_sources(context)) >= WHOLE_BESIDE


def updated_backfill(observation: Observation, record: NodeRecord) -> Backfill | None:
    """A node's backfill with what its pod shows; None once the volume is whole."""
    known, pod = record.backfill, receiving_pod(observation, record)
    if known is None or pod is None:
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
            message=(report.error if report is not None else None) or "the volume is full",
            no_room=True,
            missing_bytes=report.missing_bytes if report is not None else None,
        )
    if ended is not None:
        why = describe_exit(ended, 300)
    elif outcome.cause is Cause.REJECTED:
        why = "its pod was rejected or evicted"
    elif outcome.missed_deadline:
        why = "its pod did not start"
    else:
        said = observation.read.get(pod.name)
        read = update_reader_progress(known.read, pod, said, observation.spec.recovery, observation.now)
        if has_stalled(read, pod, said, observation.spec.recovery, observation.now):
            return Backfill(failures=known.failures + 1, failed_at=observation.now, message="its pod came no further")
        if read is not None and read.done:  # a pod checks the room before it receives anything
            known = known.model_copy(update={"no_room": None, "missing_bytes": None})
        return known.model_copy(update={"read": read})
    return Backfill(failures=known.failures + 1, failed_at=observation.now, message=why)


def backfill_events(record: NodeRecord, now: Backfill | None) -> Iterator[Event]:
    """What people should know of a node's backfill that has become `now`."""
    if record.backfill is not None and now is None:
        yield Event(EventReason.BACKFILL_COMPLETE, f"{record.volume} holds the whole ledger")
    elif record.backfill is not None and now is not None and now.failures > record.backfill.failures:
        yield Event(EventReason.BACKFILL_FAILED, f"{record.volume}: {now.message}; it is tried again", warning=True)


def backfill_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Run a backfill pod alongside each node whose volume is incomplete, unless a recovery needs the disks."""
    wanted = []
    for record in context.status.live_nodes():
        if (known := record.backfill) is not None and _can_be_filled(context, record):
            name = names.backfill(record.name, known.failures)
            is_due = known.failed_at is None or context.now - known.failed_at >= BACKFILL_BACKOFF.delay(known.failures)
            wanted.append(WantedPod(name, BackfillVolume(node=record.name, pod=name) if is_due else None))
    return helper_pod_changes(context.observation, wanted, Kind.BACKFILL)


def receiving_pod(observation: Observation, record: NodeRecord) -> PodView | None:
    """The pod of a node's backfill, unless it is being deleted: how such a one ends says nothing."""
    if record.backfill is None:
        return None
    pod = own_pod(observation, Kind.BACKFILL, names.backfill(record.name, record.backfill.failures))
    return pod if pod is not None and not pod.deleting else None


def backfill_source(context: ReadOnlyContext, record: NodeRecord, sender: PodView | None) -> NodeRecord | None:
    """The node from whose volume that of another is filled: first whom it joins through, after a failure the next.

    One beside which a `sender` is stays it.
    """
    return source_in_turn(context, record, sender, record.backfill.failures if record.backfill is not None else 0)


def source_in_turn(
    context: ReadOnlyContext, record: NodeRecord, sender: PodView | None, turn: int
) -> NodeRecord | None:
    """Of the nodes that serve with the whole ledger, the one beside which a `sender` is, else whose turn it is to send
    to a joiner; turn 0 is of the one that it joins through."""
    sources = sorted(_sources(context), key=lambda it: (it.name != record.join_target, it.name))
    if sender is not None:
        return next((it for it in sources if it.volume == sender.volume), None)
    answering = [it for it in sources if context.answers(it) is not None]
    return answering[turn % len(answering)] if answering else None


def _sources(context: ReadOnlyContext) -> list[NodeRecord]:
    """The nodes of the service that have the whole ledger, as far as is known."""
    damaged = damaged_volumes(context.status)
    serving = (it for it in context.status.live_nodes() if it.serves_whole_ledger and it.stop is None and it.machine)
    mountable = (it for it in serving if (claim := context.claim(it.volume)) is not None and not claim.deleting)
    return [it for it in mountable if it.volume not in damaged]


def _can_be_filled(context: ReadOnlyContext, record: NodeRecord) -> bool:
    pod, status = context.pod(record), context.status
    runs = pod is not None and pod.ccf.running and record.stop is None and record.machine is not None
    return runs and status.attempt is None and status.start is None and not context.observation.namespace_terminating
