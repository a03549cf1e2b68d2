"""Determines which step a recovered service needs next before it is open (CCF facts §8.2, §8.8).

The primary's node state and the service status must be read together. CCF reports `WaitingForRecoveryShares` before the
shares arrive, and also while it decrypts the ledger. Before CCF 7.0.18, it also reports that status forever if the
service can no longer be opened.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import ServiceState, StartupState
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.releases import ASSUMED
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.domain.quorum.service import ServiceView


class AwaitedStep(StrEnum):
    """The next step that a recovered service needs before it is open."""

    ACCEPT_SERVICE = "AcceptService"
    RECOVERY_SHARES = "RecoveryShares"
    DECRYPTING = "Decrypting"
    OPENING = "Opening"
    DEAD_END = "DeadEndSuspected"


@dataclass(frozen=True)
class DecryptionProgress:
    """The decryption progress of the slowest node, in seqnos."""

    done: int
    target: int


def awaited_step(observed: ServiceView) -> AwaitedStep | None:
    """Return the step that the recovered service waits for, or None if no agreed primary reports its state."""
    leader = observed.leader
    if leader is None or leader.network is None or leader.state is None:
        return None
    status, state = leader.network.service_status, leader.state.state
    if status == ServiceState.RECOVERING:
        return AwaitedStep.ACCEPT_SERVICE
    if status != ServiceState.WAITING_FOR_RECOVERY_SHARES:
        return AwaitedStep.OPENING
    if state == StartupState.PART_OF_PUBLIC_NETWORK:
        return AwaitedStep.RECOVERY_SHARES
    if state != StartupState.PART_OF_NETWORK or any(map(_may_be_decrypting, _voters(observed))):
        # A node that is still decrypting may be the primary when it finishes, and would then open the service.
        return AwaitedStep.DECRYPTING
    if _opens_as_successor(leader) or not _commits_in_its_own_view(leader):
        return AwaitedStep.OPENING
    return AwaitedStep.DEAD_END


def _may_be_decrypting(voter: NodeAnswers) -> bool:
    """Return whether a node may be decrypting the ledger. Assume that it is if its state is missing or unknown."""
    idle = (StartupState.PART_OF_PUBLIC_NETWORK, StartupState.PART_OF_NETWORK)
    return voter.state is None or voter.state.state not in idle


def _opens_as_successor(leader: NodeAnswers) -> bool:
    """Return whether this CCF version lets a new primary open the service after an election rolled the opening back."""
    return supports(version_or_none(leader.version) or ASSUMED, Capability.OPENING_SURVIVES_ELECTION)


def _commits_in_its_own_view(leader: NodeAnswers) -> bool:
    """Return whether the primary has committed a transaction in its current view.

    All entries from before its election are then either committed or rolled back. So no transaction of an earlier
    primary that opens the service can still become committed.
    """
    return leader.consensus is not None and leader.commit is not None and leader.commit.view == leader.consensus.view


def decryption_progress(observed: ServiceView) -> DecryptionProgress | None:
    """Return the progress of the slowest decrypting node, or None if no node reports any."""
    found = [
        DecryptionProgress(answers.state.last_recovered_seqno, answers.state.recovery_target_seqno)
        for answers in observed.answers.values()
        if answers.state is not None
        and answers.state.state == StartupState.READING_PRIVATE_LEDGER
        and answers.state.last_recovered_seqno is not None
        and answers.state.recovery_target_seqno is not None
    ]
    return min(found, key=lambda p: (p.done, p.target), default=None)


def _voters(observed: ServiceView) -> Iterator[NodeAnswers]:
    voters = frozenset[str]().union(*(config.nodes for config in observed.configs))
    return (answers for answers in observed.answers.values() if answers.node_id in voters)
