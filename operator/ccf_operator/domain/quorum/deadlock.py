"""Decides from the survivors' answers whether a service can ever commit again.

`quorum_loss` counts terminated nodes in every configuration that may be active. That count proves nothing during a
reconfiguration in which only one of the configurations has lost its majority. Such a configuration is called dead here.
The service is deadlocked if no survivor can ever get past a dead configuration. The conditions are in
docs/development/reconfiguration-deadlock.md, and CCF's side is in src/consensus/aft/cft.h (formerly raft.h).

1. A primary needs a majority of each of its active configurations to commit an entry that follows them.
2. A node drops a configuration only if it learns that a later one is committed, or if it rolls the configuration back.
3. Every future primary holds the dead configuration: either it is committed, or no survivor can roll it back.
4. No survivor knows that a later configuration is committed, so none can tell the others.
5. A new primary cannot commit a later configuration, because it starts without acknowledgements. A current primary
   keeps those of terminated nodes, so they count as votes here.

The caller must pass every node that may be running, with answers that are newer than the last message from any
terminated node. `survivors` checks that.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass

from ccf_operator.ccf.node_responses import ConsensusConfig, ConsensusDetails
from ccf_operator.ccf.states import LeadershipState
from ccf_operator.domain.quorum.quorum_loss import NodeIds, has_lost_majority

NOT_PRIMARY = frozenset(LeadershipState) - {LeadershipState.LEADER}
"""Known states only: a node in a state that this operator does not know may be the primary."""

_HOLDS_NO_VOTES = frozenset({LeadershipState.FOLLOWER, LeadershipState.PRE_VOTE_CANDIDATE})
"""The states from which a node can become the primary only with votes that have not been cast yet."""


@dataclass(frozen=True)
class Survivor:
    """A running node's answer. `consensus` is None if the node holds none of this service's ledger."""

    node_id: str
    consensus: ConsensusDetails | None = None
    last_signed_seqno: int = 0
    keeps_unsigned_entries: bool = False
    """Whether the node is known to run a CCF version that keeps unsigned entries when it becomes a follower."""

    @property
    def configs(self) -> list[ConsensusConfig]:
        """The node's active configurations in ledger order. The first is the newest that it knows to be committed."""
        return sorted(self.consensus.configs, key=lambda config: config.seqno) if self.consensus is not None else []


def find_blocking_configuration(
    recorded: ConsensusConfig, survivors: Sequence[Survivor], ended: Set[str]
) -> NodeIds | None:
    """Return a dead configuration that no survivor can get past, or None.

    `recorded` is the newest configuration that the operator has seen committed.
    """
    for config in (*newest_committed(recorded, survivors), *kept_by_all(survivors)):
        blocks = has_lost_majority(config.nodes, ended) and not has_unknown_members(config, survivors, ended)
        if blocks and not any(may_commit_past(survivor, config, ended) for survivor in survivors):
            return config.nodes
    return None


def newest_committed(recorded: ConsensusConfig, survivors: Sequence[Survivor]) -> list[ConsensusConfig]:
    """Return the committed configurations that no survivor knows to be replaced (steps 3 and 4 above).

    An older configuration that a survivor reports is ignored. That survivor lacks a committed entry, so Raft never
    elects it.
    """
    reported = [survivor.configs[0] for survivor in survivors if survivor.configs]
    newest = max((config.seqno for config in reported), default=0)
    return [config for config in (recorded, *reported) if config.seqno >= newest]


def kept_by_all(survivors: Sequence[Survivor]) -> Iterator[ConsensusConfig]:
    """Yield the active configurations that no survivor can roll back (steps 3 and 4 above).

    Every survivor must hold such a configuration, and must not be able to discard it without a new primary. There is
    then no primary that lacks the configuration, which could make the others discard it.

    A survivor that belongs to a configuration but has no ledger yet counts as lacking every configuration, because it
    could still receive only an earlier part of the ledger.
    """
    members = {node for survivor in survivors for config in survivor.configs for node in config.nodes}
    voters = [survivor for survivor in survivors if survivor.configs or survivor.node_id in members]
    for config in voters[0].configs if voters else ():
        if all(config in voter.configs and not may_discard(voter, config) for voter in voters):
            yield config


def may_discard(survivor: Survivor, config: ConsensusConfig) -> bool:
    """Return whether `survivor` may roll `config` back although no primary tells it to.

    That happens only to unsigned entries. Older CCF versions discard them whenever a node becomes a follower. Every
    version discards them when a node wins an election, and a candidate may already hold votes of terminated nodes.
    """
    if survivor.last_signed_seqno >= config.seqno:
        return False
    holds_no_votes = survivor.consensus is not None and survivor.consensus.leadership in _HOLDS_NO_VOTES
    return not (survivor.keeps_unsigned_entries and holds_no_votes)


def has_unknown_members(config: ConsensusConfig, survivors: Sequence[Survivor], ended: Set[str]) -> bool:
    """Return whether a relevant node has neither answered nor terminated, so that it may know of a later commit.

    The relevant nodes are those in `config` or in a later configuration, and any node that a survivor follows as
    primary. See step 4 at the top of the file.
    """
    later = (other.nodes for survivor in survivors for other in survivor.configs if other.seqno > config.seqno)
    primaries = {s.consensus.primary_id for s in survivors if s.consensus is not None and s.consensus.primary_id}
    return not config.nodes.union(primaries, *later) <= {survivor.node_id for survivor in survivors} | ended


def may_commit_past(survivor: Survivor, config: ConsensusConfig, ended: Set[str]) -> bool:
    """Return whether `survivor` may be a primary that can still commit the configuration after `config`.

    Acknowledgements that nodes sent before they terminated still count. See step 5 at the top of the file.
    """
    consensus = survivor.consensus
    following = next((other for other in survivor.configs if other.seqno > config.seqno), None)
    if consensus is None or consensus.leadership in NOT_PRIMARY or following is None:
        return False
    behind = {node for node, ack in consensus.acks.items() if ack.seqno < following.seqno}
    return not has_lost_majority(config.nodes, behind & ended)
