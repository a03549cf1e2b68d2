"""Histories of a network with an operator member, which proposes all node changes."""

from __future__ import annotations

import copy
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import cache

from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.state import GovernanceState, MemberState, ProposalState
from ccf_operator.constitution.opening import POSSIBLE
from ccf_operator.domain import effects as fx
from ccf_operator.domain.governance.members import governance_target
from ccf_operator.domain.observation import Observation, OperatorMemberView
from ccf_operator.domain.quorum.quorum_loss import majority
from unit.simulation.ccf_model import OPEN, RECOVERING, WAITING, Process, service_of, status_of
from unit.simulation.history import History, Violation

MEMBER, ALICE = "0e" * 32, "a1" * 32
OPENING_ACTION = "transition_service_to_open"


@dataclass
class Consortium:
    """The members and proposals of a network's services. This state lasts as long as the network."""

    acknowledged: bool = False
    open: list[tuple[str, ProposalState]] = field(default_factory=list)
    """Open proposals, each with the key of its service."""
    made: int = 0

    def said(self, process: Process) -> GovernanceState:
        """Return the governance state that a node reports."""
        key = service_of(process.log)
        return GovernanceState(
            members=(
                MemberState(ALICE, "Active", "PEM", recovers=True),
                MemberState(MEMBER, "Active" if self.acknowledged else "Accepted", "PEM", recovers=False),
            ),
            recovery_threshold=1,
            proposals=tuple(proposal for service, proposal in self.open if service == key),
            service_status=status_of(process.log),
        )


class GovernedHistory(History):
    """A history in which the operator member trusts and removes nodes without a vote. An opening needs a vote.

    If `alone` is False, every proposal needs the members' votes.
    """

    def __init__(self, nodes: int = 3, *, alone: bool = True, **spec: object) -> None:
        member = {"operatorMember": {"secretRef": {"name": "bank-operator"}}}
        super().__init__(nodes, max(5, nodes + 1), governance=member, **spec)
        self.consortium = Consortium()
        self.alone = alone
        self.late_now = False
        self.recorded: HighWaterMark | None = None
        """The high-water mark at the operator's last observation."""

    def observe(self, between: Callable[[], object] = lambda: None) -> Observation:
        self.recorded = self.status.high_water_mark
        observation = replace(
            super().observe(between), operator_member=OperatorMemberView("bank-operator", MEMBER, evaluation=POSSIBLE)
        )
        whom = governance_target(observation)
        pod = self.cluster.pods.get(whom.name) if whom is not None else None
        if pod is None or not self.responds_to_operator(pod) or pod.process is None:
            return observation
        return replace(observation, governance=self.consortium.said(pod.process))

    def trusted(self) -> frozenset[str]:
        """Return the IDs of the trusted CCF nodes."""
        leader = self.leader()
        assert leader is not None
        return leader.nodes()

    def apply_delayed_effects(self) -> None:
        self.late_now = True
        super().apply_delayed_effects()
        self.late_now = False

    def carry_out(self, effect: fx.Effect, status: NetworkStatus) -> None:
        match effect:
            case fx.AcknowledgeState(through):
                self.consortium.acknowledged |= self._forwarding_target(through) is not None
            case fx.Propose(through, actions=actions):
                if (leader := self._forwarding_target(through)) is not None:
                    self._propose(leader, actions)
            case fx.Withdraw(proposal_id=gone):
                self.consortium.open = [one for one in self.consortium.open if one[1].proposal_id != gone]
            case _:
                super().carry_out(effect, status)

    def _forwarding_target(self, through: str) -> Process | None:
        """Return the primary to which a node forwards its requests."""
        pod = self.cluster.pods.get(through)
        if pod is None or not self.responds_to_operator(pod) or pod.process is None or not pod.process.log:
            return None
        return self.ccf.leader(service_of(pod.process.log))

    def _propose(self, leader: Process, actions: tuple[Action, ...]) -> None:
        if not self.alone or any(action["name"] == OPENING_ACTION for action in actions):
            self.consortium.made += 1
            made = ProposalState(f"{self.consortium.made:064d}", MEMBER, "Open", frozenset(), actions)
            self.consortium.open.append((service_of(leader.log) or "", made))
            return
        before, after = leader.nodes(), self._after(leader, actions)
        if after is not None:
            if after != before:
                self._check_quorum_is_safe(before, after)
                self._check_protection_is_kept(before, after)
            self._apply(leader, actions, after)

    def _apply(self, leader: Process, actions: tuple[Action, ...], after: frozenset[str]) -> None:
        removed = {a["args"]["node_id"] for a in actions if a["name"] == "remove_node"}
        self.ccf.remove_pending_rows(removed - leader.nodes())
        if after != leader.nodes():
            self.ccf.change_nodes(leader, after)

    def _after(self, leader: Process, actions: tuple[Action, ...]) -> frozenset[str] | None:
        """Return the trusted nodes after these actions, or None if CCF rejects the proposal."""
        removed = {a["args"]["node_id"] for a in actions if a["name"] == "remove_node"}
        trusted = {a["args"]["node_id"] for a in actions if a["name"] == "transition_node_to_trusted"}
        if trusted - {p.node_id for p in self.ccf.processes.values() if p.registered}:
            return None
        return (leader.nodes() | trusted) - removed

    def _check_quorum_is_safe(self, before: frozenset[str], after: frozenset[str]) -> None:
        """Check that the remaining nodes that are alive and caught up form a majority of the next configuration.

        The check skips delayed requests, which are not based on a current observation. It ignores commits after the
        high-water mark, because the operator cannot know yet which nodes will not receive them.
        """
        leader, mark = self.leader(), self.recorded
        committed = leader.commit if leader is not None else 0
        if mark is not None and mark.service == self.status.service.public_key:
            committed = min(committed, mark.tx_id.seqno)
        living = {p.node_id for p in self.ccf.processes.values() if p.alive and len(p.log) >= committed}
        if self.late_now or len(before) == 1:
            return
        if len(before & after & living) < majority(len(after)):
            raise Violation(f"those who stay are no quorum any more: {len(before)} became {len(after)}")

    def _check_protection_is_kept(self, before: frozenset[str], after: frozenset[str]) -> None:
        """Check that a node in a Pending pod does not replace a healthy node in a Running pod."""
        pending = {pod.process.node_id for pod in self.processes() if pod.process and pod.awaits_sidecar}
        healthy = {record.node_id for record in self.status.live_nodes() if record.unhealthy is None}
        staying = {pod.process.node_id for pod in self.processes() if pod.process and not pod.deleting}
        if not self.late_now and (after - before) & pending and (before - after - pending) & healthy & staying:
            raise Violation("a node in a Pending pod replaces a protected node")

    def trust_and_remove(self) -> None:
        """Vote for the proposal in the status. No vote is requested if the operator member decides alone."""
        leader, own = self.leader(), self.status.operator_member
        if leader is None or status_of(leader.log) != OPEN or own is None or own.proposal is None:
            return
        assert not self.alone
        for service, proposal in list(self.consortium.open):
            if service == service_of(leader.log) and proposal.proposal_id == own.proposal.id:
                self.consortium.open.remove((service, proposal))
                if (after := self._after(leader, proposal.actions)) is not None:
                    self._apply(leader, proposal.actions, after)

    def accept(self) -> None:
        """Vote to open the recovered service, if that is proposed."""
        leader = self.recovering_leader()
        if leader is None or status_of(leader.log) != RECOVERING:
            return
        key = service_of(leader.log)
        for service, proposal in self.consortium.open:
            if service == key and proposal.actions[0]["args"]["next_service_identity"] == f"PEM {key}":
                self.ccf.change_status(leader, WAITING)
                self.ccf.spread(leader)
                self.consortium.open = [one for one in self.consortium.open if one[1] is not proposal]
                return


@cache
def _opened(nodes: int, alone: bool) -> GovernedHistory:
    history = GovernedHistory(nodes, alone=alone, recovery={"trustMachineDisks": True})
    history.settle()
    history.open()
    history.settle()
    assert history.is_healthy(), (history.status.phase, history.status.message)
    assert history.consortium.acknowledged
    return history


def opened(nodes: int = 3, *, alone: bool = True) -> GovernedHistory:
    """Return an open network with some transactions."""
    history = copy.deepcopy(_opened(nodes, alone))
    for _ in range(3):
        history.write()
    return history
