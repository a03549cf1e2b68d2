"""What speaks against trusting a joiner, by the status alone: the operator and `kubectl ccf` go by the same rule.

A node counts in the quorum as soon as it is trusted, and hears of that only from the one node that it joins through
(CCF facts §7.1). If that is a primary which has just died, three nodes become four, of which two take part.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from enum import Enum, auto

from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.api.service_status import Participation
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.messages import Action

_SILENT = frozenset({Participation.SILENT, Participation.NOT_REPORTED, Participation.NO_PRIMARY})


class TrustObjection(Enum):
    """Why a joiner would count in the quorum without taking part."""

    ENDED = auto()
    STOPPING = auto()
    TARGET_GONE = auto()
    TARGET_SILENT = auto()
    """The node that it asks does not answer, or knows no primary. That may pass."""
    TARGET_UNKNOWN = auto()
    """A newer operator reports a state of the node that it asks, and this version does not know that state."""
    NO_QUORUM = auto()
    """Nobody knows which nodes take part. That may pass."""


def is_target_gone(status: NetworkStatus, joiner: NodeRecord) -> bool:
    """Whether the node that a joiner asks has ended, or is completely retired and hears of nothing any more."""
    target = status.node(joiner.join_target or "")
    return target is not None and (target.ended is not None or target.stop is StopReason.RETIRED)


def trust_objection(status: NetworkStatus, joiner: NodeRecord) -> TrustObjection | None:
    """Why a joiner should not be trusted now; None if nothing is known against it."""
    if joiner.ended is not None:
        return TrustObjection.ENDED
    if joiner.stop is not None:
        return TrustObjection.STOPPING
    if joiner.joined_at is not None:
        return None
    if is_target_gone(status, joiner):
        return TrustObjection.TARGET_GONE
    target = status.node(joiner.join_target or "")
    states = {one.state for one in status.quorum.evidence if one.node == joiner.join_target}
    if states & _SILENT:
        return TrustObjection.TARGET_SILENT
    if Participation.OTHER in states or (target is not None and target.stop is StopReason.OTHER):
        return TrustObjection.TARGET_UNKNOWN
    if status.attempt is None and status.quorum.unseen_since is not None:
        return TrustObjection.NO_QUORUM
    return None


def trust_objections(status: NetworkStatus, actions: Iterable[Action]) -> Iterator[tuple[NodeRecord, TrustObjection]]:
    """The nodes on record that the actions of a proposal would trust and should not, each with why."""
    trusting = (one.get("args") for one in actions if one.get("name") == ActionName.TRANSITION_NODE_TO_TRUSTED)
    trusted = [args["node_id"] for args in trusting if isinstance(args, dict) and args.get("node_id")]
    for joiner in status.nodes:
        if joiner.node_id in trusted and (objection := trust_objection(status, joiner)) is not None:
            yield joiner, objection
