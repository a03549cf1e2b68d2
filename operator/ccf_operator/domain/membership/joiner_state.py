"""What has become of a joiner, and what follows: in an open service and in one that is being recovered alike.

`judge_joiner` finds its state, `CONSEQUENCES` has what is done about each, and `steps/joiners.py` does it.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum, auto

from ccf_operator.api.node_status import NodeRecord, PodState, StopReason
from ccf_operator.api.status import JoinFailures, NetworkStatus
from ccf_operator.ccf.failure_log import refused_attestation
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import (
    PLACELESS,
    free_volumes,
    is_cordoned,
    is_machine_available,
)
from ccf_operator.domain.membership.known_to_primary import is_rolled_back
from ccf_operator.domain.membership.trust_objections import is_target_gone
from ccf_operator.domain.nodes.outdated_pods import has_outdated_spec, is_claim_unbound
from ccf_operator.domain.nodes.pod_progress import (
    UNTIL_IT_RUNS,
    describe_state,
    has_waited_too_long,
    may_have_started,
)
from ccf_operator.domain.nodes.termination import (
    describe_ccf_failure,
    describe_termination,
    found_no_room,
    found_no_snapshot,
    missing_bytes,
)
from ccf_operator.domain.nodes.unreported import unreported_end
from ccf_operator.domain.quorum.service import ServiceView, is_pending

ORPHANED_AFTER = timedelta(seconds=30)
"""How long the node it asks must have ended, and the configuration with it been in force: many times what an answer
that was on its way, and the pass that heard the joiner, can take."""


class JoinerState(Enum):
    """What has become of a joiner. Of several that are true of it, the first counts."""

    STOPPING = auto()
    """The operator stops it."""
    JOINED = auto()
    """It has caught up with the primary, as a part of the service."""
    ORPHANED = auto()
    """The members have trusted it, and it never hears of it: the node it asks has ended, and it asks no other.

    Members who trust a joiner as they remove the node through which it joins bring that about, or that node's death
    just then. It holds nothing yet: it would count in every quorum, and take no part for ever (CCF facts §7.1).
    """
    TRUSTED = auto()
    """The members have trusted it."""
    ENDED = auto()
    """It has ended, and was no part of the service."""
    TARGET_GONE = auto()
    """The node it joins through has ended or was removed; it asks no other (CCF facts §7.1)."""
    ROLLED_BACK = auto()
    """It says that it has joined, and the service knows nothing of it: see `known_to_primary`."""
    VOLUME_GONE = auto()
    """The claim of its volume is gone, or goes before it has a machine."""
    POD_GONE = auto()
    """Its pod went before its end was seen."""
    POD_OVER = auto()
    """Its pod was rejected or evicted, it is silent, and its end is not reported."""
    OUTDATED = auto()
    """It has not started, and the spec would make it otherwise by now."""
    RUNNING = auto()
    """It runs, or nobody says that it does not."""
    NO_PLACE = auto()
    """No machine takes it, for the sake of its volume: the one that has it may be full, or gone."""
    UNSCHEDULED_IN_ROLLOUT = auto()
    """No machine takes it, though its volume is not made yet, and a rollout waits for it: the spec may be at fault."""
    UNSCHEDULED = auto()
    """The same where no rollout waits. That is no failure, for the next must be there at once when a machine is."""
    NOT_STARTED = auto()
    """It has not started, for longer than is waited for."""
    POD_DELETED = auto()
    """It has not started, and somebody deletes its pod."""
    STARTING = auto()
    """It has not started yet."""


@dataclass(frozen=True)
class Consequence:
    """What is done about a joiner; by default it is left as it is. One that is stopped stays on record until its end is
    proven, for it may run."""

    stop: StopReason | None = None
    """Why it is stopped where the service has a primary; another takes its place."""
    failure: str | None = None
    """What people are told, if it has failed: the more do, the longer the next waits. Else that comes at once."""
    sets_volume_aside: bool = False
    """Whether the next does not start on its volume, which may be at fault."""
    stop_without_primary: StopReason | None = None
    """Why it is stopped where the service has no primary. Members may have trusted it unseen, so that it counts as one
    that might vote, and may keep a loss from being proven: that it has not started is then all that matters."""


_LEFT = Consequence()

CONSEQUENCES: Mapping[JoinerState, Consequence] = {
    JoinerState.STOPPING: _LEFT,
    JoinerState.JOINED: _LEFT,
    JoinerState.ORPHANED: Consequence(StopReason.TARGET_GONE),
    JoinerState.TRUSTED: _LEFT,  # it is the members' to remove
    JoinerState.ENDED: Consequence(StopReason.NOT_JOINED, "it ended ({why})"),
    JoinerState.TARGET_GONE: Consequence(StopReason.TARGET_GONE, stop_without_primary=StopReason.TARGET_GONE),
    JoinerState.ROLLED_BACK: Consequence(StopReason.ROLLED_BACK, "what made it a part of the service was rolled back"),
    JoinerState.VOLUME_GONE: Consequence(StopReason.VOLUME_GONE, "its claim {volume} is {why}"),
    JoinerState.POD_GONE: Consequence(StopReason.POD_GONE, "its pod is gone, and its end was not seen"),
    JoinerState.POD_OVER: Consequence(StopReason.POD_OVER, "{why}"),
    JoinerState.OUTDATED: Consequence(StopReason.REPLACED, stop_without_primary=StopReason.REPLACED),
    JoinerState.RUNNING: _LEFT,
    JoinerState.NO_PLACE: Consequence(
        StopReason.NOT_STARTED, "no machine could take it on {volume}", sets_volume_aside=True
    ),
    JoinerState.UNSCHEDULED_IN_ROLLOUT: Consequence(StopReason.NOT_STARTED, "{why}"),
    JoinerState.UNSCHEDULED: Consequence(StopReason.NOT_STARTED),
    JoinerState.NOT_STARTED: Consequence(
        StopReason.NOT_STARTED,
        "it did not start on {volume} ({why})",
        sets_volume_aside=True,
        stop_without_primary=StopReason.NOT_STARTED,
    ),
    JoinerState.POD_DELETED: Consequence(stop_without_primary=StopReason.NOT_STARTED),
    JoinerState.STARTING: _LEFT,
}


def judge_joiner(
    context: ReadOnlyContext, record: NodeRecord, observed: ServiceView, trusted: Set[str]
) -> tuple[JoinerState, str]:
    """The state of a joiner of the service of `observed`, and what shows it where people are told.

    `trusted` are the CCF node ids of the configurations of that service: none is known for sure without a primary.
    """
    pod = context.pod(record)
    if record.stop is not None:
        return JoinerState.STOPPING, ""
    if record.joined_at is not None:
        return JoinerState.JOINED, ""
    if record.node_id in trusted:
        return JoinerState.ORPHANED if _is_orphaned(context, record, observed) else JoinerState.TRUSTED, ""
    if record.ended is not None:
        return JoinerState.ENDED, describe_termination(record.ended)
    if observed.primary is not None:
        if (hopeless := _judge_hopeless(context, record)) is not None:
            return hopeless
    elif not _is_seen_waiting(context, record):
        return JoinerState.RUNNING, ""
    elif _has_target_ended(context.status, record):
        return JoinerState.TARGET_GONE, _TARGET_ENDED
    if has_outdated_spec(context, record):
        return JoinerState.OUTDATED, "the spec was corrected"
    if may_have_started(record, pod):
        return JoinerState.RUNNING, ""
    if _finds_no_place(context, record):
        return JoinerState.NO_PLACE, ""
    if has_waited_too_long(record, context.spec.recovery, context.now):
        return _judge_overdue(context.status, record), describe_state(record.state)
    if pod is not None and pod.deleting:
        return JoinerState.POD_DELETED, "somebody deletes its pod"
    return JoinerState.STARTING, ""


def _judge_overdue(status: NetworkStatus, record: NodeRecord) -> JoinerState:
    """The state of a joiner that has not started by its deadline."""
    if record.state is not PodState.UNSCHEDULED:
        return JoinerState.NOT_STARTED
    rollout = status.rollout
    if status.attempt is None and rollout is not None and rollout.is_progressing:
        return JoinerState.UNSCHEDULED_IN_ROLLOUT
    return JoinerState.UNSCHEDULED


def _judge_hopeless(context: ReadOnlyContext, record: NodeRecord) -> tuple[JoinerState, str] | None:
    """What keeps a joiner from ever joining, whether it has started or not; None if nothing does."""
    pod, claim, volume = context.pod(record), context.claim(record.volume), context.status.volume(record.volume)
    if context.status.node(record.join_target or "") is None or is_target_gone(context.status, record):
        return JoinerState.TARGET_GONE, _TARGET_ENDED
    if is_rolled_back(record, context.now):
        return JoinerState.ROLLED_BACK, ""
    if record.pod_uid is None:
        return None  # it is being made, and so may be its claim
    if volume is not None and volume.uid is not None:
        if claim is None:
            return JoinerState.VOLUME_GONE, "gone"
        if claim.deleting and record.machine is None:
            return JoinerState.VOLUME_GONE, "being deleted"
    if pod is None:
        return JoinerState.POD_GONE, ""
    over = unreported_end(record, context.answers(record), pod)
    return (JoinerState.POD_OVER, over) if over is not None else None


_TARGET_ENDED = "the node it joins through has ended or was removed"


def _has_target_ended(status: NetworkStatus, record: NodeRecord) -> bool:
    target = status.node(record.join_target or "")
    return target is not None and target.ended is not None


def waits_for_ended_target(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a joiner says in this pass that it still waits, and the only node it asks has ended (CCF facts §7.1)."""
    return is_pending(context, record) and _has_target_ended(context.status, record)


def _is_orphaned(context: ReadOnlyContext, record: NodeRecord, observed: ServiceView) -> bool:
    """Whether a trusted joiner proves in this pass that it still waits, and the node it asks has ended long ago.

    Its configuration must be the only one in force, for as long; a node that is forgotten has ended.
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
    """Whether the kubelet of a machine that works says that a node has not started there."""
    pod = context.pod(record)
    return (
        record.state in UNTIL_IT_RUNS
        and pod is not None
        and pod.machine is not None
        and is_machine_available(context.observation.machines, pod.machine)
        and not may_have_started(record, pod)
    )


def _finds_no_place(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a joiner gets no machine for the sake of its volume.

    Where there is another place for it, it is not waited for long: it has no machine, so it never ran, and once its pod
    is deleted it never will. A volume that is not made yet is made wherever a machine is found, so it is never the
    cause.
    """
    if record.state is not PodState.UNSCHEDULED or is_claim_unbound(context, record.volume):
        return False
    pod = context.pod(record)
    waited = context.now - (max(record.planned_at, pod.created_at) if pod is not None else record.planned_at)
    if pod is not None and pod.unschedulable is not None and _is_elsewhere_room(context, record):
        return waited > PLACELESS
    return waited > context.spec.recovery.start_deadline


def _is_elsewhere_room(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether another used volume is free, or a machine on which a new one could be made."""
    if next(free_volumes(context), None) is not None:
        return True
    others = [other for other in context.status.live_nodes() if other is not record and other.stop is None]
    held = {other.machine.name for other in others if other.machine is not None}
    unplaced = sum(other.machine is None for other in others)
    bound = context.status.volume(record.volume)
    machines = context.observation.machines or {}
    working = {name for name in machines if is_machine_available(machines, name) and not is_cordoned(machines, name)}
    return len(working - held - {bound.machine if bound is not None else None}) > unplaced


def count_failure(failures: JoinFailures | None, record: NodeRecord, why: str, now: datetime) -> JoinFailures:
    """The failures in a row of joiners that were made alike, with this one."""
    at = record.ended.at if record.ended is not None else now
    alike = failures is not None and failures.spec_digest in (None, record.spec_digest)
    said = describe_ccf_failure(record.ended) if record.ended is not None else None
    return JoinFailures(
        count=failures.count + 1 if failures is not None and alike else 1,
        last_at=at,
        message=f"{record.name}: {why}",
        node=record.name,
        said=said,
        refused=refused_attestation(said or ""),
        attested=failures.attested if failures is not None and alike else None,
        out_of_memory=record.ended is not None and record.ended.out_of_memory,
        full_volume=record.volume if record.ended is not None and found_no_room(record.ended) else None,
        missing_bytes=missing_bytes(record.ended) if record.ended is not None else None,
        no_snapshot=True if record.ended is not None and found_no_snapshot(record.ended) else None,
        spec_digest=record.spec_digest,
    )
