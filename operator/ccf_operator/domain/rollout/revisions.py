"""Which nodes are to be replaced though they run.

They are made of something older than the spec, are named by a person, are unhealthy, have a volume of another storage
class, run on a machine that is being drained, or are about to be ended by Kubernetes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from ccf_operator.api.node_status import NodeRecord, UnhealthyReason
from ccf_operator.api.rollout_status import CurrentRevision, Revision
from ccf_operator.api.spec import Rollout
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.ccf.governance.actions import remove_node
from ccf_operator.ccf.governance.equivalence import canonical
from ccf_operator.domain.cluster.expansion import is_of_another_class
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.scaling import proposed_by_operator_member
from ccf_operator.domain.nodes.disruptions import disruption_of
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.rollout.drained_machines import drained_machine
from ccf_operator.domain.rollout.unhealthy_nodes import is_unhealthy_for_long, is_worth_replacing
from ccf_operator.domain.spec_digests import pod_spec_digest, revision_settings


def inferred_revision(context: ReadOnlyContext, record: NodeRecord) -> Revision | None:
    """What a node is made of whose record does not say so: what the spec wants, while it is the one the node was
    planned from. None of any other node."""
    if None in (record.revision, record.image) and record.spec_digest == pod_spec_digest(context.spec):
        return wanted_revision(context)
    return None


def wanted_revision(context: ReadOnlyContext) -> Revision:
    """What the spec wants nodes to be made of."""
    return Revision(image=context.spec.image, command=context.spec.command, digest=context.revision)


def revision_of(record: NodeRecord) -> Revision | None:
    """What a node is made of; None where the operator that planned it did not note it."""
    if record.image is None:
        return None
    return Revision(image=record.image, command=record.entrypoint, digest=record.revision)


def updated_current_revision(context: ReadOnlyContext) -> CurrentRevision | None:
    """The spec's revision once all nodes that have joined are of it; until then the one before."""
    before = context.status.current_revision
    if before is not None and before.digest == context.revision:
        return before
    if {record.revision for record in context.status.joined_nodes()} != {context.revision}:
        return before
    return CurrentRevision(**wanted_revision(context).model_dump(), settings=revision_settings(context.spec))


def is_to_be_replaced(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a node is made of something else than the spec wants, or must go whatever it is made of."""
    made_of = revision_of(record)
    return (made_of is not None and not made_of.is_same(wanted_revision(context))) or _must_go(context, record)


def is_to_be_rolled_back(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """The same after nodes of the spec have failed: it is one of them, or must go whatever it is made of."""
    return record.revision == context.revision or _must_go(context, record)


def _must_go(context: ReadOnlyContext, record: NodeRecord) -> bool:
    return (
        record.name in context.spec.rollout.replace
        or drained_machine(context.observation.machines, record) is not None
        or is_worth_replacing(context, record)
        or is_of_another_class(context, record.volume)
    )


def volumes_to_set_aside(status: NetworkStatus, rollout_spec: Rollout) -> Iterator[tuple[VolumeRecord, str]]:
    """Volumes that no new node gets, and why: their node was replaced for its disk, or at a person's word."""
    for record in status.nodes:
        volume = status.volume(record.volume)
        if volume is None or volume.next_generation != record.generation + 1 or record.stop is None:
            continue
        if record.name in rollout_spec.replace:
            yield volume, f"a person has had {record.name} replaced"
        elif record.unhealthy is not None and record.unhealthy.reason is UnhealthyReason.LEDGER_DAMAGED:
            yield volume, f"the ledger of {record.name} has rotted on it"


def nodes_to_replace(
    context: ReadOnlyContext,
    observed: ServiceView,
    goes: Callable[[ReadOnlyContext, NodeRecord], bool] = is_to_be_replaced,
) -> list[NodeRecord]:
    """Those of the service's nodes that go, in this order: the unhealthy and the disrupted, for no other can be spared
    before; those whose machines are being drained, for somebody waits for them; the primary last, so that it changes
    once. A primary does not go for being disrupted: its successor would join through it, and ask no other.

    One whose removal the operator's member has proposed stays the first, so that members' ballots are not lost.
    """
    trusted = observed.trusted
    proposed = proposed_by_operator_member(context.observation)
    disrupted = {
        r.name for r in context.status.live_nodes() if disruption_of(r, context.pod(r)) and r.name != observed.primary
    }
    found = [
        r for r in context.status.live_nodes() if r.node_id in trusted and (r.name in disrupted or goes(context, r))
    ]

    def place(record: NodeRecord) -> tuple[bool, bool, bool, bool, str, str]:
        is_proposed = canonical(remove_node(record.node_id or "")) in proposed
        stays = drained_machine(context.observation.machines, record) is None
        is_well = record.name not in disrupted and not is_unhealthy_for_long(context, record)
        leads = record.name == observed.primary
        return not is_proposed, is_well, stays, leads, record.planned_at.isoformat(), record.name

    return sorted(found, key=place)
