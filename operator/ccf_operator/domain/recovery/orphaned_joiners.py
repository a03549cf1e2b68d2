"""Joiners of a recovering service whose winner has ended before they could go on without it, as on a full disk.

CCF trusts who joins a recovering service at once and sends it the ledger after that (CCF facts §7.1, §8.8). A joiner
stands for election only with a configuration that it is part of, and needs a majority of every one that it does not
know to be replaced. Without a primary it learns nothing more.

What becomes of a single joiner, such as one that was rolled back, is in `membership/joiner_state.py`.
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
from ccf_operator.domain.quorum.quorum_loss import cannot_form_again
from ccf_operator.domain.quorum.service import id_or_name, terminated_nodes

_BEFORE_OPENING = frozenset({ServiceState.RECOVERING, ServiceState.WAITING_FOR_RECOVERY_SHARES})


def are_joiners_orphaned(context: ReadOnlyContext, network: Collection[NodeRecord]) -> bool:
    """Whether none of the nodes that are left of a recovering network can ever lead it, and none knows of an opening.

    `network` are the winner and its joiners. Each that may run must say so itself in this pass; silence proves nothing.
    """
    left = [r for r in network if r.ended is None and may_have_started(r, context.pod(r))]
    all_answer = all(context.startup_state(record) is not None for record in left)
    joined = _joined(context, network)
    return all_answer and bool(joined) and all(_can_never_lead(context, answers) for answers in joined)


def was_never_open(context: ReadOnlyContext, network: Collection[NodeRecord]) -> bool:
    """Whether those that are left of a network whose joiners are orphaned prove that nobody has opened it.

    The winner trusts every joiner, and all of them count as long as nobody else can lead. Two others that have ended
    may have led without it, and then only those count whose configuration was committed: the rest was rolled back.
    """
    ended = [r for r in network if r.ended is not None and has_run(r)]
    others = sum(r.name != context.winner.node for r in ended)
    joined = {answers.node_id for answers in _joined(context, network)}
    return is_opening_excluded(len(joined if others < 2 else joined & committed_nodes(context, network)), len(ended))


def is_opening_excluded(joined: int, ended: int) -> bool:
    """Whether so many nodes that know of no opening prove that there was none.

    They had been trusted before the service could open, so they count in the configuration that would have committed
    that; and those that have ended are no majority of it, even if they were all part of it.
    """
    return joined > 0 and ended <= joined


def committed_nodes(context: ReadOnlyContext, network: Collection[NodeRecord]) -> frozenset[str]:
    """The newest configuration of a recovering network that is known to be committed, be it to one of its nodes."""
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
    """What those say that have been told that they are part of it."""
    said = [answers for record in network if (answers := context.answers(record)) is not None]
    return [answers for answers in said if answers.state and answers.state.state != StartupState.PENDING]


def _can_never_lead(context: ReadOnlyContext, answers: NodeAnswers) -> bool:
    """Whether a node that has joined says that it knows of no quorum that could elect it, and of no opening.

    It must have been trusted before any opening, too: its ledger shows that, or that it is still in the public network.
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
        and any(cannot_form_again(nodes, terminated_nodes(context.status.nodes)) for nodes in configurations)
    )


def _has_opened(winner: Winner, network: NetworkInfo | None) -> bool:
    """Whether what a node says of its service is that the recovered one is open, or may be."""
    recovered = network is not None and network.service_key == winner.public_key
    return recovered and network is not None and network.service_status not in _BEFORE_OPENING
