"""Derives from the nodes' responses how many committed transactions each node lacks."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import Ack, NodeAnswers
from ccf_operator.ccf.states import LeadershipState
from ccf_operator.cli.cluster.service_health import ServiceHealth, service_health


def node_lags(status: NetworkStatus, node_answers: Mapping[str, NodeAnswers]) -> Mapping[str, int]:
    """Return how many commits each node is behind the others of its service.

    The result is empty without a quorum, because a node that does not respond may be ahead of all that do. Candidates
    have no lag until one is chosen, because each runs its own service.
    """
    service = _service_key(status)
    of_service = {name: it for name, it in node_answers.items() if it.network and it.network.service_key == service}
    reached = {name: answers.commit.seqno for name, answers in of_service.items() if answers.commit is not None}
    if not reached:
        return {}
    latest, acks = max(reached.values()), _acknowledgements(of_service.values())
    for record in status.live_nodes():
        # A joiner can report an earlier service, or no commit at all, so the primary's view of it counts.
        ack = acks.get(record.node_id or "")
        if record.joined_at is None and ack is not None and ack.seqno > 0:
            reached[record.name] = min(ack.seqno, latest)
    return {name: latest - seqno for name, seqno in reached.items()}


def _service_key(status: NetworkStatus) -> str | None:
    if status.attempt is not None and status.attempt.winner is not None:
        return status.attempt.winner.public_key
    return status.service.public_key if service_health(status) is ServiceHealth.UP else None


def _acknowledgements(nodes: Iterable[NodeAnswers]) -> Mapping[str, Ack]:
    """Return what the newest primary has received, by node ID. A node that still loads its snapshot has seqno 0."""
    leaders = (it.consensus for it in nodes if it.consensus and it.consensus.leadership == LeadershipState.LEADER)
    newest = max(leaders, key=lambda consensus: consensus.view, default=None)
    return newest.acks if newest is not None else {}
