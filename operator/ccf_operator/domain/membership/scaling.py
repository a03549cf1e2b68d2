"""This module decides how many joiners a service needs, and which nodes the members should trust or remove.

Only members can trust a node. The operator starts joiners and reports the required changes, and
`domain.governance.proposals` proposes them if an operator member is configured. The operator stops a node of the
service only when CCF lists it as removable (CCF facts §7).
"""

from __future__ import annotations

from collections.abc import Iterable, Set
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import groupby

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import remove_node
from ccf_operator.ccf.governance.equivalence import canonical
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import NodeStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.abandoned_rows import abandoned_rows
from ccf_operator.domain.membership.joiner_planning import WantedJoiners, service_joiners
from ccf_operator.domain.membership.ledger_history import copying_joiners
from ccf_operator.domain.membership.reconfiguration import Membership, Replacement, joiners_in_turn
from ccf_operator.domain.membership.trust_objections import trust_objection
from ccf_operator.domain.nodes.disruptions import disruption_of
from ccf_operator.domain.nodes.ownership import UnrecordedNodes
from ccf_operator.domain.nodes.sidecars import may_await_sidecar_volume
from ccf_operator.domain.placement.departures import Outgoing, removal_order
from ccf_operator.domain.quorum.node_verdict import is_behind, is_working
from ccf_operator.domain.quorum.service import ServiceView, terminated_nodes, unrecorded_nodes
from ccf_operator.domain.quorum.traffic import has_clients
from ccf_operator.domain.volumes.ledgers import damaged_volumes

THIRD_NODE_WAIT = timedelta(minutes=1)
"""How long a running joiner of a service with one node waits for another joiner (rule 27)."""


@dataclass(frozen=True)
class MembershipChanges:
    """The nodes that the members should trust and remove, in order of priority. Strings are CCF node IDs.

    `ended` nodes are proven terminated. The first `too_many` of the `spare` nodes can be removed. `replacement` holds
    the running nodes that must be replaced, and `replaced` those among them that are removed now.
    """

    trust: tuple[NodeRecord, ...] = ()
    ended: tuple[str, ...] = ()
    spare: tuple[str, ...] = ()
    too_many: int = 0
    waiting: tuple[NodeRecord, ...] = ()
    """All joiners that wait to be trusted, including those whose turn has not come."""
    may_be_waiting: tuple[NodeRecord, ...] = ()
    """The joiners that may wait to be trusted, if the primary's node table was not read."""
    replacement: Replacement = field(default_factory=Replacement)
    replaced: tuple[str, ...] = ()
    abandoned: tuple[str, ...] = ()
    """Pending rows of joiners that have terminated. They are removed in a proposal of their own."""

    @property
    def remove(self) -> tuple[str, ...]:
        """The IDs of all nodes that should be removed."""
        return (*self.ended, *self.spare[: self.too_many], *self.replaced)


def staying_joiners(context: ReadOnlyContext, observed: ServiceView, leader: NodeAnswers) -> list[NodeRecord]:
    """Return the service's joiners, without the retired ones.

    A retired node does not join again, but it counts toward the quorum until it is removable (CCF facts §7.2).
    """
    joiners, rows = service_joiners(context.status), leader.node_table
    if rows is None:
        # Only a node that was trusted presents the service's identity. If it is not trusted now, it may be retired.
        return [r for r in joiners if r.node_id in observed.trusted or r.name not in observed.answers]
    return [record for record in joiners if rows.get(record.node_id or "") != NodeStatus.RETIRED]


def scale(
    context: ReadOnlyContext,
    observed: ServiceView,
    joiners: list[NodeRecord],
    target: NodeRecord,
    surge: int,
    outgoing: Outgoing,
    failed: str | None = None,
) -> WantedJoiners | list[NodeRecord]:
    """Return the joiners to add, or the records of the joiners to stop.

    `joiners` are the joiners in progress, `target` is the primary, and `surge` is the number of extra nodes allowed
    during a rollout, which replaces the `outgoing` nodes. The node with the ID `failed` counts as missing.
    """
    trusted, certificate = observed.trusted - {failed}, context.status.service.certificate
    assert certificate is not None
    living = [node for node in trusted if (r := context.status.by_node_id(node)) is not None and r.ended is None]
    unrecorded = unrecorded_nodes(context, observed)
    unknown = len(unrecorded.own | unrecorded.unidentified)
    there = len(living) + unknown
    untried = [r for r in joiners if _is_untried(context, r) or may_await_sidecar_volume(context, r)]
    missing = context.spec.nodes - there - (len(joiners) - len(untried))
    retired = frozenset(r.name for r in context.status.live_nodes() if r.joined_at and r.node_id not in trusted)
    if missing > 0:
        return WantedJoiners(missing, target, certificate, context.node_spec, retired=retired)
    if (more := context.spec.nodes + surge - there - len(joiners)) > 0:
        rollout = context.status.rollout
        spec = context.node_spec if rollout is not None and rollout.failure is not None else context.spec
        return WantedJoiners(more, target, certificate, spec, outgoing=outgoing, retired=retired)
    return _spare_joiners(joiners, untried, unknown, context.spec.nodes + surge - len(living))


def coming_joiners(joiners: Iterable[NodeRecord], trusted: Set[str]) -> list[NodeRecord]:
    """Return the joiners in progress: those that are not yet part of the service and have not been stopped."""
    return [
        r for r in joiners if r.ended is None and r.stop is None and r.joined_at is None and r.node_id not in trusted
    ]


def _is_untried(context: ReadOnlyContext, joiner: NodeRecord) -> bool:
    """Return whether a joiner runs a revision that is not known to work yet, and has not responded so far.

    Such a joiner may never start, so it does not count as the replacement of a missing node.
    """
    fallback = context.status.active_fallback
    if fallback is None or joiner.node_id is not None:
        return False
    if fallback.settings is not None:
        return joiner.revision == context.revision
    untried = fallback.instead_of
    return (joiner.image, joiner.entrypoint, joiner.host_data) == (untried.image, untried.command, untried.host_data)


def _spare_joiners(joiners: list[NodeRecord], untried: list[NodeRecord], unknown: int, wanted: int) -> list[NodeRecord]:
    """Return the joiners beyond the number wanted: the `untried` ones, then those without an ID, then the newest.

    A new service can trust a joiner before the operator has reached it. A joiner that has not reported its node ID may
    therefore be one of the `unknown` trusted nodes, which match no record. Such a joiner is neither counted twice nor
    stopped.
    """
    without_id = sum(record.node_id is None for record in joiners)
    spare = len(joiners) - without_id + max(without_id, unknown) - wanted
    stoppable = [record for record in joiners if record.node_id is not None or not unknown]
    stoppable.sort(key=lambda r: (r in untried, r.node_id is None, r.planned_at), reverse=True)
    return stoppable[: max(0, spare)]


def membership_changes(
    context: ReadOnlyContext, observed: ServiceView, leader: NodeAnswers, joiners: list[NodeRecord]
) -> MembershipChanges:
    """Return the changes that the members should vote on. `joiners` are the joiners in progress."""
    trusted = observed.trusted
    rows = leader.node_table
    identified = tuple(r for r in joiners if r.stop is None and r.node_id is not None)
    waiting = () if rows is None else tuple(r for r in identified if rows.get(r.node_id or "") == NodeStatus.PENDING)
    may_be_waiting = identified if rows is None else ()
    able = (r for r in waiting if trust_objection(context.status, r) is None)
    responsive_first = [r.node_id or "" for r in sorted(able, key=lambda r: context.answers(r) is None)]
    in_turn = joiners_in_turn(responsive_first, trusted, copying_joiners(context, leader, trusted))
    trust = tuple(r for r in waiting if r.node_id in in_turn)
    dead = [
        node for node in sorted(trusted) if (r := context.status.by_node_id(node)) is not None and r.ended is not None
    ]
    # Keep at least one node with a complete ledger in addition to the incomplete ones.
    staying = max(context.spec.nodes, len(_incomplete(context.status, trusted)) + 1)
    unrecorded = unrecorded_nodes(context, observed)
    # The responding nodes that stay must outnumber the unresponsive foreign nodes, or they are no quorum.
    responding = len(unrecorded.foreign.keys() & observed.foreign_followers)
    unresponsive = len(unrecorded.foreign) - responding
    staying = max(staying, unresponsive - responding + 1)
    # The number of the network's own nodes is unknown while a node is unidentified, so no live node is spare.
    spare = () if unrecorded.unidentified else tuple(_spare(context, observed, unrecorded))
    too_many = max(0, len(trusted) - len(unrecorded.foreign) - len(dead) - staying) if spare else 0
    abandoned = abandoned_rows(context.status, context.name, context.uid, leader.nodes)
    return MembershipChanges(trust, tuple(dead), spare, too_many, waiting, may_be_waiting, abandoned=abandoned)


def _spare(context: ReadOnlyContext, observed: ServiceView, unrecorded: UnrecordedNodes) -> list[str]:
    """Return the removable nodes that are not known to have terminated, in order of preference, without the primary.

    A node whose removal the operator member has proposed stays first, so that members are not asked about a different
    node in each reconcile. Next come own nodes without a known pod and then unresponsive nodes. Either may have failed
    unnoticed, and removing another node could then lose the quorum. Nodes with an incomplete ledger follow, then
    nodes that clients cannot reach, the nodes in crowded zones, and the newest nodes. A foreign node is never
    removable.
    """
    trusted, proposed = observed.trusted, removals_by_operator_member(context, observed)
    incomplete = _incomplete(context.status, trusted)
    removable = {node: (True, False, False, context.now, node) for node in unrecorded.own}
    removable |= {
        record.node_id: (
            not is_working(observed, record, context.now),
            record.node_id in incomplete,
            not has_clients(context, record),
            record.planned_at,
            record.name,
        )
        for record in context.status.live_nodes()
        if record.node_id is not None and record.node_id in trusted and record.name != observed.primary
    }
    ranks = {node: (node in proposed, *rank) for node, rank in removable.items()}
    in_order = sorted(ranks, key=ranks.__getitem__, reverse=True)
    equally_urgent = [list(group) for _, group in groupby(in_order, key=lambda node: ranks[node][:4])]
    return removal_order(context, trusted, equally_urgent)


def removals_by_operator_member(context: ReadOnlyContext, observed: ServiceView) -> set[str]:
    """Return the IDs of the trusted nodes whose removal the operator member has proposed.

    If the proposals were not read, these are the nodes whose removal the rollout last asked for.
    """
    own, proposals = context.observation.operator_member, context.observation.open_proposals
    if own is None:
        return set()
    if proposals is None:
        rollout = context.observation.status.rollout
        return set(rollout.remove) if rollout is not None else set()
    actions = {canonical(action) for one in proposals if one.proposer_id == own.member_id for action in one.actions}
    return {node for node in observed.trusted if canonical(remove_node(node)) in actions}


def current_membership(context: ReadOnlyContext, observed: ServiceView) -> Membership | None:
    """Return the service's nodes and their states, or None without a primary or during a reconfiguration."""
    leader = observed.leader
    if leader is None or leader.node_id is None or len(observed.configs) != 1:
        return None
    trusted = observed.configs[0].nodes
    return Membership(
        trusted=trusted,
        ended=terminated_nodes(context.status.nodes),
        following=_following(context, observed),
        primary=leader.node_id,
        behind=frozenset(node for node in trusted if is_behind(context, observed, node)),
        incomplete=_incomplete(context.status, trusted),
        disrupted=frozenset(
            node for node in trusted if (r := context.status.by_node_id(node)) and disruption_of(r, context.pod(r))
        ),
        copying=copying_joiners(context, leader, trusted),
        foreign=frozenset(unrecorded_nodes(context, observed).foreign),
        overdue=_overdue_joiners(context),
    )


def _overdue_joiners(context: ReadOnlyContext) -> frozenset[str]:
    return frozenset(
        record.node_id
        for record in service_joiners(context.status)
        if record.node_id is not None and record.joined_at is None
        if record.started_at is not None and context.now - record.started_at > THIRD_NODE_WAIT
    )


def _incomplete(status: NetworkStatus, trusted: Set[str]) -> frozenset[str]:
    """Return the IDs of the trusted nodes that cannot supply the complete ledger while a backfill is running.

    These are the nodes that are being backfilled and the nodes with damaged ledgers. The result is empty if no trusted
    node is being backfilled.
    """
    nodes = [it for it in status.live_nodes() if it.node_id in trusted]
    if all(it.backfill is None for it in nodes):
        return frozenset()
    damaged = damaged_volumes(status)
    return frozenset(it.node_id or "" for it in nodes if it.backfill is not None or it.volume in damaged)


def _following(context: ReadOnlyContext, observed: ServiceView) -> frozenset[str]:
    """Return the working nodes that are in the primary's view, including the primary."""
    views = {name: answers.consensus.view for name, answers in observed.answers.items() if answers.consensus}
    return observed.foreign_followers.union(
        record.node_id
        for record in context.status.live_nodes()
        if record.node_id is not None and is_working(observed, record, context.now)
        if views[record.name] == views[observed.primary or ""]
    )
