"""Decides when the operator triggers a CCF snapshot: for a joiner, a backup or an upgrade, after growth, or by time.

A snapshot closes the open ledger chunk (CCF facts §4.1), so that a backup can include it. The operator triggers
snapshots by time only if the primary does not. That happens if its CCF version lacks the feature (CCF facts §5), or if
it was planned when the spec had a longer interval.

The operator member proposes the snapshot. Without an operator member, or while that proposal waits for votes, the
operator requests it from the primary, if the primary's version supports that. A backup tries that request first, and a
joiner uses only that request if it can.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.operator_member_status import ProposedSnapshot
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.state import ProposalState
from ccf_operator.ccf.versions.upgrades import Refusal
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CreateSnapshot
from ccf_operator.domain.helper_pods.lifecycle import own_pods
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.membership.fresh_snapshots import (
    is_due_for_joiner,
    seqno_awaited_by_joiners,
    snapshot_being_written,
)
from ccf_operator.domain.nodes.image_refusals import joiner_refusal
from ccf_operator.domain.nodes.ledger_sources import present_check
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.volumes.disk_space import snapshot_spacing, transactions_left
from ccf_operator.domain.volumes.snapshots import supports_snapshot_requests
from ccf_operator.model.durations import milliseconds
from ccf_operator.model.labels import AWAITED_SEQNO

LEAST = 20
"""The minimum number of transactions between two snapshots. The snapshot proposal itself creates a few."""

SITE_FACTOR = 4
"""How many times as often ledger growth causes a snapshot if the network can have a standby.

In a promotion, CCF replays, copies and decrypts the entries after the snapshot.
"""

MAX_UNPROVEN_SNAPSHOTS = 3
"""The number of unproven snapshots on the primary's volume at which the operator stops triggering more for an upgrade.

A snapshot is unproven while the committed ledger files do not contain its digest. More of them would only fill the
volume.
"""

GROWTH_PROPOSAL_LIFETIME = timedelta(minutes=1)
"""How long a snapshot proposal for ledger growth stays open. No user requested it, so it does not wait for votes."""


def is_snapshot_wanted(context: ReadOnlyContext) -> bool:
    """Return whether a joiner, a backup, an upgrade, the time interval or ledger growth still needs a snapshot.

    If none does, a snapshot proposal must not stay open, because members would be asked to vote for nothing.
    """
    if context.spec.snapshots.time_interval or _awaited_seqnos(context.observation):
        return True
    if seqno_awaited_by_joiners(context.status) or _is_awaited_by_upgrade(context):
        return True
    own = context.status.operator_member
    last = own.snapshot if own is not None else None
    is_recent = last is not None and context.now - last.at < GROWTH_PROPOSAL_LIFETIME
    return _is_due_by_growth(context, None if is_recent else last)


def _awaited_seqnos(observation: Observation) -> list[int]:
    """Return the seqnos that backup copier pods wait for, because they can copy only closed ledger chunks."""
    copiers = own_pods(observation, Kind.COPIER)
    awaited = (pod.labels.get(AWAITED_SEQNO, "") for pod in copiers if not pod.deleting)
    return [int(seqno) for seqno in awaited if seqno.isdecimal()]


def is_snapshot_due(context: ReadOnlyContext, primary: str) -> bool:
    """Return whether the operator member should propose a snapshot now.

    A snapshot is due if a joiner, a backup or an upgrade needs one, if the ledger has grown by many bytes, or if the
    interval in the spec has elapsed. The interval does not apply if `primary` creates snapshots by time itself.
    """
    own = context.status.operator_member
    mark, opened_at = context.status.high_water_mark, context.status.service.opened_at
    if own is None or mark is None or opened_at is None:
        return False
    last = own.snapshot if own.snapshot is not None and own.snapshot.at >= opened_at else None
    closed = last.committed.seqno if last is not None else 0
    # Wait until the high-water mark reaches the seqno. The recorded mark later shows that this snapshot was proposed.
    if any(closed < seqno <= mark.tx_id.seqno for seqno in _awaited_seqnos(context.observation)):
        return True
    if is_due_for_joiner(context.status):
        leader = context.status.node(primary)
        return leader is not None and not supports_snapshot_requests(leader)
    return _is_due(context, primary, last)


def snapshot_request(context: ReadOnlyContext, service: ServiceView) -> CreateSnapshot | None:
    """Return a direct snapshot request if one is due, and no proposal brings it.

    The caller must record it in `status.requestedSnapshot`. A failed request is not retried until the next snapshot is
    due.
    """
    status = context.status
    primary = status.node(service.primary or "")
    if primary is None or not service.is_open() or status.attempt is not None or status.start is not None:
        return None
    is_proposed = status.operator_member is not None and status.operator_member.usable and not _awaits_votes(context)
    if not is_due_for_joiner(status) and (is_proposed or not _is_due(context, primary.name, status.requested_snapshot)):
        return None
    return CreateSnapshot(through=primary.name) if supports_snapshot_requests(primary) else None


def _awaits_votes(context: ReadOnlyContext) -> bool:
    """Return whether a proposal for a snapshot is open. The operator member makes no second one meanwhile."""
    return any(is_snapshot_proposal(one) for one in context.observation.open_proposals or ())


def is_snapshot_proposal(proposal: ProposalState) -> bool:
    """Return whether the proposal triggers a snapshot and does nothing else."""
    return {action.get("name") for action in proposal.actions} == {ActionName.TRIGGER_SNAPSHOT}


def makes_snapshots_within(record: NodeRecord, interval: timedelta) -> bool:
    """Return whether the node, as primary, creates snapshots automatically at least once per `interval`."""
    return record.snapshot_interval_ms is not None and record.snapshot_interval_ms <= milliseconds(interval)


def _is_due(context: ReadOnlyContext, primary: str, last: ProposedSnapshot | None) -> bool:
    if seqno_awaited_by_joiners(context.status) and snapshot_being_written(context) is not None:
        return False
    return (
        _is_due_for_upgrade(context, last)
        or _is_due_again_for_upgrade(context, primary, last)
        or _is_due_by_growth(context, last)
        or _is_due_by_time(context, primary, last)
    )


def _is_due_by_growth(context: ReadOnlyContext, last: ProposedSnapshot | None) -> bool:
    """Return whether a snapshot is due because the ledger has grown by many bytes in fewer than `txCount` transactions.

    Without it, a recovery would replay too many bytes. The sizes come from scrubbing. `last` is the last snapshot
    that the operator triggered. The size of the next one is unknown, because the state may have grown as much as the
    ledger. The operator therefore triggers only a few between two scrubs, and none that could fill a volume.
    """
    mark, opened_at = context.status.high_water_mark, context.status.service.opened_at
    checks = [
        it for record in context.status.current_nodes() if (it := present_check(context.status, record)) is not None
    ]
    if mark is None or opened_at is None or not checks:
        return False
    factor = 1 if context.status.archive is None else SITE_FACTOR
    spacing = max(LEAST, *(snapshot_spacing(context.spec.snapshots, it, factor) for it in checks))
    triggered = last.committed.seqno if last is not None and last.at >= opened_at else 0
    scrubbed = max(it.up_to.seqno if it.up_to is not None else 0 for it in checks)
    if spacing >= context.spec.snapshots.tx_count or triggered > scrubbed + factor * spacing:
        return False
    since_measured = mark.tx_id.seqno - max(it.newest_snapshot or 0 for it in checks)
    if any(left is not None and left < 2 * factor * since_measured for left in map(transactions_left, checks)):
        return False
    return min(since_measured, mark.tx_id.seqno - triggered) >= spacing


def _is_due_for_upgrade(context: ReadOnlyContext, last: ProposedSnapshot | None) -> bool:
    """Return whether a CCF upgrade needs a snapshot, and none was triggered since its rollout started."""
    rollout = context.status.rollout
    return rollout is not None and _is_awaited_by_upgrade(context) and (last is None or last.at < rollout.started_at)


def _is_due_again_for_upgrade(context: ReadOnlyContext, primary: str, last: ProposedSnapshot | None) -> bool:
    """Return whether a CCF upgrade needs another snapshot, because the `last` one did not help.

    That is the case if the upgrade still waits although the primary's volume was scrubbed after that snapshot. Either
    its proposal was dropped, or its digest is still in the open ledger chunk. In an idle network, only another snapshot
    closes that chunk.
    """
    leader = context.status.node(primary)
    check = present_check(context.status, leader) if leader is not None else None
    if last is None or check is None or check.problem is not None or check.at <= last.at:
        return False
    return len(check.unproven_snapshots) < MAX_UNPROVEN_SNAPSHOTS and _is_awaited_by_upgrade(context)


def _is_awaited_by_upgrade(context: ReadOnlyContext) -> bool:
    """Return whether a rollout is waiting because nodes of the new CCF version need a snapshot to start from."""
    rollout = context.status.rollout
    refused = joiner_refusal(context) if rollout is not None and rollout.phase is RolloutPhase.WAITING else None
    return refused is not None and refused.why is Refusal.NEEDS_SNAPSHOT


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
    """Return the status record for a snapshot that this reconcile proposes or requests."""
    return ProposedSnapshot(at=now, committed=mark.tx_id) if mark is not None else None


def last_snapshot(status: NetworkStatus) -> tuple[str, ...]:
    """Return the commit point at the time of the last snapshot proposal, or an empty tuple if there was none."""
    own = status.operator_member
    return (str(own.snapshot.committed),) if own is not None and own.snapshot is not None else ()
