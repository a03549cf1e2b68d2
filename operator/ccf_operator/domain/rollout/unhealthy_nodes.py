"""Nodes that run and answer, and that the service cannot count on: they are replaced if that lasts."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord, Unhealthy, UnhealthyReason
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.scaling import current_membership
from ccf_operator.domain.nodes.scrubbing import damaged_volumes, present_check
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.quorum.service import ServiceView

REPLACED_AFTER = timedelta(minutes=10)
"""For how long a node may be unhealthy: longer than a burst of writes, or than it takes to load a large snapshot."""
AGAIN_AFTER = timedelta(days=1)
"""For how long a node stays that has come for an unhealthy one, and is no better: the cause is not in the node."""


def judge_health(context: ReadOnlyContext, observed: ServiceView) -> Iterator[tuple[NodeRecord, Unhealthy | None]]:
    """Those that follow the primary, each with what is wrong with it; of others nothing new is known."""
    membership, leader = current_membership(context, observed), observed.leader
    if membership is None or leader is None or leader.consensus is None or leader.commit is None:
        return
    primary, damaged = context.status.by_node_id(membership.primary), damaged_volumes(context.status)
    # A new node gets its ledger from the primary: where that has rotted, too, it is for a person to look.
    has_whole_source = primary is not None and primary.volume not in damaged
    skewed = _with_wrong_clocks(context)
    for node in membership.following & membership.trusted:
        if (record := context.status.by_node_id(node)) is None:
            continue
        found = None
        if has_whole_source and record.volume in damaged:
            found = Unhealthy(reason=UnhealthyReason.LEDGER_DAMAGED, since=context.now)
        elif node in membership.behind:
            lag = leader.commit.seqno - leader.consensus.acks[node].seqno
            found = Unhealthy(reason=UnhealthyReason.LAGGING, since=context.now, lag=lag)
        elif record in skewed:
            found = Unhealthy(reason=UnhealthyReason.CLOCK_SKEWED, since=context.now)
        yield record, _continued(record.unhealthy, found, context.now)


def is_unhealthy_for_long(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a node that answers has been unhealthy for so long that it is waited for no more."""
    found, answers = record.unhealthy, context.answers(record)
    if found is not None and found.reason is UnhealthyReason.CLOCK_SKEWED:
        check = present_check(context.status, record)
        if check is None or check.at <= found.since:
            return False  # it may have been set since it was seen
    return found is not None and answers is not None and context.now - found.since >= REPLACED_AFTER


def is_worth_replacing(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether it has been unhealthy for long, and another node may do better."""
    last = context.status.rollout
    was_tried = (
        last is not None
        and bool(last.unhealthy_nodes)
        and record.name not in last.unhealthy_nodes
        and record.planned_at >= last.started_at
    )
    return is_unhealthy_for_long(context, record) and not (was_tried and context.now - record.planned_at < AGAIN_AFTER)


def _with_wrong_clocks(context: ReadOnlyContext) -> list[NodeRecord]:
    """Nobody, unless most clocks are known to be right: the one that is wrong may be the operator's."""
    checks = [
        (record, check) for record in context.status.live_nodes() if (check := present_check(context.status, record))
    ]
    wrong = [record for record, check in checks if check.clock_skew_seconds is not None]
    return wrong if len(checks) - len(wrong) >= majority(context.spec.nodes) else []


def _continued(before: Unhealthy | None, found: Unhealthy | None, now: datetime) -> Unhealthy | None:
    """One that has come nearer gets the whole time anew; not before half of it is over, for each time is a write."""
    if before is None or found is None or before.reason is not found.reason:
        return found
    return found if found.lag < before.lag and now - before.since >= REPLACED_AFTER / 2 else before
