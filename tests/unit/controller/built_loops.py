"""Builds network loops that have no API server."""

from ccf_operator.controller.execute.executor import Executor
from ccf_operator.controller.networks.loop import NetworkLoop
from ccf_operator.controller.networks.reconcile import Reconciler
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.decide import Plan
from ccf_operator.domain.observation import Observation
from ccf_operator.kube.gateway import Gateway
from ccf_operator.render.node_spec import Platform


def unreachable(observation: Observation) -> Plan:
    raise AssertionError(f"nothing of {observation.name} can have been read")


class Built:
    """A factory for loops that cannot reach the API server, and so keep retrying."""

    def __init__(self) -> None:
        self.loops: list[NetworkLoop] = []

    def __call__(self, namespace: str, name: str, uid: str) -> NetworkLoop:
        gateway = Gateway(None)
        member = OperatorMember(gateway.get_secret)
        observer, executor = Observer(gateway, member=member), Executor(gateway, Platform("operator"), member)
        self.loops.append(NetworkLoop(Reconciler(gateway, observer, executor, unreachable, namespace, name, uid)))
        return self.loops[-1]
