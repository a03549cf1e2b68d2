"""Decides which nodes of an attempt stop because their labels cannot change (rule 45).

Stopping a node is all that happens here. The attempt then continues as after a crash of that node, under rules 13 and
14. Nodes that the attempt can do without are left to the rollout, which replaces them after the opening.
"""

from ccf_operator.api.attempt_status import Candidate
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import SetGovernanceLabel
from ccf_operator.domain.nodes.refused_labels import needs_replacement, rewrite_refusals
from ccf_operator.domain.quorum.node_verdict import is_working
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.recovered_network import may_have_been_accepted, recovering_nodes


def candidates_to_recreate(context: ReadOnlyContext) -> list[tuple[Candidate, NodeRecord]]:
    """Return the candidates that lack a label, with their nodes. The attempt must have no winner yet."""
    return [
        (candidate, record)
        for candidate in context.attempt.candidates
        if (record := context.status.node(candidate.node or "")) is not None
        if record.stop is None and record.ended is None and needs_replacement(context.status, record.name)
    ]


def nodes_that_must_not_serve(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the nodes through which members could still open the service, although the request was withdrawn."""
    if may_have_been_accepted(context):
        return []  # The service may be open, so only an administrator can choose to discard it.
    return _with_refused_governance(context, is_added=False)


def node_to_recreate(context: ReadOnlyContext, observed: ServiceView) -> NodeRecord | None:
    """Return the node to replace while the members' Service leads to no node, or None if no replacement helps.

    A stopped node stays in the configuration until the opening. An attempt therefore replaces at most one.
    """
    nodes = list(recovering_nodes(context))
    if may_have_been_accepted(context) or any(record.stop is StopReason.LABELS_REFUSED for record in nodes):
        return None
    refused = _with_refused_governance(context, is_added=True)
    if not all(needs_replacement(context.status, record.name) for record in refused):
        return None
    spare = [record for record in refused if keeps_quorum_without(context, observed, record)]
    return min(spare, key=lambda record: record.name == observed.primary, default=None)


def keeps_quorum_without(context: ReadOnlyContext, observed: ServiceView, leaving: NodeRecord) -> bool:
    """Return whether the other nodes that work and have caught up are a majority of the only configuration."""
    staying = [
        record
        for record in recovering_nodes(context)
        if record is not leaving and record.stop is None and record.node_id in observed.trusted
        if record.joined_at is not None and is_working(observed, record, context.now)
    ]
    return len(observed.configs) == 1 and len(staying) >= majority(len(observed.trusted))


def _with_refused_governance(context: ReadOnlyContext, *, is_added: bool) -> list[NodeRecord]:
    refused = {
        effect.pod
        for effect, _ in rewrite_refusals(context.observation)
        if isinstance(effect, SetGovernanceLabel) and (effect.service is not None) is is_added
    }
    return [it for it in recovering_nodes(context) if it.name in refused and it.ended is None and it.stop is None]
