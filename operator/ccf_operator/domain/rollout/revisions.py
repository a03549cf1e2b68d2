"""This module decides which running nodes must be replaced, why, and in which order."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import Enum, auto

from ccf_operator.api.node_status import AbsenceCause, NodeRecord, StopReason, UnhealthyReason
from ccf_operator.api.rollout_status import CurrentRevision, Revision, RolloutPhase
from ccf_operator.api.spec import Rollout
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.governance.actions import remove_node
from ccf_operator.ccf.governance.equivalence import canonical
from ccf_operator.domain.cluster.expansion import is_of_another_class
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.scaling import coming_joiners, removals_by_operator_member
from ccf_operator.domain.nodes.disruptions import disruption_of
from ccf_operator.domain.nodes.durability import lacks_sync_container, may_respond_with_hung_disk
from ccf_operator.domain.nodes.refused_labels import needs_replacement
from ccf_operator.domain.placement.departures import Outgoing
from ccf_operator.domain.quorum.eviction_protection import runs_in_pending_pod
from ccf_operator.domain.quorum.node_verdict import is_working
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.quorum.traffic import has_clients
from ccf_operator.domain.rollout.drained_machines import drained_machine
from ccf_operator.domain.rollout.unhealthy_nodes import is_absent_for_long, is_unhealthy_for_long, is_worth_replacing
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_settings


class ReplacementCause(Enum):
    """Why a running node must be replaced. If several causes apply, the first one listed counts."""

    REQUESTED = auto()
    ABSENT = auto()
    UNHEALTHY = auto()
    REMOVAL_PROPOSED = auto()
    """The node has recovered, but too late. The proposal can pass at any moment, so its replacement must stay."""
    DRAINED = auto()
    DISRUPTED = auto()
    """Kubernetes is about to terminate the node's pod."""
    LABELS_REFUSED = auto()
    """The node needs a change to its labels, but admission would rewrite its pod."""
    STORAGE_CLASS = auto()
    REBALANCING = auto()
    OLD_REVISION = auto()
    FAILED_REVISION = auto()
    """The node has the revision of a rollout that has failed."""
    NOT_SYNCED = auto()
    """The node's synchronous writes have failed, and it lacks the `sync` container that its replacement gets."""


def inferred_revision(context: ReadOnlyContext, record: NodeRecord) -> Revision | None:
    """Return the spec's revision for a node that has none recorded but was planned from this spec, or else None."""
    if None in (record.revision, record.image) and record.spec_digest == pod_spec_digest(context.spec):
        return wanted_revision(context)
    return None


def wanted_revision(context: ReadOnlyContext) -> Revision:
    """Return the revision that the spec asks for."""
    spec = context.spec
    return Revision(image=spec.image, command=spec.command, host_data=spec.host_data, digest=context.revision)


def revision_of(record: NodeRecord) -> Revision | None:
    """Return a node's revision, or None if the operator release that planned the node did not record it."""
    if record.image is None:
        return None
    return Revision(image=record.image, command=record.entrypoint, host_data=record.host_data, digest=record.revision)


def updated_current_revision(context: ReadOnlyContext) -> CurrentRevision | None:
    """Return the spec's revision once all joined nodes have it. Until then, return the previous revision."""
    before = context.status.current_revision
    if before is not None and before.digest == context.revision:
        return before
    if {record.revision for record in context.status.joined_nodes()} != {context.revision}:
        return before
    return CurrentRevision(**wanted_revision(context).model_dump(), settings=revision_settings(context.spec))


def replacement_cause(
    context: ReadOnlyContext, observed: ServiceView, record: NodeRecord, *, rolls_back: bool = False
) -> ReplacementCause | None:
    """Return why a node must be replaced, or None if it stays. `rolls_back` is set after a rollout has failed."""
    if record.name in context.spec.rollout.replace:
        return ReplacementCause.REQUESTED
    if is_absent_for_long(context, record):
        return ReplacementCause.ABSENT
    if is_worth_replacing(context, record):
        return ReplacementCause.UNHEALTHY
    if is_proposed_as_unhealthy(context, observed, record):
        return ReplacementCause.REMOVAL_PROPOSED
    if drained_machine(context.observation.machines, record) is not None:
        return ReplacementCause.DRAINED
    # The replacement of a disrupted primary would join through it, and never contact another node.
    if record.name != observed.primary and disruption_of(record, context.pod(record)):
        return ReplacementCause.DISRUPTED
    if needs_replacement(context.status, record.name) and not _serves_alone(context, record):
        return ReplacementCause.LABELS_REFUSED
    if is_of_another_class(context, record.volume):
        return ReplacementCause.STORAGE_CLASS
    move = context.status.placement.move
    if move is not None and move.node == record.name:
        return ReplacementCause.REBALANCING
    if rolls_back:
        return ReplacementCause.FAILED_REVISION if record.revision == context.revision else None
    revision = revision_of(record)
    if revision is not None and not revision.is_same(wanted_revision(context)):
        return ReplacementCause.OLD_REVISION
    return ReplacementCause.NOT_SYNCED if lacks_sync_container(record) else None


def _serves_alone(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether all clients depend on this node. No other label is worth the risk of a second voter."""
    return context.spec.nodes == 1 and has_clients(context, record)


def is_proposed_as_unhealthy(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether the current rollout found a node unhealthy or absent, and its removal may be proposed.

    If the proposals were not read, that holds as soon as the node has a replacement that members could vote on. The
    doubt ends with the next complete read, or with the replacement.
    """
    rollout, proposals = context.status.rollout, context.observation.open_proposals
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE or record.name not in rollout.unhealthy_nodes:
        return False
    if proposals is None:
        joiners = coming_joiners(service_joiners(context.status), observed.trusted)
        return len(observed.trusted) > context.spec.nodes or any(joiner.node_id for joiner in joiners)
    removal = canonical(remove_node(record.node_id or ""))
    return any(removal in map(canonical, proposal.actions) for proposal in proposals)


def reprieved_nodes(context: ReadOnlyContext, observed: ServiceView) -> frozenset[str]:
    """Return the names of the rollout's unhealthy nodes that have recovered, and whose removal is not proposed."""
    rollout = context.status.rollout
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE or context.observation.open_proposals is None:
        return frozenset()
    return frozenset(
        record.name
        for record in context.status.live_nodes()
        if record.name in rollout.unhealthy_nodes and record.node_id in observed.trusted
        if is_working(observed, record, context.now) and not is_unhealthy_for_long(context, record)
        if not is_proposed_as_unhealthy(context, observed, record)
    )


def volumes_to_set_aside(status: NetworkStatus, rollout_spec: Rollout) -> Iterator[tuple[VolumeRecord, str]]:
    """Yield the volumes that new nodes must not reuse, each with the reason."""
    for record in status.nodes:
        volume = status.volume(record.volume)
        if volume is None or volume.next_generation != record.generation + 1 or record.stop is None:
            continue
        # A joiner that never arrived has not written to its volume, so the volume is not the cause.
        never_arrived = record.joined_at is None and record.stop is StopReason.NOT_NEEDED
        if record.name in rollout_spec.replace and not never_arrived:
            yield volume, f"Node {record.name}, which used this volume, was listed in spec.rollout.replace."
        elif record.unhealthy is not None and record.unhealthy.reason is UnhealthyReason.LEDGER_DAMAGED:
            yield volume, f"The ledger of node {record.name} on this volume is corrupted."
        elif record.absence is not None and record.absence.cause is AbsenceCause.DISK_HUNG:
            yield volume, f"The writes of node {record.name} to this volume did not finish."
        elif may_have_hung_disk(record):
            yield volume, f"The primary lost contact with node {record.name}, and this volume may be the cause."


def may_have_hung_disk(record: NodeRecord) -> bool:
    """Return whether a node's absence can also be explained by a disk that hangs."""
    is_unheard = record.absence is not None and record.absence.cause is AbsenceCause.DISCONNECTED
    return is_unheard and may_respond_with_hung_disk(record)


def nodes_to_replace(context: ReadOnlyContext, observed: ServiceView, *, rolls_back: bool = False) -> list[NodeRecord]:
    """Return the trusted nodes that have a `replacement_cause`, in the order in which they are replaced.

    A node whose removal the operator member has proposed stays first, so that the members' ballots are not lost.
    Unhealthy and disrupted nodes follow, because no other node can be spared until they are replaced. Nodes that block
    a drain come next, and then nodes in Pending pods. The primary comes last, so that leadership changes only once.
    """
    trusted = (record for record in context.status.live_nodes() if record.node_id in observed.trusted)
    found = [record for record in trusted if replacement_cause(context, observed, record, rolls_back=rolls_back)]
    found.sort(key=lambda r: (r.name == observed.primary, not runs_in_pending_pod(context, r), r.planned_at, r.name))
    return sorted(found, key=lambda r: _urgency(context, observed, r))


def _urgency(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> tuple[bool, bool, bool]:
    """Return a value that is smaller for a node that must be replaced sooner."""
    is_proposed = record.node_id in removals_by_operator_member(context, observed)
    is_disrupted = record.name != observed.primary and disruption_of(record, context.pod(record))
    is_healthy = not is_disrupted and not is_unhealthy_for_long(context, record)
    return not is_proposed, is_healthy, drained_machine(context.observation.machines, record) is None


def outgoing_nodes(context: ReadOnlyContext, observed: ServiceView, old: Sequence[NodeRecord]) -> Outgoing:
    """Return the nodes of a rollout among which placement may choose the next one. `old` is from `nodes_to_replace`.

    These are the most urgent backups, and the primary if it is at least as urgent. A primary that Kubernetes is about
    to terminate cannot be replaced before the backups, because its replacement would join through it.
    """
    backups = [record for record in old if record.name != observed.primary]
    limit = min((_urgency(context, observed, record) for record in backups or old), default=())
    candidates = (
        record.name
        for record in old
        if _urgency(context, observed, record) <= limit
        and not (backups and record.name == observed.primary and disruption_of(record, context.pod(record)))
    )
    return Outgoing(frozenset(record.name for record in old), tuple(candidates))
