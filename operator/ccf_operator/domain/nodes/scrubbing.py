"""This module schedules scrubbing, in which a helper pod (the scrubber) reads and verifies the ledger on a volume.

A scrubber can run while a node uses the volume. It also measures the disk space, fetches missing snapshots and removes
unneeded generations. Its result is recorded as the volume's check. A spare volume is one that holds a ledger but has no
node.

Scrubbing finds corruption before the ledger is needed. It also shortens recoveries, which can skip the part of the
ledger that is already verified (`ccf.ledger.checkpoints`).
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from datetime import datetime, timedelta

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import AccessMode, CCFNetworkSpec, Retention, Storage
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.api.volume_status import LedgerCheck, ScrubFailure, VolumeRecord
from ccf_operator.contract import backup_report
from ccf_operator.contract.scrub_report import MAX_REMOVED, ScrubReport, parse_report
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, ScrubSpareVolume, ScrubVolume
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pod, own_pods
from ccf_operator.domain.helper_pods.outcome import Outcome, State, classify, describe_exit
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.image_versions import least_snapshot_of_joiners
from ccf_operator.domain.nodes.ledger_sources import uncompared_volumes
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.nodes.volume_use import (
    capacity_of,
    growth_step,
    has_grown_since,
    known_ledger_bytes,
    transactions_left,
)
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.pending_events import Event
from ccf_operator.model import labels, names
from ccf_operator.model.clock_skew import SCRUB_SKEW
from ccf_operator.model.quantities import to_bytes
from ccf_operator.model.txid import TxID

_KINDS = (Kind.SCRUBBER, Kind.SPARE_SCRUBBER)

ASSUMED_DURATION = timedelta(minutes=1)
"""The duration of a scrub that ended early at an unknown time. It must be less than `SCRUB_SKEW`."""

MIN_INTERVAL = timedelta(minutes=10)
"""The minimum time between two scrubs of a volume, unless its ledger grows quickly (see `backlog_seqno`)."""

HUGE_LEDGER = 256 << 30
"""The size, in bytes, above which scrubs are proportionally further apart, because each one lists every file."""

SCRUB_DEGRADED_AFTER = timedelta(hours=1)
"""How long a network must be degraded before scrubbing resumes. By then, it has usually healed or begun a recovery."""

INTERVAL_AFTER_PROBLEM = timedelta(hours=1)
"""The minimum time between two scrubs if the last one could not read the volume or fetched no snapshot.

The interval is long because the problem can persist. For example, nodes that a previous operator release created do not
serve snapshots.
"""


def new_ledger_checks(context: ReadOnlyContext) -> Iterator[tuple[VolumeRecord, LedgerCheck]]:
    """Yield each volume with its updated check, from finished scrubbers and from backup copiers that found damage.

    The caller must store each check in the status before it takes the next, because a later check can build on an
    earlier one for the same volume.
    """
    with_node = [(context.status.volume(it.volume), it.generation, pod) for it, pod in _scrubbers(context)]
    pods = {pod.name: pod for pod in own_pods(context.observation, Kind.SPARE_SCRUBBER)}
    without_node = [
        (it, it.lineage[-1], pods[name]) for it in spare_volumes(context) if (name := _spare_name(it)) in pods
    ]
    for volume, generation, pod in [*with_node, *without_node]:
        if volume is None or pod.deleting or not (outcome := _outcome(context, pod)).is_over:
            continue
        ended = outcome.exit
        finished_at = ended.finished_at if ended is not None else None
        skew = _clock_skew(finished_at, pod.created_at, context.now) if finished_at is not None else None
        at = pod.created_at if skew is not None else finished_at or _assumed_end(pod, outcome)
        if volume.check is not None and volume.check.at >= at:
            continue
        report = parse_report(ended.message) if ended is not None else None
        if report is None and was_interrupted(context, pod, outcome):
            known = _check_of(volume, generation) or LedgerCheck(at=at, generation=generation)
            check = known.model_copy(update={"at": at, "interruptions": (known.interruptions or 0) + 1})
        else:
            check = _updated_check(context, volume, generation, pod, report, at)
        if kind_of(pod) is Kind.SPARE_SCRUBBER:
            check = check.model_copy(update={"without_node": True})
        if finished_at is not None and not outcome.is_interrupted:
            check = check.model_copy(update={"clock_skew_seconds": skew})
        yield volume, check
    for record, at, damage in _damage_found_by_copiers(context):
        if (volume := context.status.volume(record.volume)) is not None:
            check = present_check(context.status, record) or LedgerCheck(at=at, generation=record.generation)
            yield volume, check.model_copy(update={"damage": check.damage or damage})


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


def scrub_changes(context: ReadOnlyContext, surplus: Container[str] = ()) -> Iterator[Effect]:
    """Yield the effects that create and delete scrubber pods.

    One volume is scrubbed at a time, but a full scrub can take hours, so incremental ones continue alongside it.
    A scrubber is deleted when it finishes, or when the network needs the disks, for example for a recovery.
    """
    observation = context.observation
    spare = [it for it in spare_volumes(context) if it.name not in surplus] if _has_settled(context.status) else []
    to_measure = {_spare_name(volume): volume for volume in _volumes_to_measure(context)}
    eligible = {names.scrubber(record.name) for record in context.status.live_nodes() if record.stop is None}
    eligible.update(map(_spare_name, spare), to_measure)
    pods = (pod for pod in own_pods(observation, *_KINDS) if pod.name in eligible and not pod.deleting)
    working = {pod.name: pod for pod in pods if not _outcome(context, pod).is_over}
    are_whole = all(labels.WHOLE_SCRUB in pod.labels or kind_of(pod) is Kind.SPARE_SCRUBBER for pod in working.values())
    may_read = is_at_rest(context.status) or _stays_degraded(context)
    may_read = may_read or (not _is_recovery_near(context.status) and bool(uncompared_volumes(context.status)))
    wanted: list[WantedPod[Effect]] = [WantedPod(name) for name in working if may_read or name in to_measure]
    if to_measure:
        wanted += (_spare_scrubber(to_measure[name]) for name in sorted(to_measure.keys() - observation.pods.keys()))
    elif are_whole and may_read and (following := _next_scrubber(context, spare, may_be_whole=not working)):
        wanted.append(following)
    return helper_pod_changes(observation, wanted, *_KINDS)


def _next_scrubber(context: ReadOnlyContext, spare: list[VolumeRecord], may_be_whole: bool) -> WantedPod[Effect] | None:
    """Return the scrubber for the volume with the oldest check, among the volumes that are due."""
    due: list[tuple[tuple[float, str], WantedPod[Effect]]] = [
        (_last_check(context.status, scrub), WantedPod(names.scrubber(scrub.node), scrub))
        for scrub in _due(context, may_be_whole)
    ]
    for volume in spare:
        if may_be_whole and _is_spare_due(context, volume):
            last = volume.check.at.timestamp() if volume.check is not None else 0.0
            due.append(((last, volume.name), _spare_scrubber(volume)))
    return min(due, key=lambda it: it[0])[1] if due else None


def _spare_scrubber(volume: VolumeRecord) -> WantedPod[Effect]:
    return WantedPod(_spare_name(volume), ScrubSpareVolume(volume.name, volume.lineage[-1]))


def _volumes_to_measure(context: ReadOnlyContext) -> Iterator[VolumeRecord]:
    """Yield the volumes whose disk space must be measured immediately, because a trusted node crashed on them.

    A full volume is the usual cause of a crash, and CCF's log does not reliably report it. A scrubber tries once to
    measure each volume, without waiting for other scrubbers or for a healthy network. In a recovery, the candidates'
    init containers measure the volumes instead.
    """
    configuration = context.status.configuration
    if configuration is None or _is_recovery_near(context.status) or not is_scrubbed(context.spec.storage):
        return
    aborted = {
        (record.volume, record.generation)
        for record in context.status.nodes
        if record.node_id in configuration.nodes
        and record.ended is not None
        and describe_ccf_failure(record.ended) is not None
    }
    for volume in spare_volumes(context) if aborted else ():
        check = _check_of(volume, volume.lineage[-1])
        if (volume.name, volume.lineage[-1]) in aborted and (check is None or not check.without_node):
            yield volume


def spare_volumes(context: ReadOnlyContext) -> list[VolumeRecord]:
    """Return the volumes that hold a ledger of the service but have no node. A candidate or a joiner can reuse them."""
    used, service = {record.volume for record in context.status.live_nodes()}, context.status.service.public_key
    return [
        volume
        for volume in context.status.volumes
        if volume.lineage and service in (volume.service, volume.continued_by) and volume.name not in used
        if (claim := context.claim(volume.name)) is not None and claim.phase == "Bound" and not claim.deleting
    ]


def spare_checks(context: ReadOnlyContext) -> dict[str, LedgerCheck]:
    """Return the checks that were made on spare volumes after their nodes terminated, keyed by volume."""
    checks = {volume.name: _check_of(volume, volume.lineage[-1]) for volume in spare_volumes(context)}
    return {name: check for name, check in checks.items() if check is not None and check.without_node}


def damaged_spare_volumes(context: ReadOnlyContext) -> dict[str, str]:
    """Return the damage on spare volumes, keyed by volume.

    Damage that was found while a node used the volume is left out. It was already reported, and it caused that node's
    replacement.
    """
    return {name: check.damage for name, check in spare_checks(context).items() if check.damage is not None}


def _has_settled(status: NetworkStatus) -> bool:
    """Return whether no node is joining or leaving, so that no node is about to need a spare volume."""
    rollout = status.rollout
    if not is_at_rest(status) or (rollout is not None and rollout.is_progressing):
        return False
    return all(record.serves_complete_ledger and record.stop is None for record in status.current_nodes())


def _is_spare_due(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether a volume without a node should be scrubbed now.

    Its ledger does not grow, so only the time since the last scrub counts. A scrub that was interrupted or found a
    disk error is retried sooner.
    """
    storage, check = context.spec.storage, _check_of(volume, volume.lineage[-1])
    if not is_scrubbed(storage) or any(pod.volume == volume.name for pod in context.observation.pods.values()):
        return False
    if check is not None and check.without_node:
        retries = (check.interruptions or check.failure is ScrubFailure.DISK_ERROR) and check.damage is None
        pause = min(storage.scrub_interval, INTERVAL_AFTER_PROBLEM) if retries else storage.scrub_interval
        return context.now - check.at >= pause
    if check is not None and check.damage is not None:
        return False
    written_since = volume.room.at if volume.room is not None else context.status.service.opened_at
    since = (check.whole_at if check is not None else None) or written_since
    return since is not None and context.now - since >= storage.scrub_interval


def _spare_name(volume: VolumeRecord) -> str:
    return names.spare_scrubber(volume.name, volume.lineage[-1])


def is_scrubbed(storage: Storage) -> bool:
    """Return whether scrubbing is enabled and possible.

    A scrubber cannot share a ReadWriteOncePod volume with a node.
    """
    return bool(storage.scrub_interval) and storage.access_mode is not AccessMode.READ_WRITE_ONCE_POD


def damaged_volumes(status: NetworkStatus) -> dict[str, str]:
    """Return the damage in the ledgers of live nodes, keyed by volume."""
    checks = {record.volume: present_check(status, record) for record in status.current_nodes()}
    return {volume: it.damage for volume, it in checks.items() if it is not None and it.damage is not None}


def _due(context: ReadOnlyContext, may_be_whole: bool) -> Iterator[ScrubVolume]:
    """Yield a scrub for each serving node whose volume should be scrubbed now.

    In a healthy network, a scrub is due if the scrub interval has elapsed, the ledger has grown, the disk space must be
    measured again, or a snapshot is missing. In a degraded network, only the interval counts and no generation is
    removed.
    """
    storage, mark = context.spec.storage, context.status.high_water_mark
    if mark is None or not is_scrubbed(storage):
        return
    committed = mark.tx_id.seqno
    for record in context.status.live_nodes():
        claim, there = context.claim(record.volume), names.scrubber(record.name) in context.observation.pods
        if not record.serves_complete_ledger or record.stop is not None or record.machine is None or there:
            continue
        if claim is None or claim.deleting:
            continue  # Kubernetes does not schedule pods that use a missing or terminating PVC.
        check, since = present_check(context.status, record), record.joined_at or record.planned_at
        pause = MIN_INTERVAL if check is None or check.problem is None else INTERVAL_AFTER_PROBLEM
        backlog = backlog_seqno(context.spec, check)
        has_backlog = backlog is not None and committed >= backlog
        must_compare = may_be_whole and record.volume in uncompared_volumes(context.status)
        is_urgent = has_backlog or (must_compare and backlog is not None)
        if check is not None and not is_urgent and context.now - check.at < min(storage.scrub_interval, pause):
            continue
        before = check.committed.seqno if check is not None and check.committed is not None else 0
        # Small transactions cause snapshots long before they cause a backlog, and a scrub fetches and prunes those.
        grown = has_backlog or committed - before >= context.spec.snapshots.tx_count
        grown = grown or (check is not None and _needs_measuring(context, record, check, committed - before))
        grown = grown and not _yields_to_joiners(context.status, since, context.now)
        last_whole = check.whole_at if check is not None else None
        due = may_be_whole and context.now - (last_whole or since) >= storage.scrub_interval
        if must_compare or not is_at_rest(context.status):
            if due or must_compare:
                yield ScrubVolume(node=record.name, whole=True)
        elif (
            due
            or grown
            or _lacks_snapshot(context, check)
            or lacks_snapshot_for_upgrade(context.status, record, context.spec)
        ):
            # The node that began this generation skipped the verified files, and disks can corrupt data silently.
            whole = due or (record.generation > 0 and last_whole is None)
            # Damage that a copier found can also be in files that were verified earlier.
            whole = whole or (check is not None and check.damage is not None)
            # Nothing is removed right after a recovery, because an administrator may still need the old generations.
            yield _with_removals(context, record) if due else ScrubVolume(record.name, whole and may_be_whole)


def backlog_seqno(spec: CCFNetworkSpec, check: LedgerCheck | None) -> int | None:
    """Return the seqno at which a volume has so much unverified data that it is scrubbed without a pause, or None.

    A recovery would have to verify that data first. A full scrub leaves out what was written while it ran. Before the
    first `check`, the size of the transactions is unknown.
    """
    if not is_scrubbed(spec.storage):
        return None
    if check is None:
        return spec.snapshots.tx_count
    if check.problem is not None or check.damage is not None or check.committed is None or check.interruptions:
        return None
    step = growth_step(check, min(1, HUGE_LEDGER / (check.ledger_bytes or 1)))
    covered = check.up_to if check.up_to is not None and check.whole_at == check.at else check.committed
    return covered.seqno + step if step is not None else None


def _with_removals(context: ReadOnlyContext, record: NodeRecord) -> ScrubVolume:
    """Return a full scrub that also removes unneeded files afterward.

    The scrub removes whole generations according to the retention policy. From the other unneeded generations, it
    removes only the snapshots, and only if an earlier scrubber saw snapshots there. The reason is that the kubelet
    creates any missing directory that it must mount, which would make a generation that no node used look as if a node
    had claimed it.
    """
    volume, check = context.status.volume(record.volume), present_check(context.status, record)
    remove = superseded_generations(context.status, context.spec.storage, record)
    seen = check.generations_with_snapshots if check is not None else ()
    prune = tuple(it for it in unneeded_generations(context.status, record) if it in seen and it not in remove)
    at_least = _farthest_verified(volume.check) if volume is not None and (remove or prune) else None
    return ScrubVolume(node=record.name, whole=True, remove=remove, prune=prune, at_least=at_least)


def _yields_to_joiners(status: NetworkStatus, joined_at: datetime, now: datetime) -> bool:
    """Return whether to postpone scrubbing a new node, because a rollout or a backfill needs the disks and the CPU."""
    rollout = status.rollout
    is_backfilled = any(record.backfill is not None for record in status.current_nodes())
    is_busy = is_backfilled or (rollout is not None and rollout.is_progressing)
    return is_busy and now - joined_at < MIN_INTERVAL


def _needs_measuring(context: ReadOnlyContext, record: NodeRecord, check: LedgerCheck, since: int) -> bool:
    """Return whether a node's volume should be scrubbed again because the measurements in `check` may be outdated.

    `since` is the number of transactions committed after that check. The measurements may be outdated if those
    transactions could have used a quarter of the free space, or if the volume was expanded. A check that found a wrong
    clock is also repeated, because the clock may have been corrected.
    """
    if check.clock_skew_seconds is not None:
        return True
    volume, room = context.status.volume(record.volume), transactions_left(check)
    if volume is not None and has_grown_since(context, volume, check):
        return True
    return room is not None and since > 0 and since >= room // 4


def _lacks_snapshot(context: ReadOnlyContext, check: LedgerCheck | None) -> bool:
    """Return whether the volume with this `check` should be scrubbed so that it fetches a newer snapshot.

    It should if another node's volume has a snapshot that is at least `spec.snapshots.txCount` transactions newer.
    """
    if check is None or check.problem is not None or check.damage is not None:
        return False
    if context.now - check.at < min(context.spec.storage.scrub_interval, INTERVAL_AFTER_PROBLEM):
        return False
    others = (present_check(context.status, record) for record in context.status.live_nodes())
    newest = max((it.newest_snapshot or 0 for it in others if it is not None), default=0)
    return newest - (check.newest_snapshot or 0) >= context.spec.snapshots.tx_count


def lacks_snapshot_for_upgrade(status: NetworkStatus, record: NodeRecord, spec: CCFNetworkSpec) -> bool:
    """Return whether this node is not known to have the snapshot that joiners need for a major version upgrade.

    Joiners get that snapshot from the primary. A CCF 6.0 node has only the snapshots that it took while it was the
    primary, so a scrubber must fetch the others to its volume.
    """
    check = present_check(status, record)
    known = check.newest_snapshot if check is not None else None
    return least_snapshot_of_joiners(spec, status) > (known or 0)


def _last_check(status: NetworkStatus, scrub: ScrubVolume) -> tuple[float, str]:
    """Return a sort key: the Unix time of the last such scrub of the volume, then the node's name to break ties."""
    record = status.node(scrub.node)
    check = present_check(status, record) if record is not None else None
    if check is None:
        return 0.0, scrub.node
    last = check.whole_at if scrub.whole and not (check.problem or check.interruptions) else check.at
    return last.timestamp() if last is not None else 0.0, scrub.node


def superseded_generations(status: NetworkStatus, storage_spec: Storage, record: NodeRecord) -> tuple[int, ...]:
    """Return the generations to remove from a node's volume under the retention policy."""
    return () if storage_spec.retention is Retention.KEEP_ALL else unneeded_generations(status, record)


def unneeded_generations(status: NetworkStatus, record: NodeRecord) -> tuple[int, ...]:
    """Return the generations older than a node's own that neither its ledger nor any recovery decision needs."""
    volume = status.volume(record.volume)
    if volume is None or record.generation not in volume.lineage or uncompared_volumes(status):
        return ()
    needed = {*volume.lineage, *volume.possibly_opened, *(one.generation for one in volume.claimed)}
    for prior in status.prior_networks:
        needed.update(prior.lineages.get(volume.name, ()))
    return tuple(number for number in range(record.generation) if number not in needed)


def present_check(status: NetworkStatus, record: NodeRecord) -> LedgerCheck | None:
    """Return the last check of a node's volume, if it covered the generation that this node writes."""
    volume = status.volume(record.volume)
    return _check_of(volume, record.generation) if volume is not None else None


def _check_of(volume: VolumeRecord, generation: int) -> LedgerCheck | None:
    return volume.check if volume.check is not None and volume.check.generation == generation else None


def is_at_rest(status: NetworkStatus) -> bool:
    """Return whether the network is running and no recovery is imminent. A recovery needs the CPU and the disks."""
    return status.phase is Phase.RUNNING and not _is_recovery_near(status)


def _is_recovery_near(status: NetworkStatus) -> bool:
    return status.attempt is not None or status.start is not None or status.quorum.unseen_since is not None


def _stays_degraded(context: ReadOnlyContext) -> bool:
    """Return whether a degraded network should be scrubbed anyway, because it has been degraded for a long time.

    The network must still have a quorum, and no new node may need the disks and the CPU.
    """
    status = context.status
    if status.phase is not Phase.DEGRADED or status.phase_since is None or _is_recovery_near(status):
        return False
    for record in status.current_nodes():
        pod, is_new = context.pod(record), context.now - (record.joined_at or record.planned_at) < MIN_INTERVAL
        if is_new or record.backfill is not None or (pod is not None and pod.stage.running):
            return False
    return context.now - status.phase_since >= SCRUB_DEGRADED_AFTER


def _outcome(context: ReadOnlyContext, pod: PodView) -> Outcome:
    size = known_ledger_bytes(context.status) or to_bytes(context.spec.storage.size) or 0
    return classify(kind_of(pod) or Kind.SCRUBBER, pod, context.now, context.spec.recovery, size)


def _scrubbers(context: ReadOnlyContext) -> Iterator[tuple[NodeRecord, PodView]]:
    """Yield each recorded node that has a scrubber, together with the scrubber's pod."""
    for record in context.status.nodes:
        if (pod := own_pod(context.observation, Kind.SCRUBBER, names.scrubber(record.name))) is not None:
            yield record, pod


def _farthest_verified(check: LedgerCheck | None) -> TxID | None:
    return (check.earlier_up_to or check.up_to) if check is not None else None


def _shrunk_from(before: LedgerCheck | None, report: ScrubReport) -> TxID | None:
    """Return the TxID up to which the ledger was verified before, if the ledger now ends earlier.

    Return None if the ledger has not become shorter. A ledger that lost its last files still verifies correctly, so
    only this comparison with the earlier check reveals the loss.
    """
    farthest = _farthest_verified(before)
    return farthest if farthest is not None and (report.up_to is None or report.up_to < farthest) else None


def _updated_check(
    context: ReadOnlyContext,
    volume: VolumeRecord,
    generation: int,
    pod: PodView,
    report: ScrubReport | None,
    at: datetime,
) -> LedgerCheck:
    mark, before = context.status.high_water_mark, _check_of(volume, generation)
    committed = mark.tx_id if mark is not None else None
    if report is None:
        ended = pod.scanner.terminated
        overdue = f"The scrubber pod did not {'finish in time' if pod.scanner.running else 'start'}."
        problem = describe_exit(ended, 200) if ended is not None else overdue
        known = before or LedgerCheck(at=at, generation=generation)
        disk_fails = ended is not None and ended.exit_code == ExitCode.DISK_ERROR
        failure = ScrubFailure.DISK_ERROR if disk_fails else ScrubFailure.OTHER
        fails_again = disk_fails and known.failure is ScrubFailure.DISK_ERROR
        damage = known.damage or (f"The disk failed in two consecutive scrubs: {problem}" if fails_again else None)
        failed = {"at": at, "problem": problem, "failure": failure, "damage": damage, "interruptions": 0}
        return known.model_copy(update=failed)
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
