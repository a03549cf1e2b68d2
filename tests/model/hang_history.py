"""Networks for the histories with hangs, and an operator that runs while their timers expire."""

import copy
import math
from collections import Counter
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import cache

from ccf_operator.api.required_action import ActionKind
from ccf_operator.model import labels
from model.ccf_model import service_of
from model.checks.hang_invariants import SERVICE_LABELS, HangInvariants
from model.checks.member_endpoint import reachable_services
from model.cloud import CloudKubernetes
from model.deferred_history import ScrubbedHistory
from model.governed import GovernedHistory
from model.releases import DEFAULT_VERSION
from model.zones import ZonedKubernetes
from support.specs.effective import effective_spec

WAIT = 60
"""The seconds of both timers. They are short because every reconcile costs CPU time."""
POLL = 24
"""The seconds between reconciles while nothing changes. The operator must not regard that as a gap."""


@dataclass(frozen=True)
class Setup:
    nodes: int = 3
    operator_member: bool = True
    spare_hosts: int = 1
    cloud: bool = False
    """Whether disks move between the hosts of a zone."""
    durability: str = "Synchronous"
    agents: bool = True
    """Whether the members open a recovered service without delay."""
    standing_approval: bool = False
    replaces: bool = True
    fences: bool = True
    version: str = DEFAULT_VERSION
    """The CCF version that the nodes report. From 7.0.19, a node with a hung disk still responds."""


class HangHistory(ScrubbedHistory):
    """A network without an operator member."""

    def __init__(self, setup: Setup) -> None:
        super().__init__(
            setup.nodes,
            ccfVersion=setup.version,
            storage={"durability": setup.durability},
            pods={"hostSpread": "Required"},
        )
        zones = ("abc" * 3)[: setup.nodes + setup.spare_hosts]
        self.cluster = (CloudKubernetes if setup.cloud else ZonedKubernetes)(self.ccf, zones, labels.ZONE)
        self.cluster.settings = self.spec.pods
        self.setup = setup
        self.counts = Counter[str]()
        self.invariants = HangInvariants()
        self.trace: list[str] = []
        self.restarted_hosts: set[str] = set()
        self.got_hosts: set[str] = set()
        """The unschedulable pods for which the administrator has added hosts."""

    def observe(self, between=lambda: None):
        hosts = self.cluster.host_views()
        return replace(super().observe(between), hosts=hosts)

    def _response_delay(self, process):
        """The poll of a hung or hidden node is pending until its timeout."""
        return super()._response_delay(process) if process.runs and not process.mute else math.inf

    def reconcile(self, **options):
        before = self.status
        self.counts["reconcile"] += 1
        try:
            return super().reconcile(**options)
        finally:
            if (self.status.reason, self.status.message) != (before.reason, before.message):
                self.note(f"  {self.status.reason}: {self.status.message}")

    def _do(self, plan, observation, stop_after):
        self.invariants.check_traffic(self, plan.effects)
        left_behind = super()._do(plan, observation, stop_after)
        if left_behind:
            self.watch()  # The operator has restarted.
        return left_behind

    def note(self, text: str) -> None:
        self.trace.append(f"{self.now:%H:%M:%S} {text}")

    def step(self, pause: float = POLL) -> bool:
        """Reconcile, let the agents act, and pause if the cluster has not changed. Return whether it has."""
        before = self._progress()
        applies_all = self.crashes_after is None and not (self.refused or self.refusals.standing or self.late)
        self.reconcile()
        if applies_all:
            self.invariants.check_labels(self)
        if self.setup.agents:
            self.open_recovered_service()
        has_changed = self._progress() != before
        self.pass_time(3 if has_changed else pause)
        return has_changed

    def run(self, seconds: float) -> None:
        end = self.now + timedelta(seconds=seconds)
        while self.now < end:
            self.step()

    def _progress(self) -> object:
        pods = [(pod.uid, pod.machine, pod.deleting, pod.terminal) for pod in self.cluster.pods.values()]
        return pods, self.ccf.written - self.steady_writes, len(self.ccf.processes)

    def open_recovered_service(self) -> None:
        """Sign as agents do: through the members' Service, and only while no Service leads to an earlier service."""
        leader = self.recovering_leader()
        if leader is None:
            return
        selected = (pod.process for pod in self.processes() if SERVICE_LABELS & pod.labels.keys())
        answering = {service_of(process.log) for process in selected if process.runs}
        if answering == reachable_services(self) == {service_of(leader.log)}:
            self.accept()
            self.submit_shares()


class GovernedHangHistory(HangHistory, GovernedHistory):
    """A network with an operator member."""


@cache
def _opened(setup: Setup) -> HangHistory:
    history = (GovernedHangHistory if setup.operator_member else HangHistory)(setup)
    for _ in range(60):
        history.step()
        if history.requires_action(ActionKind.OPEN_SERVICE):
            history.open()
        if history.is_healthy():
            break
    history.write()
    history.settle()
    assert history.is_healthy(), history.status.message
    history.statuses.clear()
    history.counts.clear()
    history.trace.clear()
    return history


def network(setup: Setup) -> HangHistory:
    """Return an open network. Setups that differ only in settings that roll no node share its creation."""
    history = copy.deepcopy(_opened(replace(setup, agents=True, standing_approval=False, replaces=True, fences=True)))
    history.setup = setup
    spec = history.spec.model_dump(mode="json", by_alias=True, exclude_unset=True)
    spec["rollout"] = {"replaceUnresponsiveAfter": f"{WAIT if setup.replaces else 0}s"}
    spec["recovery"] = {}
    if setup.fences:
        spec["recovery"]["fenceStuckQuorumAfter"] = f"{WAIT}s"
    if setup.standing_approval:
        spec["recovery"]["standingApproval"] = {"allVolumesVerified": True, "outOfService": {"rpo": "2m"}}
    history.spec = effective_spec(spec)
    history.generation += 1
    history.watch()
    return history
