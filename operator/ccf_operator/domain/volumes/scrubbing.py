"""This module schedules scrubbing, in which a helper pod (the scrubber) reads and verifies the ledger on a volume.

A scrubber can run while a node uses the volume. It also measures the disk space, fetches missing snapshots and removes
unneeded generations. Its result is recorded as the volume's check. A spare volume is one that holds a ledger but has no
node.

Scrubbing finds corruption before the ledger is needed. It also shortens recoveries, which can skip the part of the
ledger that is already verified (`ccf.ledger.checkpoints`).
"""

from collections.abc import Container, Iterator
from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.api.volume_status import ScrubFailure, VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, ScrubSpareVolume, ScrubVolume
from ccf_operator.domain.helper_pods.lifecycle import WantedPod, helper_pod_changes, own_pods
from ccf_operator.domain.helper_pods.long_reads import is_recovery_near, must_stop_long_reads
from ccf_operator.domain.helper_pods.policy import Kind, kind_of
from ccf_operator.domain.nodes.ledger_sources import check_of, present_check, uncompared_volumes
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.quorum.node_verdict import has_failed
from ccf_operator.domain.volumes.ledgers import spare_volumes
from ccf_operator.domain.volumes.retention import scrub_with_removals
from ccf_operator.domain.volumes.scrub_reasons import (
    INTERVAL_AFTER_PROBLEM,
    MIN_INTERVAL,
    ScrubReason,
    cannot_await_full_scrub,
    is_at_rest,
    is_scrubbed,
    needs_scrub_for_space,
    scrub_reason,
)
from ccf_operator.domain.volumes.scrub_results import scrub_outcome, spare_scrubber_name
from ccf_operator.model import labels, names

_KINDS = (Kind.SCRUBBER, Kind.SPARE_SCRUBBER)


SCRUB_DEGRADED_AFTER = timedelta(hours=1)
"""How long a network must be degraded before scrubbing resumes. By then, it has usually healed or begun a recovery."""


def scrub_changes(context: ReadOnlyContext, surplus: Container[str] = ()) -> Iterator[Effect]:
    """Yield the effects that create and delete scrubber pods.

    One volume is scrubbed at a time, but a full scrub can take hours, so incremental ones continue alongside it.
    A scrubber is deleted when it finishes, or when the network needs the disks, for example for a recovery.
    """
    observation = context.observation
    spare = [it for it in spare_volumes(context) if it.name not in surplus] if _has_settled(context) else []
    to_measure = {spare_scrubber_name(volume): volume for volume in _volumes_to_measure(context)}
    working = _working_scrubbers(context, [*spare, *to_measure.values()])
    are_whole = all(map(_reads_whole_ledger, working.values()))
    wanted: list[WantedPod[Effect]] = [
        WantedPod(name) for name, pod in working.items() if name in to_measure or _stays(context, pod)
    ]
    if to_measure:
        wanted += (_spare_scrubber(to_measure[name]) for name in sorted(to_measure.keys() - observation.pods.keys()))
    elif are_whole and not is_recovery_near(context.status):
        may_be_whole = not working and (is_at_rest(context.status) or _cannot_wait_for_rest(context))
        if following := _next_scrubber(context, spare, may_be_whole):
            wanted.append(following)
    return helper_pod_changes(observation, wanted, *_KINDS)


def _working_scrubbers(context: ReadOnlyContext, without_node: list[VolumeRecord]) -> dict[str, PodView]:
    """Return, by name, the unfinished scrubbers of the nodes that stay and of the volumes in `without_node`."""
    eligible = {names.scrubber(record.name) for record in context.status.live_nodes() if record.stop is None}
    eligible.update(map(spare_scrubber_name, without_node))
    pods = (pod for pod in own_pods(context.observation, *_KINDS) if pod.name in eligible and not pod.deleting)
    return {pod.name: pod for pod in pods if not scrub_outcome(context, pod).is_over}


def _reads_whole_ledger(scrubber: PodView) -> bool:
    return labels.WHOLE_SCRUB in scrubber.labels or kind_of(scrubber) is Kind.SPARE_SCRUBBER


def _stays(context: ReadOnlyContext, scrubber: PodView) -> bool:
    """Return whether a working scrubber continues. A volume that is running out of space takes priority."""
    record = next((it for it in context.status.live_nodes() if names.scrubber(it.name) == scrubber.name), None)
    if record is None:
        return _may_continue(context)
    if _reads_whole_ledger(scrubber):
        return _may_continue(context) and not cannot_await_full_scrub(context, record)
    return _may_continue(context) or (
        not must_stop_long_reads(context.status) and needs_scrub_for_space(context, record)
    )


def _may_continue(context: ReadOnlyContext) -> bool:
    """Return whether running scrubbers may keep the disks. An election can make a network degraded for a moment."""
    if must_stop_long_reads(context.status):
        return False
    return context.status.phase is Phase.RUNNING or _has_only_running_nodes(context) or _cannot_wait_for_rest(context)


def _cannot_wait_for_rest(context: ReadOnlyContext) -> bool:
    """Return whether a recovery has skipped files, or the network may never become healthy."""
    return bool(uncompared_volumes(context.status)) or _stays_degraded(context)


def _has_only_running_nodes(context: ReadOnlyContext) -> bool:
    """Return whether all nodes of an open service have joined, and none needs a replacement."""
    status = context.status
    if status.phase not in (Phase.RUNNING, Phase.DEGRADED):
        return False
    live = list(status.current_nodes())
    if any(record.joined_at is None or has_failed(record, context.now) for record in live):
        return False
    voters = status.configuration.nodes if status.configuration is not None else ()
    return {record.node_id for record in live}.issuperset(voters)


def _next_scrubber(context: ReadOnlyContext, spare: list[VolumeRecord], may_be_whole: bool) -> WantedPod[Effect] | None:
    """Return the scrubber for the volume with the oldest check, among the volumes that are due."""
    due: list[tuple[tuple[float, str], WantedPod[Effect]]] = [
        (_last_check(context.status, scrub), WantedPod(names.scrubber(scrub.node), scrub))
        for scrub in _due_scrubs(context, may_be_whole)
    ]
    for volume in spare:
        if may_be_whole and is_at_rest(context.status) and _is_spare_due(context, volume):
            last = volume.check.at.timestamp() if volume.check is not None else 0.0
            due.append(((last, volume.name), _spare_scrubber(volume)))
    return min(due, key=lambda it: it[0])[1] if due else None


def _due_scrubs(context: ReadOnlyContext, may_be_whole: bool) -> Iterator[ScrubVolume]:
    if context.status.high_water_mark is None or not is_scrubbed(context.spec.storage):
        return
    for record in context.status.live_nodes():
        if _can_be_scrubbed(context, record) and (reason := scrub_reason(context, record, may_be_whole=may_be_whole)):
            yield _scrub_for(context, record, reason, may_be_whole=may_be_whole)


def _can_be_scrubbed(context: ReadOnlyContext, record: NodeRecord) -> bool:
    if not record.serves_complete_ledger or record.stop is not None or record.machine is None:
        return False
    claim = context.claim(record.volume)
    if claim is None or claim.deleting:
        return False  # Kubernetes does not schedule pods that use a missing or terminating PVC.
    return names.scrubber(record.name) not in context.observation.pods


def _scrub_for(context: ReadOnlyContext, record: NodeRecord, reason: ScrubReason, *, may_be_whole: bool) -> ScrubVolume:
    if reason is ScrubReason.NEW_SNAPSHOTS:
        return scrub_with_removals(context, record, whole=False)
    if reason in (ScrubReason.INTERVAL, ScrubReason.DEFERRED_COMPARISON):
        # No generation is removed right after a recovery, because an administrator may still need it.
        may_remove = reason is ScrubReason.INTERVAL and is_at_rest(context.status)
        return scrub_with_removals(context, record, whole=True, removes_generations=may_remove)
    check = present_check(context.status, record)
    # The node that began this generation skipped the verified files, and disks can corrupt data silently.
    has_skipped_files = record.generation > 0 and (check is None or check.whole_at is None)
    # Damage that a copier found can also be in files that were verified earlier.
    is_damaged = check is not None and check.damage is not None
    return scrub_with_removals(context, record, whole=may_be_whole and (has_skipped_files or is_damaged))


def _spare_scrubber(volume: VolumeRecord) -> WantedPod[Effect]:
    return WantedPod(spare_scrubber_name(volume), ScrubSpareVolume(volume.name, volume.lineage[-1]))


def _volumes_to_measure(context: ReadOnlyContext) -> Iterator[VolumeRecord]:
    """Yield the volumes whose disk space must be measured immediately, because a trusted node crashed on them.

    A full volume is the usual cause of a crash, and CCF's log does not reliably report it. A scrubber tries once to
    measure each volume, without waiting for other scrubbers or for a healthy network. In a recovery, the candidates'
    init containers measure the volumes instead.
    """
    configuration = context.status.configuration
    if configuration is None or is_recovery_near(context.status) or not is_scrubbed(context.spec.storage):
        return
    aborted = {
        (record.volume, record.generation)
        for record in context.status.nodes
        if record.node_id in configuration.nodes
        and record.ended is not None
        and describe_ccf_failure(record.ended) is not None
    }
    for volume in spare_volumes(context) if aborted else ():
        check = check_of(volume, volume.lineage[-1])
        if (volume.name, volume.lineage[-1]) in aborted and (check is None or not check.without_node):
            yield volume


def _has_settled(context: ReadOnlyContext) -> bool:
    """Return whether no node is joining or leaving, so that no node is about to need a spare volume."""
    rollout = context.status.rollout
    if not _has_only_running_nodes(context) or (rollout is not None and rollout.is_progressing):
        return False
    return all(record.backfill is None and record.stop is None for record in context.status.current_nodes())


def _is_spare_due(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether a volume without a node should be scrubbed now.

    Its ledger does not grow, so only the time since the last scrub counts. A scrub that was interrupted or found a
    disk error is retried sooner.
    """
    storage, check = context.spec.storage, check_of(volume, volume.lineage[-1])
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


def _last_check(status: NetworkStatus, scrub: ScrubVolume) -> tuple[float, str]:
    """Return a sort key: the Unix time of the last such scrub of the volume, then the node's name to break ties."""
    record = status.node(scrub.node)
    check = present_check(status, record) if record is not None else None
    if check is None:
        return 0.0, scrub.node
    last = check.whole_at if scrub.whole and not (check.problem or check.interruptions) else check.at
    return last.timestamp() if last is not None else 0.0, scrub.node


def _stays_degraded(context: ReadOnlyContext) -> bool:
    """Return whether a degraded network should be scrubbed anyway, because it has been degraded for a long time.

    No new node may need the disks and the CPU.
    """
    status = context.status
    if status.phase is not Phase.DEGRADED or status.phase_since is None:
        return False
    for record in status.current_nodes():
        pod, is_new = context.pod(record), context.now - (record.joined_at or record.planned_at) < MIN_INTERVAL
        if is_new or record.backfill is not None or (pod is not None and pod.stage.running):
            return False
    return context.now - status.phase_since >= SCRUB_DEGRADED_AFTER
