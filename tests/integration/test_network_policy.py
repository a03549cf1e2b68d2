"""Tests that the NetworkPolicy is created, follows the spec, and is deleted when disabled, on a real API server."""

from collections.abc import Callable
from typing import Any

import httpx
import pytest

from ccf_operator.controller.execute.executor import Executor, Failure
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.effects import ApplyNetworkPolicy
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.render.network_policy import OperatorPods
from ccf_operator.render.node_spec import Platform
from integration.manifests import minimal
from support.specs.peers import MISTAKES, VALID

Create = Callable[[Raw], Raw]
OPERATOR = OperatorPods("operators", {"app.kubernetes.io/name": "ccf-operator"})


async def apply(gateway: Gateway, namespace: str, operator: OperatorPods | None) -> list[Failure]:
    """Apply the policy as a newly started operator does, and return the failures."""
    raw = await gateway.get_network(namespace, "bank")
    assert raw is not None
    member = OperatorMember(gateway.get_secret)
    observation = await Observer(gateway, member=member).observe(raw)
    executor = Executor(gateway, Platform("operator", operator_pods=operator), member)
    return await executor.execute((ApplyNetworkPolicy(False),), raw, observation, observation.status)


async def found(gateway: Gateway, namespace: str) -> dict[str, Any] | None:
    return await gateway.find("NetworkPolicy", namespace, "bank-access")


@pytest.mark.quick
async def test_policy_is_owned_by_the_network_and_is_deleted_when_disabled(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    uid = create_network(minimal())["metadata"]["uid"]

    assert await apply(gateway, namespace, OPERATOR) == []
    assert await apply(gateway, namespace, OPERATOR) == []
    made = await found(gateway, namespace)
    assert made is not None
    assert [owner["uid"] for owner in made["metadata"]["ownerReferences"]] == [uid]

    assert await apply(gateway, namespace, None) == []
    assert await apply(gateway, namespace, None) == []
    assert await found(gateway, namespace) is None


async def test_disabling_policies_keeps_a_foreign_policy_with_the_same_name(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    create_network(minimal())
    theirs = {
        "apiVersion": "networking.k8s.io/v1",
        "kind": "NetworkPolicy",
        "metadata": {"name": "bank-access", "namespace": namespace},
        "spec": {"podSelector": {}},
    }
    await gateway.create(theirs)

    assert await apply(gateway, namespace, None) == []
    assert await found(gateway, namespace) is not None


async def test_clients_in_the_spec_become_ingress_peers_without_host_bits(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    tellers = {
        "namespaceSelector": {"matchLabels": {"team": "bank"}},
        "podSelector": {"matchLabels": {"app": "teller"}},
    }
    offices = {"ipBlock": {"cidr": "192.0.2.0/24", "except": ["192.0.2.128/25"]}}
    written = {"ipBlock": {"cidr": "192.0.2.7/24", "except": ["192.0.002.129/25"]}}
    create_network(minimal(networkPolicy={"clients": [tellers, written]}))

    assert await apply(gateway, namespace, OPERATOR) == []

    made = await found(gateway, namespace)
    assert made is not None
    [for_clients] = [it for it in made["spec"]["ingress"] if [one["port"] for one in it["ports"]] == [8080, 15008]]
    assert for_clients["from"] == [tellers, offices]


async def test_mistyped_peers_leave_the_policy_with_its_other_rules(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    create_network(minimal(networkPolicy={"clients": [*MISTAKES.values()], "members": [*VALID.values()]}))

    assert await apply(gateway, namespace, OPERATOR) == []

    made = await found(gateway, namespace)
    assert made is not None
    [for_clients] = [it for it in made["spec"]["ingress"] if [one["port"] for one in it["ports"]] == [8080, 15008]]
    assert len(for_clients["from"]) == len(VALID)


def test_api_server_refuses_every_peer_that_the_operator_omits(administrator: httpx.Client, namespace: str) -> None:
    path = f"/apis/networking.k8s.io/v1/namespaces/{namespace}/networkpolicies?dryRun=All&fieldValidation=Strict"

    def is_accepted(peer: dict[str, Any]) -> bool:
        policy = {"metadata": {"name": "trial"}, "spec": {"podSelector": {}, "ingress": [{"from": [peer]}]}}
        return administrator.post(path, json=policy).is_success

    assert is_accepted(VALID["address"])
    assert [name for name, peer in MISTAKES.items() if is_accepted(peer)] == []
