"""This module plans the next joiner: its volume, its join target and its start time.

The same rules apply to an open service and to a service that is being recovered.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta

from ccf_operator.api.node_status import Backfill, Command, LedgerHistory, NodeRecord, Placement, PodState, StopReason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.default_durability import EffectiveSpec
from ccf_operator.domain.membership.backfill import may_backfill
from ccf_operator.domain.membership.ledger_history import history_for_joiner, is_copying_long_ledger, length_at_primary
from ccf_operator.domain.nodes.image_refusals import may_start_joiner
from ccf_operator.domain.nodes.join_interface import port_to_join_through
from ccf_operator.domain.nodes.new_records import new_node, new_volume
from ccf_operator.domain.nodes.outdated_pods import is_claim_unbound
from ccf_operator.domain.nodes.published_names import published_host
from ccf_operator.domain.nodes.unidentified_joiners import suspect_hosts
from ccf_operator.domain.placement.arrivals import Arrival, place_joiner
from ccf_operator.domain.placement.departures import Outgoing
from ccf_operator.domain.placement.host_wait import time_to_move
from ccf_operator.domain.placement.suspect_hosts import substitute_host
from ccf_operator.domain.security_policy import has_usable_policy
from ccf_operator.domain.spec_digests import pod_spec_digest
from ccf_operator.domain.volumes.attachment import is_any_host_free, is_displaced
from ccf_operator.domain.volumes.disk_space import known_ledger_bytes
from ccf_operator.domain.volumes.ledger_length import LedgerLength
from ccf_operator.domain.volumes.reuse import blank_volume, volume_to_retry, volumes_to_choose_from
from ccf_operator.domain.volumes.scrub_reasons import lacks_snapshot_for_upgrade
from ccf_operator.model import names
from ccf_operator.model.backoff import Backoff

NODE_BACKOFF = Backoff(timedelta(seconds=5), timedelta(minutes=5))
"""The delay between the failure of a new node and the start of the next one."""

PLACING_WAIT = timedelta(seconds=15)
"""How long joiners that need a new volume wait for a joiner on an existing volume to be scheduled."""


def service_joiners(status: NetworkStatus) -> list[NodeRecord]:
    """Return the recorded joiners of the service, without those that the current recovery attempt created."""
    return [record for record in status.service_nodes() if record.command is Command.JOIN]


@dataclass(frozen=True)
class WantedJoiners:
    """A request for `count` joiners with `spec`.

    They join the service with `certificate` through its primary, `target`. `outgoing` is set for the extra node of a
    rollout. `retired` names the running nodes that the members have removed, and the failed node that they will.
    """

    count: int
    target: NodeRecord
    certificate: str
    spec: EffectiveSpec
    attempt: int | None = None
    outgoing: Outgoing = field(default_factory=Outgoing)
    retired: frozenset[str] = frozenset()


@dataclass(frozen=True)
class NewJoiner:
    """A joiner to add, and its volume. `retries_volume` is set if the volume was set aside and gets another try."""

    node: NodeRecord
    volume: VolumeRecord
    retries_volume: bool


@dataclass(frozen=True)
class _VolumeChoice:
    """The volume that a joiner gets, and where its pod should run."""

    volume: VolumeRecord
    placement: Placement | None
    is_retry: bool
    """Whether the volume was set aside and gets another try."""
    may_have_to_move: bool
    """Whether the Kubernetes node that last used the volume cannot run the joiner, or that is unknown."""


def next_joiner(context: ReadOnlyContext, wanted: WantedJoiners) -> NewJoiner | None:
    """Return the next joiner, or None if it must wait, for example after a recent failure."""
    if not may_plan_joiner(context, wanted.spec):
        return None
    if not _can_target_take_joiner(context, wanted):
        return None
    choice = _choose_volume(context, wanted)
    if choice is None:
        return None
    return NewJoiner(_joiner_record(context, wanted, choice), choice.volume, retries_volume=choice.is_retry)


def _can_target_take_joiner(context: ReadOnlyContext, wanted: WantedJoiners) -> bool:
    """Return whether the primary can give one more joiner what it needs to start."""
    target = wanted.target
    if target.backfill is not None:
        return False  # It has no ledger to send, and refuses joiners that start before its snapshot.
    if is_copying_long_ledger(context, target):
        return False  # It buffers in memory the entries that each such joiner has not received yet.
    # In some upgrades, a joiner exits if it gets no snapshot.
    return not lacks_snapshot_for_upgrade(context.status, target, wanted.spec)


def _choose_volume(context: ReadOnlyContext, wanted: WantedJoiners) -> _VolumeChoice | None:
    """Return the joiner's volume, or None if it must wait. A free volume is preferred if it keeps the nodes spread."""
    free = volumes_to_choose_from(context)
    if substitute_host(context) is not None:
        free = [volume for volume in free if volume.machine not in suspect_hosts(context.status)]
    displaced = {volume.name for volume in free if is_displaced(context, volume)}
    arrival = Arrival(
        spec=wanted.spec,
        primary=wanted.target.name,
        outgoing=wanted.outgoing,
        retired=wanted.retired,
        is_recovery=wanted.attempt is not None,
        displaced=displaced,
    )
    placed, placement = place_joiner(context, arrival, free)

    def choose(volume: VolumeRecord, *, is_retry: bool = False) -> _VolumeChoice:
        is_host_unknown = context.observation.machines is None and volume in free
        return _VolumeChoice(volume, placement, is_retry, may_have_to_move=volume.name in displaced or is_host_unknown)

    if placed is not None:
        return choose(placed)
    if any(_is_being_placed(record, context.now) for record in context.status.live_nodes()):
        return None  # This pod could take the only Kubernetes node that a joiner on an existing volume can use.
    if _is_blank_volume_coming(context):
        return None  # Waiting for that PVC saves creating another.
    if (blank := blank_volume(context)) is not None:
        return choose(blank)
    if (set_aside := volume_to_retry(context)) is not None:
        return choose(set_aside, is_retry=True)
    return choose(new_volume(context))


def _joiner_record(context: ReadOnlyContext, wanted: WantedJoiners, choice: _VolumeChoice) -> NodeRecord:
    """Return the record of a joiner on an empty generation of the chosen volume."""
    target = wanted.target
    host = published_host(context.observation, target)
    port = port_to_join_through(context.status, target)

    joiner = new_node(context, choice.volume, Command.JOIN, wanted.spec)
    joiner.attempt = wanted.attempt
    joiner.service_certificate = wanted.certificate
    joiner.join_target = target.name
    joiner.join_address = names.authority(host, port)
    joiner.placement = choice.placement
    if choice.volume.machine is None:
        joiner.preferred_host = substitute_host(context)
    if choice.may_have_to_move:
        joiner.move_deadline = context.now + time_to_move(context, choice.volume)
    joiner.least_ledger_bytes = known_ledger_bytes(context.status)

    history = history_for_joiner(context, choice.volume, target, wanted.spec)
    joiner.history = history
    if history is not None and _should_backfill(context, joiner, history, target):
        joiner.history = history.model_copy(update={"backfill": True})
        joiner.backfill = Backfill()
    return joiner


def _should_backfill(context: ReadOnlyContext, joiner: NodeRecord, history: LedgerHistory, target: NodeRecord) -> bool:
    """Return whether a joiner that may start from a snapshot should get the older ledger only after it has started."""
    if not history.required and length_at_primary(context, context.answers(target)) is not LedgerLength.LONG:
        return False  # A backfill may save no time.
    return may_backfill(context, joiner)


def _is_blank_volume_coming(context: ReadOnlyContext) -> bool:
    """Return whether a stopped joiner is about to release an unbound PVC, while its replacement has no host anyway."""
    if context.status.attempt is not None or not context.observation.hosts or is_any_host_free(context):
        return False
    stopped = (it for it in context.status.live_nodes() if it.stop is not None and it.state is PodState.UNSCHEDULED)
    return blank_volume(context) is None and any(is_claim_unbound(context, record.volume) for record in stopped)


def _is_being_placed(record: NodeRecord, now: datetime) -> bool:
    if record.stop is StopReason.TARGET_GONE and record.move_deadline is not None:
        return now < record.move_deadline  # Its replacement can take the same volume once it has terminated.
    follows = record.command is Command.JOIN and record.generation > 0 and record.stop is None
    return follows and record.machine is None and now - record.planned_at < PLACING_WAIT


def may_plan_joiner(context: ReadOnlyContext, spec: EffectiveSpec) -> bool:
    """Return whether a joiner may be planned now."""
    if context.observation.namespace_terminating:
        return False
    if not (_is_fallback(context, spec) or may_start_joiner(context)):
        return False
    return has_usable_policy(context, spec) and backoff_end(context, spec) is None


def _is_fallback(context: ReadOnlyContext, spec: EffectiveSpec) -> bool:
    """Return whether a spec is that of the fallback, whose image was checked when the fallback was chosen."""
    return context.status.active_fallback is not None and pod_spec_digest(spec) == pod_spec_digest(context.node_spec)


def backoff_end(context: ReadOnlyContext, spec: EffectiveSpec) -> datetime | None:
    """Return when the delay after a failed joiner ends, or None if it has passed or the spec has changed."""
    failures = context.status.join_failures
    if failures is None or failures.spec_digest not in (None, pod_spec_digest(spec)):
        return None
    end = failures.last_at + NODE_BACKOFF.delay(failures.count)
    return end if context.now < end else None
