"""This module classifies joiners and defines the action for each state, both in an open service and in a recovery.

`judge_joiner` determines the state, `CONSEQUENCES` maps it to an action, and `steps/joiners.py` carries that out.
"""

from collections.abc import Mapping, Set
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum, auto

from ccf_operator.api.node_status import Ended, NeverRan, NodeRecord, PodState, StopReason
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import JoinFailures, NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.failure_log import is_certificate_rejected, refused_attestation
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.known_to_primary import has_never_arrived, is_rolled_back
from ccf_operator.domain.membership.trust_objections import is_target_gone
from ccf_operator.domain.nodes.active_writers import found_active_writer
from ccf_operator.domain.nodes.futile_starts import why_start_is_futile
from ccf_operator.domain.nodes.machines import is_machine_available
from ccf_operator.domain.nodes.new_pod_settings import replacements_use_new_pod_settings
from ccf_operator.domain.nodes.outdated_pods import (
    has_outdated_spec,
    is_claim_unbound,
    matches_wanted_spec,
    wants_another_claim,
)
from ccf_operator.domain.nodes.pod_progress import (
    UNTIL_IT_RUNS,
    describe_state,
    has_waited_too_long,
    may_have_started,
)
from ccf_operator.domain.nodes.preferred_hosts import why_host_is_given_up
from ccf_operator.domain.nodes.published_names import awaits_record_since
from ccf_operator.domain.nodes.termination import (
    describe_ccf_failure,
    describe_termination,
    found_broken_disk,
    found_no_room,
    found_no_snapshot,
    missing_bytes,
)
from ccf_operator.domain.nodes.unexpected_answers import cannot_report_state
from ccf_operator.domain.nodes.unreported import unreported_end
from ccf_operator.domain.placement.arrivals import has_placement_failed
from ccf_operator.domain.placement.host_wait import longest_wait, wait_with_volume
from ccf_operator.domain.quorum.eviction_protection import runs_in_pending_pod
from ccf_operator.domain.quorum.node_verdict import has_all_nodes, is_working
from ccf_operator.domain.quorum.service import ServiceView, is_pending
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.volumes.attachment import awaits_reboot
from ccf_operator.domain.volumes.reuse import volumes_to_choose_from

REATTACH_WAIT = timedelta(minutes=2)
"""How long a disk may take to attach to another Kubernetes node. A drain evicts the old node after three minutes."""

ORPHANED_AFTER = timedelta(seconds=30)
"""How long a trusted joiner may stay Pending after its join target has terminated, before it counts as orphaned.

The configuration that contains the joiner must have been active for just as long. The time is far longer than one
reconcile, so a join response that is still in transit cannot cause a false result.
"""


class JoinerState(Enum):
    """The state of a joiner. If several states apply, the first one listed counts."""

    STOPPING = auto()
    """The operator is stopping the joiner."""
    JOINED = auto()
    """The joiner is part of the service and has caught up with the primary."""
    ORPHANED = auto()
    """The members trusted the joiner, but it cannot learn that because its only join target has terminated.

    This happens if members trust a joiner while they remove its join target, or if the target fails at that moment. The
    joiner holds no data yet. It would count toward every quorum without ever voting (CCF facts §7.1).
    """
    DIED_CATCHING_UP = auto()
    """The members trusted the joiner, and it has just terminated without having caught up."""
    TRUSTED = auto()
    """The members have trusted the joiner."""
    NOT_MOVED = auto()
    """The volume got no Kubernetes node in time, and is skipped for a while. Neither it nor the spec is at fault."""
    SPARE_BROKEN = auto()
    """A spare volume is read-only or has an I/O error. This is not a failure, because the spec is not at fault."""
    STAGE_FAILED = auto()
    """The `stage` container failed on a reused volume, which may be the cause."""
    ENDED = auto()
    """The joiner terminated before it became part of the service."""
    TARGET_GONE = auto()
    """The join target has terminated, failed or was removed. A joiner contacts no other node (CCF facts §7.1)."""
    UNRESPONSIVE = auto()
    """The joiner does not respond, and is listed in `spec.rollout.replace`."""
    ROLLED_BACK = auto()
    """The joiner reports that it has joined, but the service has no record of it. See `known_to_primary`."""
    VOLUME_GONE = auto()
    """The joiner's PVC is gone, or is being deleted before the pod is scheduled."""
    POD_GONE = auto()
    """The pod disappeared before the operator saw it terminate."""
    POD_OVER = auto()
    """The pod was rejected or evicted, the joiner does not respond, and the kubelet has reported no termination."""
    WRONG_SUFFIX = auto()
    """The joiner waits for a DNS record under a suffix that the spec no longer has. The record may never appear."""
    HELD_AND_OUTDATED = auto()
    """A rollout holds the joiner back because its pod is Pending or it fails requests, and the spec has changed."""
    UNREGISTERED_AND_OUTDATED = auto()
    """The joiner runs, but its request has not arrived for a minute, and the spec has changed."""
    UNREGISTERED_AND_LISTED = auto()
    """The joiner runs, but its request has not arrived for a minute, and it is listed in `spec.rollout.replace`."""
    OUTDATED = auto()
    """The joiner has not started, and it no longer matches the spec."""
    RUNNING = auto()
    """The joiner is running, or there is no evidence that it is not."""
    HOST_GIVEN_UP = auto()
    """The pod was not scheduled on the host that has its disk. The next joiner on the volume may run anywhere."""
    INTERRUPTED = auto()
    """The pod will never start on its Kubernetes node (see `futile_starts`). Its volume is not the cause."""
    NO_SPREAD_PLACE = auto()
    """The pod was not scheduled at the place that would spread the nodes best. The next joiner accepts a worse one."""
    BETTER_VOLUME = auto()
    """The pod waits for a host with an empty volume, and the host that may return has a volume with the ledger."""
    NO_PLACE = auto()
    """The pod is unschedulable with a bound volume, and it tries a changed spec. Either may be the cause."""
    NO_HOST_FOR_VOLUME = auto()
    """The pod is unschedulable with a bound volume, and no Kubernetes node came in the time that an autoscaler gets."""
    UNSCHEDULED_IN_ROLLOUT = auto()
    """The pod is unschedulable although its volume is unbound, and it tries a changed spec, which may be wrong."""
    UNSCHEDULED = auto()
    """The pod only waits for a host.

    This is not a failure, so no backoff delays the next pod when a Kubernetes node becomes available.
    """
    NOT_STARTED = auto()
    """The joiner missed its start deadline."""
    POD_DELETED = auto()
    """The joiner has not started, and its pod is being deleted."""
    STARTING = auto()
    """The joiner has not started yet."""


@dataclass(frozen=True)
class Consequence:
    """The action for a joiner state. The default is to do nothing.

    A stopped joiner may still be running, so its record stays until its termination is proven.
    """

    stop: StopReason | None = None
    """The reason to stop the joiner if the service has a primary. Another joiner replaces it."""
    failure: str | None = None
    """The message if the state is a failure. Each failure lengthens the backoff. Other states cause no delay."""
    sets_volume_aside: bool = False
    """Whether the next joiner avoids this volume, because the volume may be the cause."""
    stop_without_primary: StopReason | None = None
    """The reason to stop the joiner if the service has no primary.

    Members may have trusted the joiner without the operator seeing that. The joiner then counts as a possible voter and
    can keep a quorum loss from being proven. Only joiners that have not started are stopped in that situation.
    """


_NO_ACTION = Consequence()

CONSEQUENCES: Mapping[JoinerState, Consequence] = {
    JoinerState.STOPPING: _NO_ACTION,
    JoinerState.JOINED: _NO_ACTION,
    JoinerState.ORPHANED: Consequence(StopReason.TARGET_GONE),
    JoinerState.DIED_CATCHING_UP: Consequence(failure="The node terminated before it had caught up ({why})."),
    JoinerState.TRUSTED: _NO_ACTION,  # Only the members can remove a trusted node.
    JoinerState.NOT_MOVED: Consequence(StopReason.REPLACED),
    JoinerState.SPARE_BROKEN: Consequence(StopReason.REPLACED),
    JoinerState.STAGE_FAILED: Consequence(
        StopReason.NOT_JOINED, "The node terminated ({why}).", sets_volume_aside=True
    ),
    JoinerState.ENDED: Consequence(StopReason.NOT_JOINED, "The node terminated ({why})."),
    JoinerState.TARGET_GONE: Consequence(StopReason.TARGET_GONE, stop_without_primary=StopReason.TARGET_GONE),
    JoinerState.UNRESPONSIVE: Consequence(StopReason.NOT_JOINED),
    JoinerState.ROLLED_BACK: Consequence(
        StopReason.ROLLED_BACK, "The transaction that added the node to the service was rolled back."
    ),
    JoinerState.VOLUME_GONE: Consequence(StopReason.VOLUME_GONE, "{why}"),
    JoinerState.POD_GONE: Consequence(StopReason.POD_GONE, "The pod was removed before the operator saw it terminate."),
    JoinerState.POD_OVER: Consequence(StopReason.POD_OVER, "{why}"),
    JoinerState.WRONG_SUFFIX: Consequence(StopReason.NOT_NEEDED),
    JoinerState.HELD_AND_OUTDATED: Consequence(StopReason.NOT_NEEDED),
    JoinerState.UNREGISTERED_AND_OUTDATED: Consequence(StopReason.NOT_NEEDED),
    JoinerState.UNREGISTERED_AND_LISTED: Consequence(StopReason.NOT_NEEDED),
    JoinerState.OUTDATED: Consequence(StopReason.REPLACED, stop_without_primary=StopReason.REPLACED),
    JoinerState.RUNNING: _NO_ACTION,
    JoinerState.HOST_GIVEN_UP: Consequence(StopReason.REPLACED),
    JoinerState.INTERRUPTED: Consequence(StopReason.NOT_STARTED, "{why}", stop_without_primary=StopReason.NOT_STARTED),
    JoinerState.NO_SPREAD_PLACE: Consequence(StopReason.REPLACED),
    JoinerState.BETTER_VOLUME: Consequence(StopReason.REPLACED),
    JoinerState.NO_PLACE: Consequence(
        StopReason.NOT_STARTED, "No Kubernetes node could run the pod with volume {volume}.", sets_volume_aside=True
    ),
    JoinerState.NO_HOST_FOR_VOLUME: Consequence(StopReason.NOT_STARTED, sets_volume_aside=True),
    JoinerState.UNSCHEDULED_IN_ROLLOUT: Consequence(StopReason.NOT_STARTED, "{why}"),
    JoinerState.UNSCHEDULED: Consequence(StopReason.NOT_STARTED),
    JoinerState.NOT_STARTED: Consequence(
        StopReason.NOT_STARTED,
        "The node did not start on volume {volume}. {why}",
        sets_volume_aside=True,
        stop_without_primary=StopReason.NOT_STARTED,
    ),
    JoinerState.POD_DELETED: Consequence(stop_without_primary=StopReason.NOT_STARTED),
    JoinerState.STARTING: _NO_ACTION,
}


def judge_joiner(
    context: ReadOnlyContext, record: NodeRecord, observed: ServiceView, trusted: Set[str]
) -> tuple[JoinerState, str]:
    """Return the state of a joiner of the `observed` service, and the explanation for messages, which may be empty.

    The explanation is a complete sentence, but for a terminated joiner it is the list from `describe_termination`.
    `trusted` holds the CCF node IDs in the service's configurations. Without a primary, they are not known for certain.
    """
    pod = context.pod(record)
    if record.stop is not None:
        return JoinerState.STOPPING, ""
    if record.joined_at is not None:
        return JoinerState.JOINED, ""
    if record.node_id in trusted:
        return _judge_trusted(context, record, observed)
    if observed.primary is not None and _has_move_failed(context, record):
        return JoinerState.NOT_MOVED, f"Volume {record.volume} could not move to an available Kubernetes node."
    if record.ended is not None:
        return _judge_terminated(context.status, record, record.ended)
    if observed.primary is not None:
        if (hopeless := _judge_hopeless(context, record) or _judge_abandoned(context, record, observed)) is not None:
            return hopeless
        if _awaits_wrong_suffix(context, record):
            return JoinerState.WRONG_SUFFIX, ""
        if _is_held_and_outdated(context, record):
            return JoinerState.HELD_AND_OUTDATED, ""
        if (unregistered := _judge_unregistered(context, record, observed)) is not None:
            return unregistered
    elif not _is_seen_waiting(context, record):
        return JoinerState.RUNNING, ""
    elif _has_target_ended(context.status, record):
        return JoinerState.TARGET_GONE, _TARGET_ENDED
    if has_outdated_spec(context, record):
        changed = "The settings for new PVCs have" if wants_another_claim(context, record) else "The spec has"
        return JoinerState.OUTDATED, f"{changed} changed."
    if may_have_started(record, pod):
        return JoinerState.RUNNING, ""
    return _judge_unstarted(context, record)


def _judge_trusted(context: ReadOnlyContext, record: NodeRecord, observed: ServiceView) -> tuple[JoinerState, str]:
    stored = context.observation.status.node(record.name)
    if record.ended is not None and stored is not None and stored.ended is None:
        return JoinerState.DIED_CATCHING_UP, describe_termination(record.ended)
    return JoinerState.ORPHANED if _is_orphaned(context, record, observed) else JoinerState.TRUSTED, ""


def _judge_terminated(status: NetworkStatus, record: NodeRecord, ended: Ended) -> tuple[JoinerState, str]:
    volume = status.volume(record.volume)
    if volume is not None and volume.lineage and found_broken_disk(ended):
        return JoinerState.SPARE_BROKEN, f"Volume {volume.name} is read-only, or its disk has failed."
    is_error = ended.exit_code in (ExitCode.FAILED, ExitCode.DISK_ERROR)
    is_stage_error = ended.never_ran is NeverRan.STAGE_FAILED and is_error
    state = JoinerState.STAGE_FAILED if is_stage_error and record.generation > 0 else JoinerState.ENDED
    return state, describe_termination(ended)


def _judge_abandoned(
    context: ReadOnlyContext, record: NodeRecord, observed: ServiceView
) -> tuple[JoinerState, str] | None:
    """Return the state of a joiner that is no longer awaited because it or its target hangs, or else None."""
    rollout, target = context.status.rollout, context.status.node(record.join_target or "")
    is_replaced = rollout is not None and rollout.is_progressing and record.join_target in rollout.unhealthy_nodes
    if is_replaced and target is not None and not is_working(observed, target, context.now):
        return JoinerState.TARGET_GONE, "The node that it joins through has failed."
    if record.name in context.spec.rollout.replace and context.answers(record) is None:
        return JoinerState.UNRESPONSIVE, ""
    return None


def _judge_unregistered(
    context: ReadOnlyContext, record: NodeRecord, observed: ServiceView
) -> tuple[JoinerState, str] | None:
    """Return the state of a joiner that provably is no part of the service and has a reason to go, or else None."""
    if not has_never_arrived(context, observed, record):
        return None
    if _has_spec_changed(context, record):
        return JoinerState.UNREGISTERED_AND_OUTDATED, "Its join request has not arrived, and the spec has changed."
    if record.name in context.spec.rollout.replace:
        return JoinerState.UNREGISTERED_AND_LISTED, "Its join request has not arrived, and you asked to replace it."
    return None


def _judge_unstarted(context: ReadOnlyContext, record: NodeRecord) -> tuple[JoinerState, str]:
    pod = context.pod(record)
    if (why := why_host_is_given_up(context, record)) is not None:
        return JoinerState.HOST_GIVEN_UP, why
    if record.move_deadline is not None and record.state is PodState.UNSCHEDULED:
        return JoinerState.STARTING, ""
    if (why := why_start_is_futile(context, record)) is not None:
        return JoinerState.INTERRUPTED, why
    if (own := _better_volume(context, record)) is not None:
        return JoinerState.BETTER_VOLUME, f"It can reuse volume {own.name} when Kubernetes node {own.machine} returns."
    if has_placement_failed(context, record):
        outcome = "was not admitted with the placement that" if pod is None else "could not be scheduled where it"
        return JoinerState.NO_SPREAD_PLACE, f"Its pod {outcome} would spread the nodes best."
    if _is_blocked_by_volume(context, record):
        return _judge_blocked(context, record), f"No Kubernetes node could run the pod with volume {record.volume}."
    if has_waited_too_long(record, context.spec.recovery, context.now):
        return _judge_overdue(context, record), describe_state(record.state)
    if pod is not None and pod.deleting:
        return JoinerState.POD_DELETED, "The pod is being deleted."
    return JoinerState.STARTING, ""


def _judge_blocked(context: ReadOnlyContext, record: NodeRecord) -> JoinerState:
    """Return the state of a joiner that abandons its volume. A wait that was cut short proves nothing about it."""
    is_cut_short = _time_unscheduled(context, record) <= longest_wait(context)
    # A missing node returns only after the rollout has stopped if the spec is at fault, so each of its tries counts.
    if is_spec_on_trial(context) and not (is_cut_short and has_all_nodes(context)):
        return JoinerState.NO_PLACE
    return JoinerState.NOT_MOVED if is_cut_short else JoinerState.NO_HOST_FOR_VOLUME


def has_given_up_place(record: NodeRecord, state: JoinerState) -> bool:
    """Return whether a joiner in this state shows that the zones of its tentative placement have no room."""
    if state is JoinerState.NOT_MOVED and record.state is PodState.UNSCHEDULED and record.placement is not None:
        return record.placement.tentative and record.placement.host_wanted_at is not None
    return state is JoinerState.NO_SPREAD_PLACE


def _better_volume(context: ReadOnlyContext, record: NodeRecord) -> VolumeRecord | None:
    if record.state is not PodState.UNSCHEDULED or not is_claim_unbound(context, record.volume):
        return None
    return next((volume for volume in volumes_to_choose_from(context) if awaits_reboot(context, volume)), None)


def _has_move_failed(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a volume still has a writer, or had to move and was not scheduled or attached in time."""
    is_moving = record.move_deadline is not None or _was_left_behind(context.status, record)
    if not is_moving or record.ended is not None or may_have_started(record, context.pod(record)):
        return found_active_writer(record)
    if record.state is PodState.UNSCHEDULED and record.move_deadline is not None:
        return context.now > record.move_deadline or _is_blocked_by_volume(context, record)
    limit = min(REATTACH_WAIT, context.spec.recovery.start_deadline)
    return record.state is PodState.ATTACHING and context.now - (record.state_since or context.now) > limit


def _was_left_behind(status: NetworkStatus, record: NodeRecord) -> bool:
    """Return whether a recovery opened without this joiner. A skipped candidate may have begun to move its volume."""
    opened_at = status.service.opened_at
    return status.attempt is None and record.generation > 0 and opened_at is not None and record.planned_at < opened_at


def _awaits_wrong_suffix(context: ReadOnlyContext, record: NodeRecord) -> bool:
    is_waiting = awaits_record_since(record) is not None
    return is_waiting and record.dns_suffix not in (context.spec.dns_suffix, context.node_spec.dns_suffix)


def _is_held_and_outdated(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a joiner that a rollout holds back is outdated. The members are not asked to trust it."""
    before = context.observation.status.rollout
    is_faulty = runs_in_pending_pod(context, record) or cannot_report_state(context.status, record.name)
    is_held = before is not None and record.node_id in before.waiting and is_faulty
    return is_held and not matches_wanted_spec(context, record)


def _has_spec_changed(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Without a digest, the joiner's spec is unknown. An upgrade of the operator must not replace it."""
    return record.spec_digest is not None and not matches_wanted_spec(context, record)


def _judge_overdue(context: ReadOnlyContext, record: NodeRecord) -> JoinerState:
    """Return the state of a joiner that has missed its start deadline."""
    if record.state is not PodState.UNSCHEDULED:
        return JoinerState.NOT_STARTED
    return JoinerState.UNSCHEDULED_IN_ROLLOUT if is_spec_on_trial(context) else JoinerState.UNSCHEDULED


def is_spec_on_trial(context: ReadOnlyContext) -> bool:
    """Return whether an unschedulable joiner counts against the change that a rollout makes (rule 23).

    The extra node of a rollout counts against any change of the revision or the storage class. The replacement of a
    missing node counts only against new pod settings, because otherwise the previous revision has no host either.
    """
    rollout = context.status.rollout
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE or context.status.attempt is not None:
        return False
    if not has_all_nodes(context):  # A pause does not keep the new settings from replacements.
        return rollout.failure is None and replacements_use_new_pod_settings(context)
    if not rollout.is_progressing:
        return False
    return not rollout.previous.is_same(rollout.to) or rollout.from_storage_class is not None


def _judge_hopeless(context: ReadOnlyContext, record: NodeRecord) -> tuple[JoinerState, str] | None:
    """Return the state and the explanation of a joiner that can never join, or None if it still can.

    This applies whether or not the joiner has started.
    """
    pod, claim, volume = context.pod(record), context.claim(record.volume), context.status.volume(record.volume)
    if context.status.node(record.join_target or "") is None or is_target_gone(context.status, record):
        return JoinerState.TARGET_GONE, _TARGET_ENDED
    if is_rolled_back(record, context.now):
        return JoinerState.ROLLED_BACK, ""
    if record.pod_uid is None:
        return None  # The pod is still being created, and the PVC may be too.
    if volume is not None and volume.uid is not None:
        if claim is None:
            return JoinerState.VOLUME_GONE, f"PVC {record.volume} no longer exists."
        if claim.deleting and record.machine is None:
            return JoinerState.VOLUME_GONE, f"PVC {record.volume} is being deleted."
    if pod is None:
        return JoinerState.POD_GONE, ""
    over = unreported_end(record, context.answers(record), pod)
    return (JoinerState.POD_OVER, over) if over is not None else None


_TARGET_ENDED = "The node that it joins through has terminated or was removed."


def _has_target_ended(status: NetworkStatus, record: NodeRecord) -> bool:
    target = status.node(record.join_target or "")
    return target is not None and target.ended is not None


def waits_for_ended_target(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a joiner reports Pending although its only join target has terminated (CCF facts §7.1)."""
    return is_pending(context, record) and _has_target_ended(context.status, record)


def _is_orphaned(context: ReadOnlyContext, record: NodeRecord, observed: ServiceView) -> bool:
    """Return whether a trusted joiner is still pending `ORPHANED_AFTER` after its join target terminated.

    Its configuration must have been the only active one for just as long. A target without a record has terminated.
    """
    known = context.status.configuration
    if known is None or known.service != observed.key or known.pending or len(observed.configs) != 1:
        return False
    if not is_pending(context, record) or record.join_target is None:
        return False
    target = context.status.node(record.join_target)
    since = [known.seen_at]
    if target is not None:
        if target.ended is None:
            return False
        since.append(target.ended.at)
    return context.now - max(since) > ORPHANED_AFTER


def _is_seen_waiting(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the kubelet of an available Kubernetes node reports that the node has not started."""
    pod = context.pod(record)
    return (
        record.state in UNTIL_IT_RUNS
        and pod is not None
        and pod.machine is not None
        and is_machine_available(context.observation.machines, pod.machine)
        and not may_have_started(record, pod)
    )


def _is_blocked_by_volume(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a joiner has been unschedulable for too long because of its volume.

    Giving up is safe because an unscheduled pod has never run, and never will once it is deleted. An unbound volume is
    never the cause, because it is provisioned wherever the pod is scheduled.
    """
    pod, volume = context.pod(record), context.status.volume(record.volume)
    if record.state is not PodState.UNSCHEDULED or volume is None or is_claim_unbound(context, record.volume):
        return False
    if pod is None or pod.unschedulable is None:  # The scheduler has not tried the pod yet.
        return _time_unscheduled(context, record) > context.spec.recovery.start_deadline
    wait = wait_with_volume(context, volume, is_spec_on_trial=is_spec_on_trial(context))
    return _time_unscheduled(context, record) > wait


def _time_unscheduled(context: ReadOnlyContext, record: NodeRecord) -> timedelta:
    pod = context.pod(record)
    created_at = pod.created_at if pod is not None else record.planned_at
    # The joiner may have waited for the host of a failed node. Its PVC is then bound just before its pod.
    freed_at = [
        node.ended.at for node in context.status.nodes if node.ended and node.absence and record.replaces_unhealthy
    ]
    return context.now - max(record.planned_at, created_at, *freed_at)


def _describe_rejected_certificate(record: NodeRecord) -> str:
    host = f"Kubernetes node {record.machine.name}" if record.machine is not None else "its Kubernetes node"
    return (
        "It rejected the TLS certificate of the node that it joins through. A wrong clock has this effect, so check "
        f"the clock of {host}. If the clock is correct, check whether that certificate or the service certificate "
        "has expired, and whether a proxy intercepts the connection."
    )


def count_failure(failures: JoinFailures | None, record: NodeRecord, why: str, now: datetime) -> JoinFailures:
    """Return the record of consecutive join failures with the same pod spec, including this failure."""
    at = record.ended.at if record.ended is not None else now
    same_spec = failures is not None and failures.spec_digest in (None, record.spec_digest)
    ccf_failure = describe_ccf_failure(record.ended) if record.ended is not None else None
    output = (record.ended.message or "") if record.ended is not None and ccf_failure is not None else ""
    hint = _describe_rejected_certificate(record) if is_certificate_rejected(output) else None
    earlier = failures if same_spec else None
    is_unscheduled = record.state is PodState.UNSCHEDULED and (earlier is None or earlier.unscheduled)
    return JoinFailures(
        count=earlier.count + 1 if earlier is not None else 1,
        last_at=at,
        message=join_sentences(f"Node {record.name} failed to join.", why, hint),
        node=record.name,
        said=ccf_failure,
        refused=refused_attestation(output),
        attested=earlier.attested if earlier is not None else None,
        out_of_memory=record.ended is not None and record.ended.out_of_memory,
        full_volume=record.volume if record.ended is not None and found_no_room(record.ended) else None,
        missing_bytes=missing_bytes(record.ended) if record.ended is not None else None,
        no_snapshot=True if record.ended is not None and found_no_snapshot(record.ended) else None,
        unscheduled=True if is_unscheduled else None,
        spec_digest=record.spec_digest,
    )
