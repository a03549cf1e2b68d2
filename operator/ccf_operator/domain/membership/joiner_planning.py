"""This module plans the next joiner: its volume, its join target and its start time.

The same rules apply to an open service and to a service that is being recovered.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.node_status import Backfill, Command, NodeRecord, StopReason
from ccf_operator.api.pod_settings import Spread
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.cluster.expansion import is_of_another_class
from ccf_operator.domain.cluster.newer_formats import newer_format
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.backfill import may_backfill
from ccf_operator.domain.membership.ledger_history import (
    history_for_joiner,
    is_copying_long_ledger,
    is_ledger_short,
    most_complete_first,
)
from ccf_operator.domain.membership.volume_room import lacks_room, refused_for_room_at
from ccf_operator.domain.nodes.image_refusals import may_start_joiner
from ccf_operator.domain.nodes.join_interface import port_to_join_through
from ccf_operator.domain.nodes.new_records import new_node, new_volume
from ccf_operator.domain.nodes.outdated_pods import is_claim_unbound
from ccf_operator.domain.nodes.published_names import published_host
from ccf_operator.domain.nodes.scrubbing import lacks_snapshot_for_upgrade
from ccf_operator.domain.nodes.volume_use import known_ledger_bytes
from ccf_operator.domain.observation import MachineView, Observation
from ccf_operator.domain.placement.arrivals import TENTATIVE_SURGE_WAIT, Arrival, place_joiner
from ccf_operator.domain.placement.departures import Outgoing
from ccf_operator.domain.placement.topology import other_hosts
from ccf_operator.domain.quorum.node_verdict import has_all_nodes, has_failed
from ccf_operator.domain.security_policy import has_usable_policy
from ccf_operator.domain.spec_digests import pod_spec_digest, storage_digest
from ccf_operator.model import names
from ccf_operator.model.backoff import Backoff

NODE_BACKOFF = Backoff(timedelta(seconds=5), timedelta(minutes=5))
"""The delay between the failure of a new node and the start of the next one."""

PLACING = timedelta(seconds=15)
"""How long joiners that need a new volume wait for a joiner on an existing volume to be scheduled."""

PLACELESS = timedelta(seconds=30)
"""How long a joiner on an existing volume may be unschedulable if it could run somewhere else."""

NEW_HOST_WAIT = timedelta(minutes=5)
"""How long a joiner on an existing volume waits for an autoscaler or a reboot if no Kubernetes node is free."""

MOVE_PAUSE = timedelta(minutes=10)
"""How long a failure to move a volume counts, unless a node joins earlier."""


def service_joiners(status: NetworkStatus) -> list[NodeRecord]:
    """Return the recorded joiners of the service, without those that the current recovery attempt created."""
    return [record for record in status.service_nodes() if record.command is Command.JOIN]


def free_volumes(context: ReadOnlyContext) -> Iterator[VolumeRecord]:
    """Return the existing volumes that a joiner can use, best first.

    These volumes are left out: those that are too full, those that must move but may not, and those that
    are set aside, which means marked as unsuitable for joiners. A volume of another storage class than the spec's is
    included only during a recovery or while a node is missing, because the replacement must not wait for a class that
    may not work.

    Volumes on Kubernetes nodes without another CCF node come first, and among them those that lack least. Volumes that
    ran out of space come last and are retried in turn. The latest is left out if the storage spec has changed since.

    After a failed move, no other volume moves. If Nodes cannot be read, every choice is a guess, so several are tried.
    """
    failures, wanted = context.status.join_failures, storage_digest(context.spec)
    full = failures.full_volume if failures is not None else None
    lacks_no_node = has_all_nodes(context)
    since = max([context.now - MOVE_PAUSE, *(node.joined_at for node in context.status.nodes if node.joined_at)])
    failed = {it.name for it in context.status.volumes if it.move_failed_at and it.move_failed_at > since}
    if context.observation.machines is None and len(failed) >= context.spec.nodes:
        return iter(())
    found = [
        volume
        for volume in unused_volumes(context)
        if volume.set_aside is None
        and volume.name not in failed
        and not (failed and _is_displaced(context, volume))
        and not lacks_room(context, volume)
        and not (lacks_no_node and is_of_another_class(context, volume.name))
        and not (volume.name == full and volume.storage != wanted)
    ]
    held = {record.machine.name for record in context.status.live_nodes() if record.machine is not None}
    apart = context.spec.pods.host_spread is Spread.REQUIRED

    def order(volume: VolumeRecord) -> tuple[bool, datetime, bool]:
        refused_at = refused_for_room_at(context.status, volume)
        return refused_at is not None, refused_at or context.now, volume.machine in held and not apart

    return iter(sorted(most_complete_first(context.status, found), key=order))


def unused_volumes(context: ReadOnlyContext) -> Iterator[VolumeRecord]:
    """Yield the volumes whose nodes have all terminated and that some Kubernetes node can attach.

    A node that is stopping because a recovery chose a winner does not have to have terminated. A joiner writes its own
    generation, reads no other, and starts when the volume can be mounted.

    The volume of a dead node that is still in the configuration is skipped, because a recovery may need its ledger. An
    unavailable or deleted Kubernetes node may still run, so even a recovery takes only retired nodes' volumes from it.
    """
    attempt = context.status.attempt
    unreachable = {
        candidate.volume
        for candidate in (attempt.candidates if attempt else [])
        if candidate.result in (CandidateResult.UNREACHABLE, CandidateResult.EXCLUDED)
        or (candidate.result is CandidateResult.TIMED_OUT and candidate.tx_id is None)  # With a TxID, it was only slow.
    }
    needed = set(context.status.configuration.nodes) if context.status.configuration and attempt is None else set()
    held = _held_volumes(context)
    for volume in context.status.volumes:
        claim = context.claim(volume.name)
        if claim is None or claim.deleting or claim.phase != "Bound":
            continue
        if volume.name in unreachable or volume.name in held or newer_format(context, claim):
            continue
        if _is_displaced(context, volume) and not other_hosts(context.observation, volume):
            continue
        is_lost = volume.machine is not None and not is_machine_available(context.observation.machines, volume.machine)
        members = context.status.relevant_node_ids() if is_lost else needed
        if not any(record.node_id in members for record in context.status.nodes_on_volume(volume.name)):
            yield volume


def _held_volumes(context: ReadOnlyContext) -> set[str]:
    return {record.volume for record in context.status.live_nodes() if not _is_stopping_for_winner(context, record)}


def _takes_joiner(context: ReadOnlyContext, machine: str) -> bool:
    """Return whether `hostSpread` allows a joiner on a Kubernetes node."""
    held = _held_volumes(context) if context.spec.pods.host_spread is Spread.REQUIRED else ()
    return not any(volume.machine == machine and volume.name in held for volume in context.status.volumes)


def _is_displaced(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether a joiner cannot run on the Kubernetes node that last used a volume."""
    machines = context.observation.machines
    if (last := volume.machine) is None:
        return False
    return not is_machine_available(machines, last) or is_cordoned(machines, last) or not _takes_joiner(context, last)


def _is_stopping_for_winner(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node is stopping because a winner was chosen, and will exit soon on a working kubelet."""
    attempt = context.status.attempt
    if attempt is None or attempt.winner is None or record.stop is None:
        return False
    if context.status.is_removed(record) or has_failed(record, context.now):
        return False
    return record.machine is None or is_machine_available(context.observation.machines, record.machine.name)


def is_machine_available(machines: Mapping[str, MachineView] | None, machine: str) -> bool:
    """Return whether a Kubernetes node can run pods. Assume that it can if Node objects cannot be read."""
    if machines is None:
        return True
    found = machines.get(machine)
    return found is not None and found.ready and not found.out_of_service


def is_cordoned(machines: Mapping[str, MachineView] | None, machine: str) -> bool:
    """Return whether a Kubernetes node accepts no new pods because it is being drained or soon will be."""
    found = (machines or {}).get(machine)
    return found is not None and found.cordoned


def accepts_pods(observation: Observation, machine: str) -> bool:
    """Return whether a Kubernetes node works, and is not known to have a cordon or a taint that repels new pods."""
    is_tainted = any(host.name == machine and not host.schedulable for host in observation.hosts or ())
    return (
        is_machine_available(observation.machines, machine)
        and not is_cordoned(observation.machines, machine)
        and not is_tainted
    )


@dataclass(frozen=True)
class WantedJoiners:
    """A request for `count` joiners with `spec`.

    They join the service with `certificate` through its primary, `target`. `outgoing` is set for the extra node of a
    rollout. `retired` names the running nodes that the members have removed, and the failed node that they will.
    """

    count: int
    target: NodeRecord
    certificate: str
    spec: CCFNetworkSpec
    attempt: int | None = None
    outgoing: Outgoing = field(default_factory=Outgoing)
    retired: frozenset[str] = frozenset()


@dataclass(frozen=True)
class NewJoiner:
    """A joiner to add, and its volume. `retries_volume` is set if the volume was set aside and gets another try."""

    node: NodeRecord
    volume: VolumeRecord
    retries_volume: bool


def next_joiner(context: ReadOnlyContext, wanted: WantedJoiners) -> NewJoiner | None:
    """Return the next joiner, or None if it must wait, for example after a recent failure.

    The joiner gets an empty generation, on an existing volume if a free one keeps the nodes spread. A new volume is
    created only after the joiners on existing volumes are scheduled. Otherwise its pod could take the only Kubernetes
    node that one of them can use.
    """
    spec, target = wanted.spec, wanted.target
    # A primary that is being backfilled has no ledger to send, and refuses joiners that start before its snapshot.
    if not may_plan_joiner(context, spec) or target.backfill is not None:
        return None
    if is_copying_long_ledger(context, target) or lacks_snapshot_for_upgrade(context.status, target, spec):
        return None
    free = _volumes_to_choose_from(context)
    displaced = {volume.name for volume in free if _is_displaced(context, volume)}
    arrival = Arrival(spec, target.name, wanted.outgoing, wanted.retired, wanted.attempt is not None, displaced)
    volume, placement = place_joiner(context, arrival, free)
    again = None
    if volume is None:
        if any(_is_being_placed(record, context.now) for record in context.status.live_nodes()):
            return None
        volume = _blank_volume(context) or (again := _volume_to_retry(context)) or new_volume(context)
    host, port = published_host(context.observation, target), port_to_join_through(context.status, target)
    joiner = new_node(context, volume, Command.JOIN, spec)
    joiner.attempt, joiner.service_certificate, joiner.join_target = wanted.attempt, wanted.certificate, target.name
    joiner.join_address = names.authority(host, port)
    joiner.placement = placement
    if volume.name in displaced or (context.observation.machines is None and volume in free):
        joiner.move_deadline = context.now + _time_to_move(context, volume, wanted)
    joiner.least_ledger_bytes = known_ledger_bytes(context.status)
    joiner.history = history = history_for_joiner(context, volume, target, spec)
    if (
        history is not None
        and (history.required or not is_ledger_short(context, target))
        and may_backfill(context, joiner)
    ):
        joiner.history, joiner.backfill = history.model_copy(update={"backfill": True}), Backfill()
    return NewJoiner(joiner, volume, retries_volume=again is not None)


def _time_to_move(context: ReadOnlyContext, volume: VolumeRecord, wanted: WantedJoiners) -> timedelta:
    """Return how long a joiner may stay unscheduled before the operator stops trying to move its volume."""
    hosts = other_hosts(context.observation, volume).values()
    if hosts and wanted.attempt is None and not any(it.schedulable and _takes_joiner(context, it.name) for it in hosts):
        return NEW_HOST_WAIT
    return TENTATIVE_SURGE_WAIT if hosts and wanted.outgoing.candidates else PLACELESS


def _volumes_to_choose_from(context: ReadOnlyContext) -> list[VolumeRecord]:
    """Return the free volumes that may be chosen for their location. Those that ran out of space keep their turn."""
    free = list(free_volumes(context))
    return [volume for volume in free if refused_for_room_at(context.status, volume) is None] or free[:1]


def _blank_volume(context: ReadOnlyContext) -> VolumeRecord | None:
    """Return an unused volume whose PVC was never bound and that matches the current storage spec, or None."""
    held = {record.volume for record in context.status.live_nodes()}
    wanted = storage_digest(context.spec)
    return next(
        (
            volume
            for volume in context.status.volumes
            if volume.name not in held and volume.storage == wanted and is_claim_unbound(context, volume.name)
            if (claim := context.claim(volume.name)) is None or not newer_format(context, claim)
        ),
        None,
    )


def _volume_to_retry(context: ReadOnlyContext) -> VolumeRecord | None:
    """Return a volume to try again although nodes failed to start on it, or None if a new volume should be created.

    Volumes are retried once `spec.nodes` of them have been set aside for that reason. The volumes may not be the cause,
    and without this limit every failed joiner would leave another PVC behind.
    """
    in_place = (volume for volume in unused_volumes(context) if not _is_displaced(context, volume))
    set_aside = [volume for volume in in_place if volume.set_aside is not None and volume.unstarted > 0]
    if len(set_aside) < context.spec.nodes:
        return None
    return min(set_aside, key=lambda volume: (volume.unstarted, volume.next_generation))


def _is_being_placed(record: NodeRecord, now: datetime) -> bool:
    if record.stop is StopReason.TARGET_GONE and record.move_deadline is not None:
        return now < record.move_deadline  # Its replacement can take the same volume once it has terminated.
    follows = record.command is Command.JOIN and record.generation > 0 and record.stop is None
    return follows and record.machine is None and now - record.planned_at < PLACING


def may_plan_joiner(context: ReadOnlyContext, spec: CCFNetworkSpec) -> bool:
    """Return whether a joiner may be planned now.

    The backoff after a failure does not apply once the spec has changed.
    """
    failures = context.status.join_failures
    goes_back = spec is not context.spec  # The fallback uses an image that the network has already run.
    if context.observation.namespace_terminating or not (goes_back or may_start_joiner(context)):
        return False
    if not has_usable_policy(context, spec):
        return False
    if failures is None or failures.spec_digest not in (None, pod_spec_digest(spec)):
        return True
    return context.now - failures.last_at >= NODE_BACKOFF.delay(failures.count)
