"""A history in which pods outside the network join its unopened services, and members act only when they are asked."""

from collections.abc import Callable
from dataclasses import replace

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.decision import Action
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decide import Plan
from ccf_operator.domain.governance.endpoint import service_for_members
from ccf_operator.domain.observation import JoinPort, Observation
from ccf_operator.domain.protection.policy_check import nodes_to_probe
from model.ccf_model import OPEN, Generation, Process, service_of, status_of
from model.history import History
from model.kubernetes_model import Violation


class ExposedHistory(History):
    """Checks that no unopened service is offered whose primary has shown a foreign node, or an open join port."""

    def __init__(self, nodes: int = 3, **spec: object) -> None:
        super().__init__(nodes, **spec)
        self.enforces_policies: bool | None = True
        """None if the operator creates no NetworkPolicies."""
        self.is_in_ambient_mesh = False
        self.is_disposable = False
        self.probes_finish = True
        """If False, every probe of a join port stays pending."""
        self.foreign: list[Process] = []
        self.exposed: set[str | None] = set()
        """The keys of the services whose primary has shown the operator a foreign node."""
        self._observed: Observation | None = None

    def unopened_leader(self) -> Process | None:
        leader = self.recovering_leader() or self.leader()
        return leader if leader is not None and status_of(leader.log) != OPEN else None

    def join_foreign_node(self) -> Process | None:
        """Start a node outside the network, which joins the unopened service if it has a primary."""
        if (leader := self.unopened_leader()) is None:
            return None
        pod = f"foreign-{len(self.foreign)}"
        self.foreign.append(self.ccf.join(pod, leader.pod, f"PEM {service_of(leader.log)}", Generation(0)))
        self.ccf.tick()
        return self.foreign[-1]

    def trusts_foreign_node(self, leader: Process) -> bool:
        return any(one.node_id in nodes for one in self.foreign for _, nodes in leader.active())

    def observe(self, between: Callable[[], object] = lambda: None) -> Observation:
        observation = super().observe(between)
        pods = {name: replace(it, is_in_ambient_mesh=self.is_in_ambient_mesh) for name, it in observation.pods.items()}
        observation = replace(observation, pods=pods, is_disposable=self.is_disposable)
        self._observed = replace(observation, join_ports=self._join_ports(observation))
        return self._observed

    def _join_ports(self, observation: Observation) -> dict[str, JoinPort] | None:
        if self.enforces_policies is None:
            return None
        nodes = nodes_to_probe(ReadOnlyContext(replace(observation, join_ports={}), self.status))
        pods = (self.cluster.pods.get(record.name) for record in nodes)
        result = JoinPort.CLOSED if self.enforces_policies else JoinPort.OPEN
        result = result if self.probes_finish else JoinPort.PENDING
        return {pod.name: result for pod in pods if pod is not None and self.responds_to_operator(pod)}

    def reconcile(self, *, lost_update: bool = False, **options) -> Plan:
        was_offered = service_for_members(self.status)
        plan = super().reconcile(lost_update=lost_update, **options)
        if lost_update:
            return plan
        self.exposed |= self._services_that_show_foreign_nodes()
        offered = service_for_members(self.status)
        if offered is not None and offered in self.exposed:
            raise Violation("the members are offered a service that a foreign node has joined")
        if offered is not None and offered != was_offered and self._has_open_port_in_recovery():
            raise Violation("the members are offered a recovered service although its join port is open")
        return plan

    def _has_open_port_in_recovery(self) -> bool:
        attempt, before = self.status.attempt, self._observed.status.attempt
        if attempt is None or before is None or before.phase is AttemptPhase.AWAITING_MEMBERS:
            return False
        staying = (record.name for record in self.status.live_nodes() if record.stop is None)
        return any((self._observed.join_ports or {}).get(name) is JoinPort.OPEN for name in staying)

    def _services_that_show_foreign_nodes(self) -> set[str]:
        ids = {one.node_id for one in self.foreign}
        return {
            answers.network.service_key
            for answers in self._observed.answers.values()
            if answers.network is not None and answers.network.service_status != OPEN
            if answers.consensus is not None and answers.consensus.primary_id == answers.node_id
            if any(ids & config.nodes for config in answers.consensus.configs)
        }

    def recreate_and_ignore_volumes(self) -> None:
        """Follow the advice for a new service that must not open."""
        self.delete_and_apply()
        self.settle()
        self._give_up_all()
        self.decide(Action.IGNORE, token=self.status.orphaned_volumes.token)

    def open(self) -> None:
        if service_for_members(self.status) is not None:
            super().open()

    def accept(self) -> None:
        if service_for_members(self.status) is not None:
            super().accept()

    def submit_shares(self, **options) -> None:
        """The members check the keys first, as the plugin does. No node can be trusted between that and the share."""
        leader = self.recovering_leader()
        if leader is not None and service_for_members(self.status) and not self.trusts_foreign_node(leader):
            super().submit_shares(**options)
