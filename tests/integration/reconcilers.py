"""Builds a reconciler whose decision a test supplies."""

from collections.abc import Callable
from typing import Any

from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.execute.executor import Executor
from ccf_operator.controller.networks.reconcile import Reconciler
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.decide import Plan
from ccf_operator.domain.effects import Effect
from ccf_operator.domain.observation import Observation
from ccf_operator.kube.gateway import Gateway
from ccf_operator.render.node_spec import Platform

Raw = dict[str, Any]
Decide = Callable[[Observation], Plan]


def reconciler_of(gateway: Gateway, network: Raw, decide: Decide) -> Reconciler:
    metadata = network["metadata"]
    member = OperatorMember(gateway.get_secret)
    return Reconciler(
        gateway=gateway,
        observer=Observer(gateway, member=member),
        executor=Executor(gateway, Platform(stage_image="operator"), member),
        decide=decide,
        namespace=metadata["namespace"],
        name=metadata["name"],
        uid=metadata["uid"],
    )


def planning(status: NetworkStatus, *effects: Effect) -> Decide:
    return lambda observation: Plan(status, effects, 5.0)


async def with_finalizer(gateway: Gateway, network: Raw) -> Raw:
    """Add the operator's finalizer, and return the updated network."""
    metadata = network["metadata"]
    await gateway.add_network_finalizer(metadata["namespace"], metadata["name"], metadata["uid"])
    found = await gateway.get_network(metadata["namespace"], metadata["name"])
    assert found is not None
    return found
