"""Decides how long the members' vote waits for the joiners of a recovering network (rule 11)."""

from datetime import datetime

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.protection.second_node import awaits_second_node, wanted_joiners
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.recovery.recovered_network import JOINER_WAIT_LIMIT, named_nodes, recovering_nodes
from ccf_operator.domain.recovery.waiting import GRACE, is_host_lost


def are_joiners_settled(context: ReadOnlyContext) -> bool:
    """Return whether the attempt has finished waiting for joiners, including those that do not exist yet.

    It waits only once. After a hold has interrupted the vote, a late joiner does not delay it further.
    """
    if were_members_asked(context.attempt):
        return True
    if awaits_second_node(context):
        return False
    ready = [record for record in _living(context) if _is_ready(context, record)]
    return context.spec.nodes == 1 or len(ready) >= context.spec.nodes or context.now > vote_deadline(context)


def awaited_joiners(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the joiners that delay the vote."""
    if are_joiners_settled(context):
        return []
    return [record for record in wanted_joiners(context.status) if not _is_ready(context, record)]


def vote_deadline(context: ReadOnlyContext) -> datetime:
    """Return when the vote stops waiting for more joiners. It does not apply while the service awaits a second node."""
    majority_since = _caught_up_since(context, majority(context.spec.nodes))
    if majority_since is None:
        return (_caught_up_since(context, 2) or context.now) + context.spec.recovery.candidate_deadline
    return majority_since + (GRACE if is_short_wait_enough(context) else JOINER_WAIT_LIMIT)


def is_short_wait_enough(context: ReadOnlyContext) -> bool:
    """Return whether the operator member can trust a late joiner, or that joiner probably has no host."""
    member = context.status.operator_member
    return (member is not None and member.usable) or is_host_lost(context)


def is_trusted_beside_majority(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether the service trusts a joiner whose key is known, and a majority has caught up without it.

    The wait saves the members a vote on a late joiner, and this one needs none. It is often two seconds behind, because
    it has dropped the primary's first handshake (CCF facts §7.1).
    """
    has_majority = _caught_up_since(context, majority(context.spec.nodes)) is not None
    return has_majority and record.node_id in named_nodes(context.attempt)


def _is_ready(context: ReadOnlyContext, record: NodeRecord) -> bool:
    return record.joined_at is not None or is_trusted_beside_majority(context, record)


def _living(context: ReadOnlyContext) -> list[NodeRecord]:
    return [record for record in recovering_nodes(context) if record.ended is None and record.stop is None]


def _caught_up_since(context: ReadOnlyContext, count: int) -> datetime | None:
    """Return since when this many nodes have caught up, or None if fewer have."""
    joined = sorted(record.joined_at for record in _living(context) if record.joined_at is not None)
    return joined[count - 1] if len(joined) >= count else None
