"""Histories of a network with an operator member, which proposes all node changes."""

import copy
from collections.abc import Callable
from dataclasses import replace
from functools import cache

from ccf_operator.api.service_status import HighWaterMark
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.gov_api import GovernanceError
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.constitution.opening import POSSIBLE
from ccf_operator.domain import effects as fx
from ccf_operator.domain.observation import Observation, OperatorMemberView
from ccf_operator.domain.quorum.quorum_loss import majority
from model.ccf_model import OPEN, RECOVERING, WAITING, Process, service_of, status_of
from model.consortium import MEMBER
from model.history import History, Violation
from model.kubernetes_model import Pod
from simulator.versions import Behaviour

OPENING_ACTION = "transition_service_to_open"


def may_give_up(history: History, pod: Pod) -> bool:
    """Return whether a node is listed for replacement, or has a fault that looks like one of its process."""
    process = pod.process
    is_silent = not history.responds_to_operator(pod)
    is_disk_suspect = pod.has_sync_container or not process.has(Behaviour.LEDGER_WRITTEN_BY_TASK)
    has_evident_disk_fault = process.waits_for_disk and is_disk_suspect
    accepts_no_entries = process.rejects_entries or process.ignores_primary or len(process.log) >= process.gets
    is_at_fault = process.frozen or accepts_no_entries or (is_silent and not has_evident_disk_fault)
    return is_at_fault or pod.name in history.spec.rollout.replace


class GovernedHistory(History):
    """A history in which the operator member trusts and removes nodes without a vote. An opening needs a vote.

    If `alone` is False, every proposal needs the members' votes.
    """

    def __init__(self, nodes: int = 3, *, alone: bool = True, **spec: object) -> None:
        member = {"operatorMember": {"secretRef": {"name": "bank-operator"}}}
        super().__init__(nodes, max(5, nodes + 1), governance=member, **spec)
        self.consortium.has_operator_member = True
        self.alone = alone
        self.late_now = False
        self.recorded: HighWaterMark | None = None
        """The high-water mark at the operator's last observation."""

    def observe(self, between: Callable[[], object] = lambda: None) -> Observation:
        self.recorded = self.status.high_water_mark
        return replace(
            super().observe(between), operator_member=OperatorMemberView("bank-operator", MEMBER, evaluation=POSSIBLE)
        )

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
                    self._require_valid_time(leader, actions)
                    self._propose(leader, actions)
            case fx.Withdraw(through, proposal_id=gone):
                if not self._meets_overload(through):
                    self.consortium.open = [one for one in self.consortium.open if one[1].proposal_id != gone]
            case _:
                super().carry_out(effect, status)

    def _forwarding_target(self, through: str) -> Process | None:
        """Return the primary to which a node forwards a governance request, if both admit it."""
        pod = self.cluster.pods.get(through)
        if pod is None or not self.responds_to_operator(pod) or pod.process is None or not pod.process.log:
            return None
        return None if self._meets_overload(through) else self.ccf.leader(service_of(pod.process.log))

    def _meets_overload(self, through: str) -> bool:
        """Return whether a node or its primary answers a governance request with 503."""
        node = self.ccf.processes.get(through)
        leader = self.ccf.leader(service_of(node.log)) if node is not None else None
        return any(process is not None and process.is_overloaded for process in (node, leader))

    def _require_valid_time(self, leader: Process, actions: tuple[Action, ...]) -> None:
        try:
            self.consortium.recent.submit_with_client(leader, MEMBER, actions, self.now.timestamp())
        except GovernanceError as error:
            raise Violation(f"CCF refuses a proposal of the operator member: {error}") from error

    def _propose(self, leader: Process, actions: tuple[Action, ...]) -> None:
        if not self.alone or any(action["name"] == OPENING_ACTION for action in actions):
            self.consortium.propose(leader, MEMBER, actions)
            return
        before, after = leader.nodes(), self._after(leader, actions)
        if after is not None:
            if after != before:
                self._check_quorum_is_safe(before, after)
                self._check_protection_is_kept(before, after)
                self._check_no_voter_is_given_up(before, after)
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

    def _check_no_voter_is_given_up(self, before: frozenset[str], after: frozenset[str]) -> None:
        """Check that a running node leaves without a replacement only if a new process can help, or on request."""
        if self.late_now or after - before or len(after) >= self.spec.nodes:
            return
        for pod in self.processes():
            if pod.process.node_id in before - after and not may_give_up(self, pod):
                raise Violation(f"{pod.name} is removed first, although its process is not at fault")

    def trust_and_remove(self) -> None:
        """Vote for the proposal in the status. No vote is requested if the operator member decides alone."""
        leader, own = self.leader(), self.status.operator_member
        if leader is None or status_of(leader.log) != OPEN or own is None or own.proposal is None:
            return
        if leader.is_overloaded:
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
    history = GovernedHistory(nodes, alone=alone)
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
