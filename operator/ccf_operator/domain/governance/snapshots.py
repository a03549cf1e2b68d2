"""When the operator has a snapshot made: for a backup, for a rollout, for a ledger that has grown by many bytes, and
for nodes that make none by time themselves.

A snapshot closes the chunk that nodes write (CCF facts §4.1), so that a backup can take it. Nodes that make none by
time are of a version that cannot (CCF facts §5), or were planned while the spec let snapshots wait for longer.
The operator's member proposes it; without one the primary is asked, where its version can be.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.operator_member_status import ProposedSnapshot
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.upgrades import Refusal
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CreateSnapshot
from ccf_operator.domain.helper_pods.lifecycle import own_pods
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.membership.ledger_history import least_snapshot
from ccf_operator.domain.nodes.image_refusals import joiner_refusal
from ccf_operator.domain.nodes.scrubbing import present_check
from ccf_operator.domain.nodes.volume_use import snapshot_spacing, transactions_left
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.model.durations import milliseconds
from ccf_operator.model.labels import AWAITED_SEQNO

LEAST = 20
"""Transactions that must have been committed since the last one: the proposal itself makes some."""

MOST_UNPROVEN = 3
"""With so many on a volume that its ledger does not prove, more would only fill it."""

OPEN_FOR_GROWTH = timedelta(minutes=1)
"""How long a proposal for growth stays open: nobody has asked for it, so it is not left to wait for members' votes."""


def is_snapshot_wanted(context: ReadOnlyContext) -> bool:
    """Whether a proposal of one may stay open: members are not asked to vote for a backup that is over."""
    if context.spec.snapshots.time_interval or _awaited_seqnos(context.observation) or _is_of_use_to_rollout(context):
        return True
    own = context.status.operator_member
    last = own.snapshot if own is not None else None
    is_recent = last is not None and context.now - last.at < OPEN_FOR_GROWTH
    return _is_due_by_growth(context, None if is_recent else last)


def _awaited_seqnos(observation: Observation) -> list[int]:
    """Of the transactions that copiers want in a closed chunk."""
    copiers = own_pods(observation, Kind.COPIER)
    awaited = (pod.labels.get(AWAITED_SEQNO, "") for pod in copiers if not pod.deleting)
    return [int(seqno) for seqno in awaited if seqno.isdecimal()]


def is_snapshot_due(context: ReadOnlyContext, primary: str) -> bool:
    """Whether what was committed since the last snapshot proposed is awaited by a backup or a rollout, is many
    bytes, or has waited for as long as the spec lets it, unless the primary, a node's name, sees to that by itself.
    """
    own = context.status.operator_member
    mark, opened_at = context.status.high_water_mark, context.status.service.opened_at
    if own is None or mark is None or opened_at is None:
        return False
    last = own.snapshot if own.snapshot is not None and own.snapshot.at >= opened_at else None
    closed = last.committed.seqno if last is not None else 0
    # Not before the mark has reached it: by the mark it is known afterwards that this one was proposed.
    if any(closed < seqno <= mark.tx_id.seqno for seqno in _awaited_seqnos(context.observation)):
        return True
    return _is_due(context, primary, last)


def snapshot_request(context: ReadOnlyContext, service: ServiceView) -> CreateSnapshot | None:
    """One that is due by time, by growth or for a rollout, and that no member of the operator proposes. It is to be
    recorded as `status.requestedSnapshot`: one that fails is not asked for again before the next is due.
    """
    status = context.status
    if status.operator_member is not None and status.operator_member.usable:
        return None
    primary = status.node(service.primary or "")
    if primary is None or not service.is_open() or status.attempt is not None or status.start is not None:
        return None
    if not _is_due(context, primary.name, status.requested_snapshot):
        return None
    return CreateSnapshot(through=primary.name) if can_be_asked_for_snapshot(primary) else None


def can_be_asked_for_snapshot(record: NodeRecord) -> bool:
    """Whether a node's version makes one on request, without a proposal."""
    version = version_or_none(record.ccf_version)
    return version is not None and supports(version, Capability.SNAPSHOT_CREATION)


def makes_snapshots_within(record: NodeRecord, interval: timedelta) -> bool:
    """Whether a node that leads makes them by time itself, and no less often than this."""
    return record.snapshot_interval_ms is not None and record.snapshot_interval_ms <= milliseconds(interval)


def _is_due(context: ReadOnlyContext, primary: str, last: ProposedSnapshot | None) -> bool:
    return (
        _is_due_for_rollout(context, last)
        or _is_due_again_for_upgrade(context, primary, last)
        or _is_due_by_growth(context, last)
        or _is_due_by_time(context, primary, last)
    )


def _is_due_by_growth(context: ReadOnlyContext, last: ProposedSnapshot | None) -> bool:
    """Whether entries are so large that `txCount` leaves a joiner too many bytes, as far as scrubbing has measured.

    `last` is the last one that the operator had made. Nobody knows how large the next will be: the state may have grown
    by as much as the ledger. So few are made between two scrubbings, and none that might fill a volume.
    """
    mark, opened_at = context.status.high_water_mark, context.status.service.opened_at
    checks = [it for record in context.status.live_nodes() if (it := present_check(context.status, record)) is not None]
    if mark is None or opened_at is None or not checks:
        return False
    spacing = max(LEAST, *(snapshot_spacing(context.spec.snapshots, it) for it in checks))
    made = last.committed.seqno if last is not None and last.at >= opened_at else 0
    scrubbed = max(it.up_to.seqno if it.up_to is not None else 0 for it in checks)
    if spacing >= context.spec.snapshots.tx_count or made > scrubbed + spacing:
        return False
    since_measured = mark.tx_id.seqno - max(it.newest_snapshot or 0 for it in checks)
    if any(room is not None and room < 2 * since_measured for room in map(transactions_left, checks)):
        return False
    return min(since_measured, mark.tx_id.seqno - made) >= spacing


def _is_due_for_rollout(context: ReadOnlyContext, last: ProposedSnapshot | None) -> bool:
    """Once: each new node copies what came after its snapshot, while it counts in the quorum already."""
    rollout = context.status.rollout
    return rollout is not None and _is_of_use_to_rollout(context) and (last is None or last.at < rollout.started_at)


def _is_due_again_for_upgrade(context: ReadOnlyContext, primary: str, last: ProposedSnapshot | None) -> bool:
    """Whether an upgrade still waits though the primary's volume has been scrubbed since the last one was proposed.

    That proposal was dropped, or the digest is in the open chunk, which in a quiet network only another one closes.
    """
    leader = context.status.node(primary)
    check = present_check(context.status, leader) if leader is not None else None
    if last is None or check is None or check.problem is not None or check.at <= last.at:
        return False
    return len(check.unproven_snapshots) < MOST_UNPROVEN and _is_awaited_by_upgrade(context)


def _is_of_use_to_rollout(context: ReadOnlyContext) -> bool:
    return _would_spare_joiner(context) or _is_awaited_by_upgrade(context)


def _is_awaited_by_upgrade(context: ReadOnlyContext) -> bool:
    """Whether a rollout waits because nodes of the next major version have none to start from."""
    rollout = context.status.rollout
    refused = joiner_refusal(context) if rollout is not None and rollout.phase is RolloutPhase.WAITING else None
    return refused is not None and refused.why is Refusal.NEEDS_SNAPSHOT


def _would_spare_joiner(context: ReadOnlyContext) -> bool:
    """Whether a rollout starts a node, and the ledger is long enough for nodes to start from snapshots."""
    rollout, mark = context.status.rollout, context.status.high_water_mark
    least = least_snapshot(context.status, context.spec)
    starts_node = rollout is not None and rollout.phase is RolloutPhase.STARTING_NODE
    return starts_node and least is not None and mark is not None and mark.tx_id.seqno >= least


def _is_due_by_time(context: ReadOnlyContext, primary: str, last: ProposedSnapshot | None) -> bool:
    interval = context.spec.snapshots.time_interval
    mark, opened_at = context.status.high_water_mark, context.status.service.opened_at
    if not interval or mark is None or opened_at is None:
        return False
    leader = context.status.node(primary)
    if leader is not None and makes_snapshots_within(leader, interval):
        return False
    if last is None or last.at < opened_at:
        return context.now - opened_at >= interval
    grown = mark.tx_id.seqno - last.committed.seqno
    return grown >= LEAST and context.now - last.at >= interval


def proposed_snapshot(mark: HighWaterMark | None, now: datetime) -> ProposedSnapshot | None:
    """That one is proposed or requested in this pass, for the status."""
    return ProposedSnapshot(at=now, committed=mark.tx_id) if mark is not None else None


def last_snapshot(status: NetworkStatus) -> tuple[str, ...]:
    """What was committed when the last one was proposed; nothing where none was."""
    own = status.operator_member
    return (str(own.snapshot.committed),) if own is not None and own.snapshot is not None else ()
