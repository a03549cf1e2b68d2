"""Keeps one archiver pod alongside a node that has the complete ledger and keeps up with the service.

The archiver follows the primary, because in older CCF releases only the primary writes snapshots.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.site_status import SiteRole
from ccf_operator.api.spec import AccessMode
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.archive import Task
from ccf_operator.domain.archive.pods import archive_pod, final_report, is_open_location
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CreateNode, Effect
from ccf_operator.domain.helper_pods.lifecycle import helper_pod_changes, own_pods
from ccf_operator.domain.helper_pods.outcome import classify
from ccf_operator.domain.helper_pods.policy import ARCHIVE_RETRY, Kind
from ccf_operator.domain.nodes.ledger_sources import is_known_as_damaged, primary_of
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.quorum.service import REPLICATION
from ccf_operator.model import names

QUOTA_PAUSE = timedelta(minutes=2)
"""How long the archiver leaves its quota to a missing node. If the node still does not fit, archiving continues."""

SHORTEST_STAY = timedelta(minutes=5)
"""The age from which a healthy archiver moves to the primary. Each move delays the archive, and may fail."""


def has_service_to_archive(status: NetworkStatus) -> bool:
    """Return whether this site has an open service that no recovery is replacing."""
    if status.service.opened_at is None or (status.archive is not None and status.archive.role is not SiteRole.ACTIVE):
        return False
    return status.attempt is None and not status.is_unclaimed


def archiver_changes(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects that create, move and delete the archiver."""
    observation, status, wanted = context.observation, context.status, []
    is_shared = context.spec.storage.access_mode is not AccessMode.READ_WRITE_ONCE_POD
    may_run = observation.archive is not None and is_shared and not observation.namespace_terminating
    may_run = may_run and is_open_location(context) and not _node_needs_quota(context)
    if may_run and has_service_to_archive(status) and (node := _choose_node(context)) is not None:
        archiver = archive_pod(
            context,
            Task.ARCHIVE,
            attempt=status.start.attempt if status.start is not None else status.counters.next_attempt,
            service=status.service.public_key,
            volume=node.volume,
            generation=node.generation,
            node=node.name,
            node_id=node.node_id,
            node_address=names.authority(observation.pods[node.name].ip or "", names.OPERATOR_PORT),
            versions=status.service.versions,
        )
        wanted.append(archiver.wanted)
    yield from helper_pod_changes(observation, wanted, Kind.ARCHIVER)


def attempt_above_archive_claims(context: ReadOnlyContext) -> int:
    """Return the next attempt's number, raised above a claim that stops the archiver and that the status has lost."""
    reports = filter(None, map(final_report, own_pods(context.observation, Kind.ARCHIVER)))
    return max([context.status.counters.next_attempt, *(one.stopped_by + 1 for one in reports if one.stopped_by)])


def _node_needs_quota(context: ReadOnlyContext) -> bool:
    """Return whether a quota refuses a missing node. The archiver may have taken the place of its predecessor."""
    is_missing = sum(context.pod(record) is not None for record in context.status.current_nodes()) < context.spec.nodes
    recent = (one for one in context.observation.refusals if context.now - one.since < QUOTA_PAUSE)
    return is_missing and ObstacleReason.QUOTA_EXCEEDED in {
        it.reason for it in recent if isinstance(it.effect, CreateNode)
    }


def _choose_node(context: ReadOnlyContext) -> NodeRecord | None:
    """Return the healthiest node that can have the archiver. Among equals, the current archiver's state decides."""
    existing = (pod for pod in own_pods(context.observation, Kind.ARCHIVER) if not pod.deleting)
    current = max(existing, key=lambda pod: pod.created_at, default=None)
    eligible = (record for record in context.status.live_nodes() if _is_eligible(context, record, current))

    def rank(record: NodeRecord) -> tuple[bool | str, ...]:
        return *_drawbacks(context, record), *_preference(context, record, current), record.volume

    return min(eligible, key=rank, default=None)


def _is_eligible(context: ReadOnlyContext, record: NodeRecord, current: PodView | None) -> bool:
    """Return whether the archiver can run alongside a node.

    It may stay with its current node without a quorum, so that the last commits of that node are archived.
    """
    pod = context.pod(record)
    if pod is None or pod.ip is None or pod.deleting or record.stop is not None or record.machine is None:
        return False
    has_archiver = current is not None and current.volume == record.volume
    return record.serves_complete_ledger or (has_archiver and record.joined_at is not None)


def _drawbacks(context: ReadOnlyContext, record: NodeRecord) -> tuple[bool, ...]:
    """Return which drawbacks a node has as a source, starting with the worst."""
    machines = context.observation.machines or {}
    machine = machines.get(record.machine.name) if record.machine is not None else None
    is_behind = not record.serves_complete_ledger or _is_stale(context, record)
    may_lose_host = machine is not None and (machine.cordoned or not machine.ready)
    return is_known_as_damaged(context.status, record.volume), is_behind, may_lose_host


def _preference(context: ReadOnlyContext, record: NodeRecord, current: PodView | None) -> tuple[bool, ...]:
    """Return the sort key among equally healthy nodes. The lowest key is the best."""
    is_backup = record is not primary_of(context.status)
    if current is None:
        return (is_backup,)
    if _has_failed(context, current):
        # The volumes take turns, because the cause may be one volume or one full Kubernetes node.
        has_had_turn = record.volume <= (current.volume or "")
        return (has_had_turn,)
    needs_move = record.volume != current.volume
    may_move_to_primary = context.now - current.created_at > SHORTEST_STAY and context.status.start is None
    return (is_backup, needs_move) if may_move_to_primary else (needs_move, is_backup)


def _has_failed(context: ReadOnlyContext, pod: PodView) -> bool:
    outcome = classify(Kind.ARCHIVER, pod, context.now, context.spec.recovery)
    since = (outcome.exit.finished_at if outcome.exit is not None else None) or pod.created_at
    return (outcome.is_over or pod.unschedulable is not None) and context.now - since > ARCHIVE_RETRY


def _is_stale(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node is unresponsive, or lacks a commit that an earlier reconcile recorded."""
    answers, mark = context.answers(record), context.observation.status.high_water_mark
    if answers is None or answers.commit is None:
        polled = context.observation.answers.get(record.name)  # A reconcile does not wait for a busy node.
        return polled is None or not polled.awaited or record.silence is not None
    return mark is not None and answers.commit < mark.tx_id and context.now - mark.seen_at > REPLICATION
