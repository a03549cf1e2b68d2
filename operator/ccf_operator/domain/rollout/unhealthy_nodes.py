"""This module decides when the operator replaces a node that is unreliable, or that takes no part in the service."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta
from enum import Enum, auto

from ccf_operator.api.node_status import AbsenceCause, NodeRecord, Unhealthy, UnhealthyReason
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.catching_up import has_caught_up
from ccf_operator.domain.membership.scaling import current_membership
from ccf_operator.domain.nodes.ledger_sources import present_check, uncompared_volumes
from ccf_operator.domain.quorum.node_verdict import has_failed, is_behind
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.quorum.service import REPLICATION, ServiceView
from ccf_operator.domain.volumes.ledgers import damaged_volumes
from ccf_operator.model.durations import Duration

REPLACED_AFTER = timedelta(minutes=10)
"""How long a node may be unhealthy. This is longer than a burst of writes or the loading of a large snapshot."""
PROGRESS_WITHIN = REPLACED_AFTER / 2
"""How long a lagging node has to reduce its lag before the status advises a step."""
REPLACE_AGAIN_AFTER = timedelta(days=1)
"""How long an unhealthy node stays if it replaced another unhealthy node. The cause is then probably elsewhere."""

ABSENT_REPLACED_AFTER = Duration("5m")
"""The default of `spec.rollout.replaceUnresponsiveAfter`."""

PROVEN_AFTER = timedelta(hours=1)
"""How long a replacement must have worked for its own absence to count as a new fault."""

MOST_EARLIER_REPLACEMENTS = 2
"""After a rollout has replaced this many unhealthy nodes, the timer replaces no stalled joiner in that rollout."""


class Kept(Enum):
    """Why no timer replaces an absent node."""

    TURNED_OFF = auto()
    NEVER_CAUGHT_UP = auto()
    """A node that loads a large snapshot looks like one that hangs."""
    REPLACEMENT_FAILED = auto()
    """The node failed soon after it replaced another failed node, so the cause is probably elsewhere."""
    ROLLOUT_KEEPS_FAILING = auto()
    """The node is a stalled joiner of a rollout that has already replaced several unhealthy nodes."""


def judge_health(context: ReadOnlyContext, observed: ServiceView) -> Iterator[tuple[NodeRecord, Unhealthy | None]]:
    """Yield each node that follows the primary, with its health problem or None.

    Nodes that do not follow the primary are left out, because this reconcile has no new information about their health.
    """
    membership, leader = current_membership(context, observed), observed.leader
    if membership is None or leader is None or leader.consensus is None or leader.commit is None:
        return
    damaged = damaged_volumes(context.status)
    skewed = _with_wrong_clocks(context)
    for node in membership.following & membership.trusted:
        if (record := context.status.by_node_id(node)) is None:
            continue
        found = None
        if record.volume in damaged and has_intact_source(context.status, leader):
            found = Unhealthy(reason=UnhealthyReason.LEDGER_DAMAGED, since=context.now)
        elif _lacks_commits(context, observed, record) and (is_lagging(record) or not _is_mark_new(context)):
            lag = max(0, leader.commit.seqno - leader.consensus.acks[node].seqno)
            found = Unhealthy(reason=UnhealthyReason.LAGGING, since=context.now, lag=lag)
        elif record in skewed:
            found = Unhealthy(reason=UnhealthyReason.CLOCK_SKEWED, since=context.now)
        yield record, _continued(record.unhealthy, found, context.now)


def _lacks_commits(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether a node has fallen behind, or is a joiner that has yet to catch up."""
    if record.joined_at is None and observed.ack_of(record.node_id) is not None:
        return not has_caught_up(context, observed, record)
    return is_behind(context, observed, record.node_id)


def _is_mark_new(context: ReadOnlyContext) -> bool:
    """Return whether even a healthy node may still lack the high-water mark."""
    mark = context.observation.status.high_water_mark
    return mark is not None and abs(context.now - mark.seen_at) < REPLICATION


def is_lagging(record: NodeRecord) -> bool:
    """Return whether a node lacked committed transactions when it last followed the primary."""
    return record.unhealthy is not None and record.unhealthy.reason is UnhealthyReason.LAGGING


def has_intact_source(status: NetworkStatus, leader: NodeAnswers) -> bool:
    """Return whether a new node can get an intact ledger. If not, an administrator must repair a damaged one.

    A new node may copy the primary's ledger, unless the primary started from a snapshot. Any node can then send it.
    """
    doubtful = damaged_volumes(status).keys() | uncompared_volumes(status)
    needs_snapshot = leader.state is not None and leader.state.startup_seqno > 0
    return any(
        record.node_id == leader.node_id or (needs_snapshot and record.serves_complete_ledger)
        for record in status.live_nodes()
        if record.volume not in doubtful
    )


def is_unhealthy_for_long(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a responding node has been unhealthy for so long that the operator stops waiting for it."""
    found, answers = record.unhealthy, context.answers(record)
    if found is not None and found.reason is UnhealthyReason.CLOCK_SKEWED:
        check = present_check(context.status, record)
        if check is None or check.at <= found.since:
            return False  # The clock may have been corrected since it was measured.
    if found is not None and found.reason is UnhealthyReason.LEDGER_DAMAGED:
        volume = context.status.volume(record.volume)
        if volume is not None and volume.deferred_generation is not None:
            return answers is not None  # Without the deferral, this node would never have served.
    return found is not None and answers is not None and context.now - found.since >= REPLACED_AFTER


def is_worth_replacing(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node has been unhealthy for a long time and a replacement could do better.

    If the node itself replaced an unhealthy node, the cause is probably elsewhere, so it stays for
    `REPLACE_AGAIN_AFTER`.
    """
    return is_unhealthy_for_long(context, record) and not is_recent_replacement(context, record)


def tolerated_absence(context: ReadOnlyContext, record: NodeRecord) -> Duration | Kept:
    """Return how long an absent node may stay before it is replaced, or why it is kept."""
    assert record.absence is not None
    wait = context.spec.rollout.replace_unresponsive_after
    if wait is not None and not wait:
        return Kept.TURNED_OFF
    if record.joined_at is None and not is_stalled_joiner(record):
        return Kept.NEVER_CAUGHT_UP
    is_proven = record.joined_at is not None and record.absence.since - record.joined_at >= PROVEN_AFTER
    if not is_proven and is_recent_replacement(context, record):
        return Kept.REPLACEMENT_FAILED
    if record.joined_at is None and has_rollout_failed_repeatedly(context.status, record):
        return Kept.ROLLOUT_KEEPS_FAILING
    return wait or ABSENT_REPLACED_AFTER


def is_stalled_joiner(record: NodeRecord) -> bool:
    """Return whether a node has never caught up, and rejects entries. That cause requires an earlier acknowledgement.

    A node acknowledges nothing until it has loaded its snapshot. While it copies a ledger, each new acknowledgement
    restarts the wait.
    """
    is_rejecting = record.absence is not None and record.absence.cause is AbsenceCause.REJECTS_ENTRIES
    return record.joined_at is None and is_rejecting


def has_rollout_failed_repeatedly(status: NetworkStatus, record: NodeRecord) -> bool:
    """Return whether the current rollout has replaced `MOST_EARLIER_REPLACEMENTS` unhealthy nodes before this one.

    The replacement of a stalled joiner can have the previous revision. It then works, and the rollout starts another
    joiner. Without this limit, a revision whose nodes always stall would be tried forever.
    """
    rollout = status.rollout
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE or record.name in rollout.unhealthy_nodes:
        return False
    return len(rollout.unhealthy_nodes) >= MOST_EARLIER_REPLACEMENTS


def is_absent_for_long(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node has failed, and the operator no longer waits for it to return."""
    if record.absence is None or not has_failed(record, context.now):
        return False
    if record.stop is not None:
        return True
    wait = tolerated_absence(context, record)
    return not isinstance(wait, Kept) and context.now - record.absence.since >= wait


def is_recent_replacement(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node has replaced an unhealthy or absent one within `REPLACE_AGAIN_AFTER`."""
    return bool(record.replaces_unhealthy) and context.now - record.planned_at < REPLACE_AGAIN_AFTER


def _with_wrong_clocks(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the nodes whose clocks a scrub found to be wrong, provided that most nodes have correct clocks.

    Without that majority, the result is empty, because the operator's own clock may be the wrong one.
    """
    checks = [
        (record, check) for record in context.status.current_nodes() if (check := present_check(context.status, record))
    ]
    wrong = [record for record, check in checks if check.clock_skew_seconds is not None]
    return wrong if len(checks) - len(wrong) >= majority(context.spec.nodes) else []


def _continued(before: Unhealthy | None, found: Unhealthy | None, now: datetime) -> Unhealthy | None:
    """Return the health problem to record. The timer restarts if a lagging node has reduced its lag.

    `before` is the recorded problem, and `found` is the current one. The timer is the problem's `since` field. It
    restarts only after `PROGRESS_WITHIN` has passed, because each restart is a status write.
    """
    if before is None or found is None or before.reason is not found.reason:
        return found
    return found if found.lag < before.lag and now - before.since >= PROGRESS_WITHIN else before
