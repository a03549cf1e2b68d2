"""Decides when a trusted node has caught up with its service (rule 11).

While clients write, a node is rarely level with the primary. A poll also reads the primary's commit after its
acknowledgements. A node is therefore compared with fixed points that it can pass, and not with the latest commit.
"""

from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.quorum.service import ServiceView

RECENT_MARK = timedelta(minutes=1)
"""How old the high-water mark may be to stand for the latest commit. An older one shows that the operator was away."""


def has_caught_up(context: ReadOnlyContext, observed: ServiceView, record: NodeRecord) -> bool:
    """Return whether a node has the transaction that trusted it, and all that were recently seen committed.

    The answer comes from the acknowledgements that the primary has received. The state that the node itself reports
    does not show whether it has caught up (CCF facts §8.8).
    """
    recent = _recent_commit(context, observed)
    if recent is None:
        return False
    if record.name == observed.primary:
        return True
    ack, trust = observed.ack_of(record.node_id), trusted_at(observed, record)
    return ack is not None and trust is not None and ack.seqno >= max(trust, recent)


def trusted_at(observed: ServiceView, record: NodeRecord) -> int | None:
    """Return the seqno of the first active configuration with the node. The node was trusted there or earlier."""
    return min((config.seqno for config in observed.configs if record.node_id in config.nodes), default=None)


def _recent_commit(context: ReadOnlyContext, observed: ServiceView) -> int | None:
    """Return the seqno that an earlier reconcile has just seen committed, or else the one that the primary reports.

    A service has no mark until it opens, and no client can write to it until then.
    """
    leader, mark = observed.leader, context.observation.status.high_water_mark
    if leader is None or leader.commit is None:
        return None
    if mark is not None and mark.service == observed.key and context.now - mark.seen_at <= RECENT_MARK:
        return mark.tx_id.seqno
    return leader.commit.seqno
