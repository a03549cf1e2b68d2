"""Queries a service's primary for proof that it has a quorum.

The role of a node proves nothing: a primary keeps it for an election timeout after it has lost its quorum, and a backup
names that primary for another one. Only the primary reports when each backup last responded.
"""

from contextlib import closing
from datetime import timedelta
from math import inf

from ccf_operator.ccf.node_responses import ConsensusDetails, NodeRow
from ccf_operator.ccf.response_parsing import parse, parse_consensus
from ccf_operator.ccf.states import LeadershipState
from ccf_operator.stage.node_files import BRIEF, FileUnavailable, NodeFiles


def read_quorum_age(address: str, node_id: str) -> timedelta | None:
    """Return how long ago the primary of this node heard from a quorum, or None without proof."""
    try:
        with closing(NodeFiles(address, BRIEF, None, node_id)) as node:
            consensus = parse_consensus(node.query("/node/consensus"))
            if consensus.primary_id in (None, node_id):
                return quorum_age(consensus)
            row = parse(NodeRow, node.query("/node/network/nodes/primary"))
        with closing(NodeFiles(row.published["operator"], BRIEF, None, row.node_id)) as primary:
            return quorum_age(parse_consensus(primary.query("/node/consensus")))
    except FileUnavailable, ValueError, KeyError:
        return None


def quorum_age(consensus: ConsensusDetails) -> timedelta | None:
    """Return how long ago a majority of every configuration responded, or None if the node is not such a primary."""
    # An election resets both values of an acknowledgement to 0.
    ages = {node: ack.last_received_ms for node, ack in consensus.acks.items() if ack.seqno > 0}
    ages[consensus.primary_id or ""] = 0
    by_config = [sorted(ages.get(node, inf) for node in config.nodes) for config in consensus.configs]
    age = max((ordered[len(ordered) // 2] for ordered in by_config if ordered), default=inf)
    return timedelta(milliseconds=age) if consensus.leadership == LeadershipState.LEADER and age < inf else None
