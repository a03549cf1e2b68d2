"""Turns the report of a scrubber into the check of its volume."""

from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.volume_status import LedgerCheck, ScrubFailure, VolumeRecord
from ccf_operator.contract import backup_report
from ccf_operator.contract.scrub_report import MAX_REMOVED, ScrubReport, parse_report
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.helper_pods.lifecycle import own_pod, own_pods
from ccf_operator.domain.helper_pods.outcome import Outcome, State, classify, describe_exit, waiting_cause
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.nodes.ledger_sources import check_of, present_check
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.volumes.disk_space import (
    capacity_of,
    known_ledger_bytes,
)
from ccf_operator.domain.volumes.ledgers import spare_volumes
from ccf_operator.model import names
from ccf_operator.model.clock_skew import SCRUB_SKEW
from ccf_operator.model.quantities import to_bytes
from ccf_operator.model.text import printable_line
from ccf_operator.model.txid import TxID

ASSUMED_DURATION = timedelta(minutes=1)
"""The duration of a scrub that ended early at an unknown time. It must be less than `SCRUB_SKEW`."""


def new_ledger_checks(
    context: ReadOnlyContext, why_stuck: Mapping[str, str]
) -> Iterator[tuple[VolumeRecord, LedgerCheck]]:
    """Yield each volume with its updated check, from finished scrubbers and from backup copiers that found damage.

    The caller must store each check in the status before it takes the next, because a later check can build on an
    earlier one for the same volume. `why_stuck` has, by pod name, the Event that explains why a pod does not start.
    """
    for volume, generation, pod in _scrubbed_volumes(context):
        event = why_stuck.get(pod.name)
        if volume is not None and (check := _check_from_scrubber(context, volume, generation, pod, event)) is not None:
            yield volume, check
    for record, at, damage in _damage_found_by_copiers(context):
        if (volume := context.status.volume(record.volume)) is not None:
            check = present_check(context.status, record) or LedgerCheck(at=at, generation=record.generation)
            yield volume, check.model_copy(update={"damage": check.damage or damage})


def _scrubbed_volumes(context: ReadOnlyContext) -> list[tuple[VolumeRecord | None, int, PodView]]:
    """Return each scrubber pod with the volume and the generation that it reads."""
    with_node = [(context.status.volume(it.volume), it.generation, pod) for it, pod in _scrubbers(context)]
    pods = {pod.name: pod for pod in own_pods(context.observation, Kind.SPARE_SCRUBBER)}
    without_node = [
        (it, it.lineage[-1], pods[name]) for it in spare_volumes(context) if (name := spare_scrubber_name(it)) in pods
    ]
    return [*with_node, *without_node]


def _check_from_scrubber(
    context: ReadOnlyContext, volume: VolumeRecord, generation: int, pod: PodView, event: str | None
) -> LedgerCheck | None:
    """Return the check of a finished scrubber, unless the status already has it."""
    if pod.deleting or not (outcome := scrub_outcome(context, pod)).is_over:
        return None
    ended = outcome.exit
    finished_at = ended.finished_at if ended is not None else None
    skew = _clock_skew(finished_at, pod.created_at, context.now) if finished_at is not None else None
    at = pod.created_at if skew is not None else finished_at or _assumed_end(pod, outcome)
    if volume.check is not None and volume.check.at >= at:
        return None
    report = parse_report(ended.message) if ended is not None else None
    if report is None and was_interrupted(context, pod, outcome):
        known = check_of(volume, generation) or LedgerCheck(at=at, generation=generation)
        check = known.model_copy(update={"at": at, "interruptions": (known.interruptions or 0) + 1})
    elif report is None:
        known = check_of(volume, generation) or LedgerCheck(at=at, generation=generation)
        check = _failed_check(known, pod, event, at)
    else:
        check = _updated_check(context, volume, generation, report, at)
    if kind_of(pod) is Kind.SPARE_SCRUBBER:
        check = check.model_copy(update={"without_node": True})
    if finished_at is not None and not outcome.is_interrupted:
        check = check.model_copy(update={"clock_skew_seconds": skew})
    return check


def was_interrupted(context: ReadOnlyContext, pod: PodView, outcome: Outcome) -> bool:
    """Return whether a scrubber has no report because it was killed, or its report or its Kubernetes node was lost."""
    if outcome.missed_deadline:
        return any(record.ended or record.silence for record, scrubber in _scrubbers(context) if scrubber is pod)
    return outcome.is_interrupted or outcome.state is State.SUCCEEDED


def removed_generations(context: ReadOnlyContext) -> Iterator[tuple[VolumeRecord, list[int], Event]]:
    """Yield each volume from which a scrubber removed generations that the status does not list as removed yet.

    Each item has the volume, the new value for its list of removed generations, and an event.
    """
    for record, pod in _scrubbers(context):
        volume, ended = context.status.volume(record.volume), pod.scanner.terminated
        report = parse_report(ended.message) if ended is not None else None
        if volume is None or report is None:
            continue
        removed = sorted({*volume.removed, *report.removed})[-MAX_REMOVED:]
        if gone := ", ".join(f"gen-{number}" for number in removed if number not in volume.removed):
            message = f"The scrubber removed generations that the ledger on volume {volume.name} does not need: {gone}."
            event = Event(EventReason.GENERATIONS_REMOVED, message)
            yield volume, removed, event


def damage_events(before: Mapping[str, str], damaged: Mapping[str, str]) -> list[Event]:
    """Return an event for each volume that is newly found to be damaged."""
    return [
        Event(EventReason.LEDGER_DAMAGED, f"The ledger on volume {name} is damaged: {it}", warning=True)
        for name, it in damaged.items()
        if name not in before
    ]


def _damage_found_by_copiers(context: ReadOnlyContext) -> Iterator[tuple[NodeRecord, datetime, str]]:
    """Yield the node, the copier's creation time and the damage for each copier that found a damaged ledger.

    Nodes that were planned after the copier are skipped, because they write another generation.
    """
    for pod in own_pods(context.observation, Kind.COPIER):
        ended = pod.scanner.terminated
        report = backup_report.parse_report(ended.message) if ended is not None else None
        if report is not None and report.damage is not None and not pod.deleting:
            for record in context.status.live_nodes():
                if record.volume == pod.volume and record.planned_at <= pod.created_at:
                    yield record, pod.created_at, report.damage


def spare_scrubber_name(volume: VolumeRecord) -> str:
    return names.spare_scrubber(volume.name, volume.lineage[-1])


def scrub_outcome(context: ReadOnlyContext, pod: PodView) -> Outcome:
    size = known_ledger_bytes(context.status) or to_bytes(context.spec.storage.size) or 0
    return classify(kind_of(pod) or Kind.SCRUBBER, pod, context.now, context.spec.recovery, size)


def _scrubbers(context: ReadOnlyContext) -> Iterator[tuple[NodeRecord, PodView]]:
    """Yield each recorded node that has a scrubber, together with the scrubber's pod."""
    for record in context.status.nodes:
        if (pod := own_pod(context.observation, Kind.SCRUBBER, names.scrubber(record.name))) is not None:
            yield record, pod


def farthest_verified(check: LedgerCheck | None) -> TxID | None:
    return (check.earlier_up_to or check.up_to) if check is not None else None


def _shrunk_from(before: LedgerCheck | None, report: ScrubReport) -> TxID | None:
    """Return the TxID up to which the ledger was verified before, if the ledger now ends earlier.

    Return None if the ledger has not become shorter. A ledger that lost its last files still verifies correctly, so
    only this comparison with the earlier check reveals the loss.
    """
    farthest = farthest_verified(before)
    return farthest if farthest is not None and (report.up_to is None or report.up_to < farthest) else None


def _updated_check(
    context: ReadOnlyContext,
    volume: VolumeRecord,
    generation: int,
    report: ScrubReport,
    at: datetime,
) -> LedgerCheck:
    mark, before = context.status.high_water_mark, check_of(volume, generation)
    committed = mark.tx_id if mark is not None else None
    unread_damage = before.damage if before is not None and not report.whole else None
    earlier = _shrunk_from(before, report)
    remaining = f"its committed files now end at {report.up_to}" if report.up_to else "it now has no committed files"
    shrinking = f"The ledger was intact up to {earlier}, but {remaining}."
    return LedgerCheck(
        at=at,
        generation=generation,
        whole_at=at if report.whole else before.whole_at if before is not None else None,
        committed=committed,
        up_to=report.up_to,
        earlier_up_to=earlier,
        damage=report.damage or (shrinking if earlier is not None else unread_damage),
        snapshots=report.snapshots,
        newest_snapshot=report.newest_snapshot,
        snapshot_bytes=report.snapshot_bytes,
        proven_snapshots=list(report.proven_snapshots),
        unproven_snapshots=list(report.unproven_snapshots),
        generations_with_snapshots=list(report.generations_with_snapshots),
        ledger_bytes=report.ledger_bytes,
        free_bytes=report.free_bytes,
        size_bytes=report.size_bytes,
        capacity=capacity_of(context, volume),
    )


def _failed_check(known: LedgerCheck, pod: PodView, event: str | None, at: datetime) -> LedgerCheck:
    """Return the check after a scrubber has failed. It keeps the results of the last scrub that worked."""
    ended = pod.scanner.terminated
    problem = describe_exit(ended, 200) if ended is not None else _describe_overdue(pod, event)
    disk_fails = ended is not None and ended.exit_code == ExitCode.DISK_ERROR
    failure = ScrubFailure.DISK_ERROR if disk_fails else ScrubFailure.OTHER
    fails_again = disk_fails and known.failure is ScrubFailure.DISK_ERROR
    damage = known.damage or (f"The disk failed in two consecutive scrubs: {problem}" if fails_again else None)
    failed = {"at": at, "problem": problem, "failure": failure, "damage": damage, "interruptions": 0}
    return known.model_copy(update=failed)


def _describe_overdue(pod: PodView, event: str | None) -> str:
    if pod.scanner.running:
        return "The scrubber pod did not finish in time."
    if cause := event or waiting_cause(pod):
        return f"The scrubber pod did not start: {printable_line(cause, 300)}"
    return "The scrubber pod did not start."


def _assumed_end(pod: PodView, outcome: Outcome) -> datetime:
    """Return a time for a scrub without a reported end. It is the same in each reconcile, so the scrub counts once."""
    if outcome.missed_deadline and outcome.deadline is not None:
        return outcome.deadline
    return pod.created_at + ASSUMED_DURATION


def _clock_skew(reported: datetime, not_before: datetime, not_after: datetime) -> int | None:
    """Return the least number of seconds by which a kubelet's clock is ahead (negative: behind), or None if tolerable.

    `reported` is the time of an event by the kubelet's clock. By the cluster's clocks, that event happened between
    `not_before` and `not_after`. The skew is the distance of `reported` from that range.
    """
    skew = reported - min(max(reported, not_before), not_after)
    return round(skew.total_seconds()) if abs(skew) > SCRUB_SKEW else None
