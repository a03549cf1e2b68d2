"""Detects joiners that can never elect a primary because the winner terminated too early, for example on a full disk.

A recovering service trusts a joiner immediately, and sends it the ledger afterwards (CCF facts §7.1, §8.8). A joiner
starts an election only if its ledger has a configuration that includes it. It needs a majority of every configuration
that it does not know to be replaced. Without a primary, it receives no more entries.

`membership/joiner_state.py` has the rules for a single joiner, such as one that was rolled back.
"""

from __future__ import annotations

from collections.abc import Collection

from ccf_operator.api.attempt_status import Winner
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.ccf.node_responses import NetworkInfo, NodeAnswers
from ccf_operator.ccf.states import ServiceState, StartupState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.pod_progress import may_have_started
from ccf_operator.domain.nodes.termination import has_run
from ccf_operator.domain.quorum.quorum_loss import has_lost_majority
from ccf_operator.domain.quorum.service import id_or_name, terminated_nodes

_BEFORE_OPENING = frozenset({ServiceState.RECOVERING, ServiceState.WAITING_FOR_RECOVERY_SHARES})


def are_joiners_orphaned(context: ReadOnlyContext, network: Collection[NodeRecord]) -> bool:
    """Return whether the remaining nodes of a recovering network can never elect a primary.

    None of them may report that the service was opened. `network` is the winner and its joiners. Every node that may be
    running must answer in this reconcile, because an unresponsive node could still become primary.
    """
    left = [r for r in network if r.ended is None and may_have_started(r, context.pod(r))]
    all_answer = all(context.startup_state(record) is not None for record in left)
    joined = _joined(context, network)
    return all_answer and bool(joined) and all(_can_never_lead(context, answers) for answers in joined)


def was_never_open(context: ReadOnlyContext, network: Collection[NodeRecord]) -> bool:
    """Return whether the remaining joiners prove that a recovering network was never opened.

    Call this only if `are_joiners_orphaned` is true, so that none of the joiners knows of an opening. A joiner counts
    as a witness only if it was certainly trusted. That holds for all admitted joiners if only the winner can have been
    primary. If two or more other nodes have terminated, they may have formed a quorum without the winner and rolled
    back some joins. Only the joiners in a committed configuration count then.
    """
    ended = [r for r in network if r.ended is not None and has_run(r)]
    others = sum(r.name != context.winner.node for r in ended)
    joined = {answers.node_id for answers in _joined(context, network)}
    return is_opening_excluded(len(joined if others < 2 else joined & committed_nodes(context, network)), len(ended))


def is_opening_excluded(joined: int, ended: int) -> bool:
    """Return whether the node counts prove that a recovered service was never opened.

    `joined` is the number of running nodes that know of no opening, and `ended` is the number of terminated nodes. The
    running nodes were trusted before the service could open, so they belong to the configuration that would have
    committed the opening. The terminated nodes could have committed it alone only if they are a majority.
    """
    return joined > 0 and ended <= joined


def committed_nodes(context: ReadOnlyContext, network: Collection[NodeRecord]) -> frozenset[str]:
    """Return the newest configuration of a recovering network that the status or any node knows to be committed."""
    known, winner = context.attempt.network, context.status.node(context.winner.node)
    alone = id_or_name(winner) if winner is not None else context.winner.node
    newest = (known.seqno, frozenset(known.nodes)) if known is not None else (0, frozenset({alone}))
    for answers in map(context.answers, network):
        if answers is None or answers.consensus is None or answers.network is None or not answers.consensus.configs:
            continue
        committed = min(answers.consensus.configs, key=lambda config: config.seqno)
        if answers.network.service_key == context.winner.public_key and committed.seqno > newest[0]:
            newest = committed.seqno, committed.nodes
    return newest[1]


def _joined(context: ReadOnlyContext, network: Collection[NodeRecord]) -> list[NodeAnswers]:
    """Return the answers of the nodes that the service has admitted."""
    all_answers = [answers for record in network if (answers := context.answers(record)) is not None]
    return [answers for answers in all_answers if answers.state and answers.state.state != StartupState.PENDING]


def _can_never_lead(context: ReadOnlyContext, answers: NodeAnswers) -> bool:
    """Return whether a joined node can never be elected primary and does not report that the service was opened.

    A node cannot be elected if its newest configuration does not include it, or if one of its configurations has lost
    its majority. The node must also have been trusted before any opening. Either its ledger shows that, or it is still
    in the state `PartOfPublicNetwork`.
    """
    state, network, consensus = answers.state, answers.network, answers.consensus
    if state is None or consensus is None:
        return False
    configurations = [config.nodes for config in consensus.configs]
    if configurations and network is None:
        return False  # A node with a ledger has a service. An error from `/node/network` may hide an opening.
    if not configurations or answers.node_id not in configurations[-1]:
        return state.state == StartupState.PART_OF_PUBLIC_NETWORK and not _has_opened(context.winner, network)
    return (
        network is not None
        and network.service_key == context.winner.public_key
        and not _has_opened(context.winner, network)
        and any(has_lost_majority(nodes, terminated_nodes(context.status.nodes)) for nodes in configurations)
    )


def _has_opened(winner: Winner, network: NetworkInfo | None) -> bool:
    """Return whether a node reports that the recovered service is open or may be open."""
    recovered = network is not None and network.service_key == winner.public_key
    return recovered and network is not None and network.service_status not in _BEFORE_OPENING
