"""What a recovered service awaits before it is open, told by the state of its primary (CCF facts §8.2, §8.8).

A node's state and its service's status mean something only together: `WaitingForRecoveryShares` is said before the
shares are there, while the ledger is being decrypted, and, before CCF 7.0.18, for ever by a service that can no longer
be opened.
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
    """What must come next for a recovered service to be open."""

    ACCEPT_SERVICE = "AcceptService"
    RECOVERY_SHARES = "RecoveryShares"
    DECRYPTING = "Decrypting"
    OPENING = "Opening"
    DEAD_END = "DeadEndSuspected"


@dataclass(frozen=True)
class DecryptionProgress:
    """How far the node that is farthest behind has decrypted its ledger, in seqnos."""

    done: int
    target: int


def awaited_step(observed: ServiceView) -> AwaitedStep | None:
    """What the recovered service awaits; None while it has no agreed primary that says so."""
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
        # Whoever is still reading may be the primary when it is done, and opens the service then.
        return AwaitedStep.DECRYPTING
    if _opens_as_successor(leader) or not _commits_in_its_own_view(leader):
        return AwaitedStep.OPENING
    return AwaitedStep.DEAD_END


def _may_be_decrypting(voter: NodeAnswers) -> bool:
    """Return False only for a state that rules it out. An error or an unknown state does not."""
    idle = (StartupState.PART_OF_PUBLIC_NETWORK, StartupState.PART_OF_NETWORK)
    return voter.state is None or voter.state.state not in idle


def _opens_as_successor(leader: NodeAnswers) -> bool:
    """Whether the primary itself opens a service whose opening was rolled back when it was elected."""
    return supports(version_or_none(leader.version) or ASSUMED, Capability.OPENING_SURVIVES_ELECTION)


def _commits_in_its_own_view(leader: NodeAnswers) -> bool:
    """Whether all that the primary has from before its election is committed: no earlier opening can come to light."""
    return leader.consensus is not None and leader.commit is not None and leader.commit.view == leader.consensus.view


def decryption_progress(observed: ServiceView) -> DecryptionProgress | None:
    """How far decryption is; None where nobody is decrypting, or says how far."""
    found = [
        DecryptionProgress(said.state.last_recovered_seqno, said.state.recovery_target_seqno)
        for said in observed.answers.values()
        if said.state is not None
        and said.state.state == StartupState.READING_PRIVATE_LEDGER
        and said.state.last_recovered_seqno is not None
        and said.state.recovery_target_seqno is not None
    ]
    return min(found, key=lambda p: (p.done, p.target), default=None)


def _voters(observed: ServiceView) -> Iterator[NodeAnswers]:
    voters = frozenset[str]().union(*(config.nodes for config in observed.configs))
    return (said for said in observed.answers.values() if said.node_id in voters)
