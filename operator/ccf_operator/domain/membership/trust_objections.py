"""This module finds reasons not to trust a joiner. It uses only the status, so `kubectl ccf` applies the same rules.

A node counts toward the quorum as soon as it is trusted, but only its join target tells it that it is trusted (CCF
facts §7.1). If that target has just failed, the joiner never participates. A three-node service then becomes a
four-node service with only two working nodes, which is not a quorum.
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
    """The reason why a joiner would count toward the quorum without participating."""

    ENDED = auto()
    STOPPING = auto()
    TARGET_GONE = auto()
    TARGET_SILENT = auto()
    """The join target does not respond or knows no primary. This may be temporary."""
    TARGET_UNKNOWN = auto()
    """A newer operator reports a state of the join target that this version does not recognize."""
    NAME_UNRESOLVED = auto()
    """The joiner's name does not resolve yet, so the other nodes cannot reach it."""
    NO_QUORUM = auto()
    """No quorum is visible, so it is unknown which nodes participate. This may be temporary."""


def is_target_gone(status: NetworkStatus, joiner: NodeRecord) -> bool:
    """Return whether a joiner's target has terminated, or is fully retired and no longer receives updates."""
    target = status.node(joiner.join_target or "")
    return target is not None and (target.ended is not None or target.stop is StopReason.RETIRED)


def trust_objection(status: NetworkStatus, joiner: NodeRecord) -> TrustObjection | None:
    """Return why a joiner should not be trusted now, or None if there is no known reason."""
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
    return TrustObjection.NAME_UNRESOLVED if joiner.awaits_dns else None


def trust_objections(status: NetworkStatus, actions: Iterable[Action]) -> Iterator[tuple[NodeRecord, TrustObjection]]:
    """Yield each recorded node that a proposal's actions would trust but should not, together with the reason."""
    trusting = (one.get("args") for one in actions if one.get("name") == ActionName.TRANSITION_NODE_TO_TRUSTED)
    trusted = [args["node_id"] for args in trusting if isinstance(args, dict) and args.get("node_id")]
    for joiner in status.nodes:
        if joiner.node_id in trusted and (objection := trust_objection(status, joiner)) is not None:
            yield joiner, objection
