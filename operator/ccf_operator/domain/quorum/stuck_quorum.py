"""Decides from the survivors' answers whether a service with unresponsive nodes has no quorum (rule 40).

An unresponsive node may be healthy. But a commit needs a majority that follows one primary, so nothing commits while
every majority contains a node that has terminated or that reports no primary.

A node whose sync is stuck counts as unresponsive even if it answers, because it may be unable to send to its peers.
Its answers can then only prevent fencing.
"""

from collections.abc import Set
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Configuration, StuckQuorum
from ccf_operator.ccf.states import MembershipState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.durability import is_sync_stuck
from ccf_operator.domain.nodes.pod_progress import may_have_started
from ccf_operator.domain.quorum.deadlock import NOT_PRIMARY
from ccf_operator.domain.quorum.quorum_loss import judge_loss, majority
from ccf_operator.domain.quorum.service import ServiceView, id_or_name, raised_high_water_mark, terminated_nodes
from ccf_operator.domain.quorum.survivors import is_being_fenced, nodes_without_answer, read_survivor
from ccf_operator.domain.quorum.verdict import possibly_active

_STORED_PRECISION = timedelta(milliseconds=1)


def is_quorum_stuck(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether the service cannot commit now, and cannot do so again without an unresponsive node."""
    known = context.status.configuration
    if known is None or known.service != observed.key:
        return False  # Without the voters, nothing is known about their majorities.
    testimonies = observed.testimonies()
    if observed.primary is not None or any(testimony.primary is not None for testimony in testimonies):
        return False  # A primary may be committing, even if it does not answer the operator.
    leaderless = {id_or_name(record) for record in leaderless_nodes(context)}
    if not depends_on_silent_nodes(context, known, leaderless):
        return False  # The responding nodes can elect a primary once they reach each other.
    voters = frozenset(known.nodes).union(*known.pending)
    if may_have_unknown_voters(context, voters):
        return False  # They may form a majority that the operator does not know.
    outside_a_quorum = leaderless | terminated_nodes(context.status.nodes)
    return judge_loss(possibly_active(context, observed, known), outside_a_quorum, testimonies).proven


def silent_or_stuck_nodes(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the nodes that count as unresponsive: those without an answer, and those whose sync is stuck."""
    silent = nodes_without_answer(context)
    running = (record for record in context.status.service_nodes() if record.ended is None)
    stuck = [record for record in running if is_sync_stuck(context, record) and record not in silent]
    return [*silent, *stuck]


def leaderless_nodes(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the running nodes that report no primary, and those that the operator is fencing for that reason."""
    running = (record for record in context.status.service_nodes() if record.ended is None)
    return [record for record in running if _reports_no_primary(context, record) or is_being_fenced(context, record)]


def _reports_no_primary(context: ReadOnlyContext, record: NodeRecord) -> bool:
    answers = context.answers(record)
    if answers is None or read_survivor(context, record) is None:
        return False  # The node has not reported its state in this service.
    if is_sync_stuck(context, record):
        return False  # Its answers can only prevent fencing.
    consensus = answers.consensus
    if consensus is None:
        return True  # The node is still waiting to join.
    # A retired node reports no primary even if the others have one.
    is_active = consensus.membership == MembershipState.ACTIVE
    return is_active and consensus.primary_id is None and consensus.leadership in NOT_PRIMARY


def depends_on_silent_nodes(context: ReadOnlyContext, known: Configuration, leaderless: Set[str]) -> bool:
    """Return whether the responding nodes are too few for a quorum. Otherwise, the service heals with its network."""
    silent = {id_or_name(record) for record in silent_or_stuck_nodes(context)} - leaderless
    for nodes in map(frozenset, (known.nodes, *known.pending)):
        has_silent_voter = bool(nodes & silent)
        has_responding_majority = len(nodes & leaderless) >= majority(len(nodes))
        if has_silent_voter and not has_responding_majority:
            return True
    return False


def may_have_unknown_voters(context: ReadOnlyContext, voters: Set[str]) -> bool:
    """Return whether a voter has no record, or an unresponsive joiner may have replaced a voter unobserved."""
    if any(context.status.by_node_id(node) is None for node in voters):
        return True
    silent = (record for record in silent_or_stuck_nodes(context) if not is_being_fenced(context, record))
    joiners = (record for record in silent if record.joined_at is None and record.node_id not in voters)
    return any(may_have_started(record, context.pod(record)) for record in joiners)


def updated_stuck_quorum(context: ReadOnlyContext, observed: ServiceView) -> StuckQuorum | None:
    """Return the wait to record, or None if the spec sets none or the quorum is not stuck.

    The wait restarts with any commit, and after any time in which the operator did not watch.
    """
    if context.spec.recovery.fence_stuck_quorum_after is None or not is_quorum_stuck(context, observed):
        return None
    before, commit = context.status.quorum.stuck, observed.commit()
    if before is None or has_committed(context, observed, before) or not was_watched(context, before.since):
        return StuckQuorum(since=context.now, commit=commit)
    return before


def has_committed(context: ReadOnlyContext, observed: ServiceView, stuck: StuckQuorum) -> bool:
    """Return whether a node has reported a commit since the wait began, even between two reconciles."""
    reports_other_commit = observed.commit() != stuck.commit
    raises_mark = raised_high_water_mark(context, observed) != context.status.high_water_mark
    return reports_other_commit or raises_mark


def was_watched(context: ReadOnlyContext, since: datetime) -> bool:
    """Return whether this operator has watched the network without a gap since that time."""
    watched_since = context.observation.watched_since
    return watched_since is not None and watched_since - _STORED_PRECISION <= since <= context.now
