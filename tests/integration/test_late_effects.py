"""Tests effects that are applied late, after another operator has changed the state that they were based on."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

import pytest

from ccf_operator.api.attempt_status import Attempt, AttemptPhase
from ccf_operator.api.service_status import Configuration, ServiceStatus
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.controller.execute.executor import Executor, Failure
from ccf_operator.controller.network_object import to_wire
from ccf_operator.controller.observe.observer import Observer
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.effects import (
    AnnotateClaim,
    ApplyIdentity,
    ApplyRecoveryBudget,
    ApplyTrustedBudget,
    DeletePod,
    Effect,
    LabelPod,
    ReleasePod,
    RemoveRecoveryBudget,
)
from ccf_operator.domain.observation import Observation
from ccf_operator.kube.gateway import Gateway, Raw
from ccf_operator.model import labels
from ccf_operator.render.node_spec import Platform
from integration.manifests import minimal

Create = Callable[[Raw], Raw]
NOW = datetime(2026, 1, 1, tzinfo=UTC)
ATTEMPT = Attempt(
    number=1,
    phase=AttemptPhase.RECOVERING,
    base_service="old",
    base_certificate="old",
    base_recovery_count=0,
    configuration=["a"],
)
CLAIM, POD = "bank-ledger-x-0", "bank-x-0"


@dataclass
class Reconcile:
    """One operator's observation, and an executor that applies effects based on it."""

    executor: Executor
    raw: Raw
    observation: Observation

    @classmethod
    async def observe(cls, gateway: Gateway, namespace: str) -> Reconcile:
        raw = await gateway.get_network(namespace, "bank")
        assert raw is not None
        member = OperatorMember(gateway.get_secret)
        observation = await Observer(gateway, member=member).observe(raw)
        return cls(Executor(gateway, Platform(stage_image="operator"), member), raw, observation)

    async def apply(self, *effects: Effect) -> list[Failure]:
        return await self.executor.execute(effects, self.raw, self.observation, self.observation.status)


async def write(gateway: Gateway, namespace: str, status: NetworkStatus) -> None:
    raw = await gateway.get_network(namespace, "bank")
    assert raw is not None
    await gateway.replace_status(namespace, "bank", raw["metadata"]["resourceVersion"], to_wire(status))


def service(certificate: str, nodes: list[str]) -> NetworkStatus:
    return NetworkStatus(
        phase=Phase.RUNNING,
        service=ServiceStatus(certificate=certificate, public_key=certificate),
        configuration=Configuration(service=certificate, nodes=nodes, seqno=1, seen_at=NOW),
    )


@pytest.mark.quick
async def test_stale_operator_cannot_revert_the_service_identity_or_the_disruption_budget(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    create_network(minimal())
    await write(gateway, namespace, service("old", ["a"]))
    slow = await Reconcile.observe(gateway, namespace)
    await write(gateway, namespace, service("new", ["a", "b", "c"]))
    quick = await Reconcile.observe(gateway, namespace)
    assert await quick.apply(ApplyTrustedBudget(min_available=2), ApplyIdentity()) == []

    failures = await slow.apply(ApplyTrustedBudget(min_available=1), ApplyIdentity())

    assert [type(one.effect) for one in failures if one.passing] == [ApplyTrustedBudget, ApplyIdentity]
    budget = await gateway.find("PodDisruptionBudget", namespace, "bank-trusted")
    identity = await gateway.get_config_map(namespace, "bank-service-identity")
    assert budget is not None
    assert identity is not None
    assert budget["spec"]["minAvailable"] == 2
    assert identity["data"]["service_cert.pem"].strip() == "new"


async def test_stale_operator_cannot_remove_the_disruption_budget_of_a_new_recovery(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    create_network(minimal())
    running = service("old", ["a"])
    await write(gateway, namespace, running)
    slow = await Reconcile.observe(gateway, namespace)
    recovering = running.model_copy(update={"attempt": ATTEMPT})
    await write(gateway, namespace, recovering)
    quick = await Reconcile.observe(gateway, namespace)
    assert await quick.apply(ApplyRecoveryBudget()) == []

    [failure] = await slow.apply(RemoveRecoveryBudget())

    assert failure.passing
    assert await gateway.find("PodDisruptionBudget", namespace, "bank-recovery") is not None


async def test_recovery_disruption_budget_is_removed_after_the_recovery(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    create_network(minimal())
    running = service("old", ["a"])
    await write(gateway, namespace, running.model_copy(update={"attempt": ATTEMPT}))
    one = await Reconcile.observe(gateway, namespace)
    assert await one.apply(ApplyRecoveryBudget()) == []
    await write(gateway, namespace, running)
    one = await Reconcile.observe(gateway, namespace)

    assert await one.apply(RemoveRecoveryBudget()) == []
    assert await one.apply(RemoveRecoveryBudget()) == []

    assert await gateway.find("PodDisruptionBudget", namespace, "bank-recovery") is None


@pytest.mark.quick
async def test_stale_operator_cannot_revert_the_ledger_annotation_of_a_pvc(
    gateway: Gateway, namespace: str, create_network: Create
) -> None:
    network = create_network(minimal())
    await gateway.create(_claim(namespace, network))
    slow, quick = await Reconcile.observe(gateway, namespace), await Reconcile.observe(gateway, namespace)
    uid = quick.observation.claims[CLAIM].uid
    assert await quick.apply(AnnotateClaim(CLAIM, uid, "new")) == []

    [failure] = await slow.apply(AnnotateClaim(CLAIM, uid, "old"))

    assert failure.passing
    claim = await gateway.get_claim(namespace, CLAIM)
    assert claim is not None
    assert claim["metadata"]["annotations"][labels.VOLUME_ANNOTATION] == "new"


@pytest.mark.parametrize(
    "effect_on",
    [
        lambda uid: DeletePod(POD, uid),
        lambda uid: ReleasePod(POD, uid),
        lambda uid: LabelPod(POD, uid, ((labels.TRAFFIC, "true"),)),
    ],
    ids=["DeletePod", "ReleasePod", "LabelPod"],
)
async def test_late_effect_does_not_change_a_new_pod_with_the_same_name(
    gateway: Gateway, namespace: str, create_network: Create, effect_on: Callable[[str], Effect]
) -> None:
    network = create_network(minimal())
    await gateway.create(_pod(namespace, network))
    slow = await Reconcile.observe(gateway, namespace)
    uid = slow.observation.pods[POD].uid
    await gateway.delete_pod(namespace, POD, uid, 0)
    await gateway.remove_pod_finalizer(namespace, POD, uid)
    await _recreate_pod(gateway, namespace, network)
    before = await gateway.get_pod(namespace, POD)

    assert await slow.apply(effect_on(uid)) == []

    assert await gateway.get_pod(namespace, POD) == before


async def _recreate_pod(gateway: Gateway, namespace: str, network: Raw) -> None:
    while await gateway.create(_pod(namespace, network)) == "exists":
        pass


def _metadata(namespace: str, network: Raw, name: str) -> dict[str, Any]:
    uid = network["metadata"]["uid"]
    return {
        "name": name,
        "namespace": namespace,
        "labels": {labels.MANAGED_BY: labels.FIELD_MANAGER, labels.NETWORK: "bank", labels.NETWORK_UID: uid},
    }


def _claim(namespace: str, network: Raw) -> dict[str, Any]:
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": _metadata(namespace, network, CLAIM),
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
    }


def _pod(namespace: str, network: Raw) -> dict[str, Any]:
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {**_metadata(namespace, network, POD), "finalizers": [labels.POD_FINALIZER]},
        "spec": {"containers": [{"name": "ccf", "image": "app"}]},
    }
