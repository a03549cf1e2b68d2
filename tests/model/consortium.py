"""The members of a simulated network, and their open proposals."""

from dataclasses import dataclass, field

from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.state import GovernanceState, MemberState, ProposalState
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from model.ccf_model import Process, service_of, status_of
from model.recent_proposals import RecentProposals

MEMBER, ALICE = "0e" * 32, "a1" * 32
TRUST, REMOVE = "transition_node_to_trusted", "remove_node"


def nodes_in(actions: tuple[Action, ...], name: str) -> set[str]:
    """Return the IDs of the nodes in the actions with this name."""
    return {action["args"]["node_id"] for action in actions if action["name"] == name}


@dataclass
class Consortium:
    """The members and proposals of a network's services. This state lasts as long as the network."""

    has_operator_member: bool = False
    acknowledged: bool = False
    open: list[tuple[str, ProposalState]] = field(default_factory=list)
    """Open proposals, each with the key of its service."""
    made: int = 0
    recent: RecentProposals = field(default_factory=RecentProposals)
    lists_proposals: bool = True
    """Whether the request for the proposals succeeds."""

    def propose(self, leader: Process, proposer: str, actions: tuple[Action, ...]) -> None:
        """Open a proposal that waits for votes."""
        self.made += 1
        proposal = ProposalState(f"{self.made:064d}", proposer, "Open", frozenset(), actions)
        self.open.append((service_of(leader.log) or "", proposal))

    def said(self, process: Process) -> GovernanceState:
        """Return the governance state that a node reports."""
        if process.is_overloaded:
            text = "Too many transactions pending commit on the service."
            failure = UnusableAnswer.of("GET /gov/service/members", 503, text, "TooManyPendingTransactions")
            return GovernanceState(problem=str(failure), unusable=(failure,))
        members = (MemberState(ALICE, "Active", "PEM", recovers=True),)
        if self.has_operator_member:
            members += (MemberState(MEMBER, "Active" if self.acknowledged else "Accepted", "PEM", recovers=False),)
        if not self.lists_proposals:
            failure = UnusableAnswer.of("GET /gov/members/proposals", None, "timed out")
            return GovernanceState(members=members, problem=str(failure), unusable=(failure,))
        key = service_of(process.log)
        return GovernanceState(
            members=members,
            recovery_threshold=1,
            proposals=tuple(proposal for service, proposal in self.open if service == key),
            service_status=status_of(process.log),
        )
