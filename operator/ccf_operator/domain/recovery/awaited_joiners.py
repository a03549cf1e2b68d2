"""Decides which joiners of a recovering network delay the members' vote. A majority is enough for the opening."""

from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, Deferral
from ccf_operator.api.node_status import Command, NodeRecord, PodState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.pod_progress import UNTIL_IT_RUNS
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.quorum.quorum_loss import (
    majority,
)
from ccf_operator.domain.recovery.fencing import is_machine_down
from ccf_operator.domain.recovery.lone_winner import is_winner_alone, joiners_without_place, lacks_only_a_place
from ccf_operator.domain.recovery.recovered_network import JOINER_WAIT_LIMIT, named_nodes, recovering_nodes
from ccf_operator.domain.recovery.waiting import GRACE, is_host_lost, is_host_occupied

ATTACH_WAIT_LIMIT = timedelta(minutes=5)
"""The same limit while a joiner's disk attaches. A cloud may first have to detach it from another Kubernetes node."""

LONG_HISTORY = 1 << 30
"""The size, in bytes, from which a copy takes about as long as the rest of a recovery."""


def are_joiners_settled(context: ReadOnlyContext) -> bool:
    """Return whether the attempt has finished waiting for joiners, including those that do not exist yet.

    It waits only once. After a hold has interrupted the vote, a late joiner does not delay it further.
    """
    if were_members_asked(context.attempt) or is_majority_enough(context):
        return True
    if joiners_without_place(context):
        return False
    is_short = len(_living(context)) < context.spec.nodes
    chosen_at = context.attempt.timeline.chosen_at or context.now
    return not awaited_joiners(context) and (not is_short or context.now - chosen_at > JOINER_WAIT_LIMIT)


def is_majority_enough(context: ReadOnlyContext) -> bool:
    """Return whether a majority has caught up, and the operator member can trust the others after the opening."""
    member = context.status.operator_member
    since = _majority_since(context)
    return member is not None and member.usable and since is not None and context.now - since > GRACE


def awaited_joiners(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the joiners that delay the vote, because they have not caught up but may do so soon."""
    if is_majority_enough(context):
        return []
    awaited = _living(context)
    if context.spec.nodes == 1:  # An administrator has chosen to open the service alone.
        awaited = [record for record in awaited if not lacks_only_a_place(context, record)]
    quick = [record for record in awaited if record.joined_at is not None or not _is_slow(context, record)]
    if len(quick) >= majority(context.spec.nodes):
        awaited = quick
    behind = (record for record in awaited if record.command is Command.JOIN and record.joined_at is None)
    return [
        record
        for record in behind
        if not is_trusted_beside_majority(context, record) and context.now <= awaited_until(context, record)
    ]


def is_trusted_beside_majority(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the service trusts a joiner whose key is known, and a majority has caught up without it.

    The wait saves the members a vote on a late joiner, and this one needs none. It is often two seconds behind, because
    it has dropped the primary's first handshake (CCF facts §7.1).
    """
    return record.node_id in named_nodes(context.attempt) and _majority_since(context) is not None


def _living(context: ReadOnlyContext) -> list[NodeRecord]:
    return [record for record in recovering_nodes(context) if record.ended is None and record.stop is None]


def _majority_since(context: ReadOnlyContext) -> datetime | None:
    joined = sorted(record.joined_at for record in _living(context) if record.joined_at is not None)
    needed = majority(context.spec.nodes)
    return joined[needed - 1] if len(joined) >= needed else None


def _is_slow(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a joiner has a volume only to spread the nodes, or lacks a long history that was not read."""
    if record.placement is not None and record.placement.tentative:
        return True
    deferred = (candidate for candidate in context.attempt.candidates if candidate.deferral is Deferral.DEFERRED)
    is_long = any(it.survey is not None and (it.survey.uncompared_bytes or 0) >= LONG_HISTORY for it in deferred)
    return is_long and record.command is Command.JOIN and not _has_current_ledger(context.attempt, record)


def _has_current_ledger(attempt: Attempt, record: NodeRecord) -> bool:
    """A new volume has no ledger, and a spare has only its beginning. A damaged or uncompared one is not relied on."""
    is_relied_on = record.history is None or record.history.service is not None
    is_current = not attempt.configuration or record.volume in map(attempt.node_volumes.get, attempt.configuration)
    return record.generation > 0 and is_relied_on and is_current


def awaited_until(context: ReadOnlyContext, record: NodeRecord) -> datetime:
    """Return when a joiner stops delaying the vote. Once its pod is scheduled, each state has its own limit.

    A majority that has caught up waits only briefly for a joiner that lacks a host or a disk, as after a zone failure.
    """
    majority_since = _majority_since(context)
    is_blocked = record.state is PodState.UNSCHEDULED or _lacks_disk(context.attempt, record)
    lacks_host = is_host_lost(context) or is_host_occupied(context.status)
    if is_blocked and lacks_host and majority_since is not None:
        return max(majority_since, record.planned_at, context.attempt.timeline.losers_gone_at or context.now) + GRACE
    pod = context.pod(record)
    if pod is not None and pod.ccf.running and majority_since is not None:
        # A join takes seconds. If the service already trusts this node under an unknown key, rule 46 holds the offer.
        return max(majority_since, record.started_at or record.planned_at) + JOINER_WAIT_LIMIT
    if pod is not None and (pod.ccf.running or pod.stage.running):
        # A joiner may have spent the whole deadline without a host. That must not leave the winner alone.
        since = record.state_since if is_winner_alone(context) else None
        return (since or record.planned_at) + context.spec.recovery.candidate_deadline
    if record.state not in UNTIL_IT_RUNS or is_machine_down(context.observation.machines, record):
        return record.planned_at + JOINER_WAIT_LIMIT
    limit = ATTACH_WAIT_LIMIT if record.state is PodState.ATTACHING else JOINER_WAIT_LIMIT
    return (record.state_since or record.planned_at) + limit


def _lacks_disk(attempt: Attempt, record: NodeRecord) -> bool:
    """A disk that a candidate has just read on the same Kubernetes node attaches again within seconds."""
    was_read = any(candidate.volume == record.volume and candidate.survey for candidate in attempt.candidates)
    return record.state is PodState.ATTACHING and (record.move_deadline is not None or not was_read)
